package nemesis

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// maxDescribed is the number of steps that Describe lists.
const maxDescribed = 10000

// Describe returns the schedule as text, with one line for each step.
func (p Plan) Describe() string {
	if err := p.Validate(); err != nil {
		return fmt.Sprintf("invalid plan: %v\n", err)
	}
	var steps []Step
	for _, schedule := range p.Schedules() {
		count := 0
		for s := range schedule {
			if count, steps = count+1, append(steps, s); count > maxDescribed {
				break
			}
		}
	}
	if p.Script != nil {
		return p.describeScript(steps)
	}
	slices.SortStableFunc(steps, func(a, b Step) int { return cmp.Compare(a.At, b.At) })
	var b strings.Builder
	for _, s := range steps[:min(len(steps), maxDescribed)] {
		fmt.Fprintf(&b, "%7.2fs  for %5.2fs  %s: %s\n", s.At.Seconds(), s.For.Seconds(), s.Kind, p.describe(s))
		if s.Long {
			b.WriteString(strings.Repeat(" ", 22) + "(and as long as the node needs to fall far behind, which postpones the later steps)\n")
		}
	}
	if len(steps) > maxDescribed {
		b.WriteString("(later steps are not listed)\n")
	}
	fmt.Fprintf(&b, "%7.2fs  heal\n", p.For.Seconds())
	return b.String()
}

// describe says what a step of the plan does.
func (p Plan) describe(s Step) string {
	n := p.Nodes
	who, subject, others := named(s.Nodes), are(s.Nodes), named(s.others(n))
	if s.Leader {
		who, subject, others = "the leader", "the leader is", "the other nodes"
	}
	everyNode, again := len(s.Nodes) == n, ""
	if s.series() {
		again = ", again and again"
	}
	switch s.Kind {
	case Partition:
		text := subject + " cut off from " + others
		if everyNode {
			text = subject + " cut off from each other"
		}
		if s.Bridge != 0 {
			text += fmt.Sprintf(", but both sides reach node %d", s.Bridge)
		}
		switch {
		case p.Messages:
			return text + " (messages are dropped)"
		case s.Mode == modeInbound:
			return text + " (one-way: nothing reaches " + who + ")"
		case s.Mode == modeOutbound:
			return text + " (one-way: nothing leaves " + who + ")"
		case s.Mode == modeReset:
			return text + " (connections are reset)"
		}
		return text + " (connections stall)"
	case Delay, Throttle:
		switch {
		case n == 1:
			who += " and its clients"
		case !everyNode:
			who += " and " + others
		}
		if s.Kind == Throttle {
			return fmt.Sprintf("traffic between %s is limited to %s/s", who, strings.TrimSuffix(s.Bandwidth, "/s"))
		}
		return fmt.Sprintf("traffic between %s is delayed by %v", who, s.Delay)
	case SlowSync:
		return fmt.Sprintf("each sync of %s takes %v longer", who, s.Delay)
	case HangSync:
		return "the syncs of " + who + " hang"
	case Burst:
		if rate := p.Faults[s.Fault].Rate; rate != 0 {
			return fmt.Sprintf("the load rises by %v writes per second", rate)
		}
		return "the load rises to five times its rate"
	case Kill:
		return subject + " killed" + again
	case Stop:
		if p.Faults[s.Fault].Start != "" {
			return subject + " stopped for an upgrade"
		}
		return subject + " stopped"
	case Command:
		if run := p.Faults[s.Fault].Run; run != "" {
			return fmt.Sprintf("`%.60s` for %s", strings.Join(strings.Fields(run), " "), who)
		}
		return fmt.Sprintf("%T for %s", p.Faults[s.Fault].Action, who)
	case Pause:
		return subject + " paused"
	case PowerLoss:
		return subject + " without power" + again
	case Wipe:
		return subject + " killed and wiped"
	case Corrupt:
		return subject + " killed and corrupted"
	case SyncError:
		if s.Mode == modeSevere {
			return "the syncs of " + who + " fail until the power is lost"
		}
		return "a sync of " + who + " fails, and later the power is lost"
	case FullDisk:
		if s.Mode == modeSevere {
			who += ", also during a restart"
		}
		return "there is no space on " + who + ", and later the power is lost"
	case Clock:
		direction := "ahead"
		if s.Offset < 0 {
			direction = "behind"
		}
		if s.Mode == modeFlicker {
			return fmt.Sprintf("the time on %s flickers between right and %v %s", who, s.Offset.Abs(), direction)
		}
		return fmt.Sprintf("the time on %s is %v %s", who, s.Offset.Abs(), direction)
	}
	return "a client is paused"
}

// named returns "node 1" or "nodes 2, 3".
func named(ids []uint64) string {
	texts := make([]string, len(ids))
	for i, id := range ids {
		texts[i] = strconv.FormatUint(id, 10)
	}
	if len(ids) == 1 {
		return "node " + texts[0]
	}
	return "nodes " + strings.Join(texts, ", ")
}

// are returns "node 1 is" or "nodes 2, 3 are".
func are(ids []uint64) string {
	if len(ids) == 1 {
		return named(ids) + " is"
	}
	return named(ids) + " are"
}

// someOf joins the first few names of a list.
func someOf(names []string) string {
	const shown = 4
	if len(names) > shown+1 {
		return fmt.Sprintf("%s and %d more files", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return strings.Join(names, ", ")
}

// describeLosses says in short what nodes have lost. Their logs have the details.
func describeLosses(losses []process.PowerLoss) (lines []string) {
	for _, loss := range losses {
		var lost []string
		if loss.LostBytes > 0 {
			lost = append(lost, fmt.Sprintf("%d unsynced bytes of %s", loss.LostBytes, someOf(loss.LostFiles)))
		}
		if names := len(loss.Undone) - len(loss.LostFiles); names > 0 {
			lost = append(lost, plural.Of(names, "unsynced directory change"))
		}
		if len(lost) > 0 {
			lines = append(lines, fmt.Sprintf("node %d lost %s", loss.Node, strings.Join(lost, " and ")))
		}
	}
	return lines
}
