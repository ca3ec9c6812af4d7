package nemesis

import (
	"fmt"
	"strconv"
	"strings"
)

// maxDescribed is the number of steps that Describe lists.
const maxDescribed = 10000

// Describe returns the schedule as text, with one line for each step.
func (p Plan) Describe() string {
	if err := p.Validate(); err != nil {
		return fmt.Sprintf("invalid plan: %v\n", err)
	}
	var b strings.Builder
	count := 0
	for s := range p.Steps() {
		count++
		if count > maxDescribed {
			b.WriteString("(later steps are not listed)\n")
			break
		}
		fmt.Fprintf(&b, "%7.2fs  for %5.2fs  %s: %s\n", s.At.Seconds(), s.For.Seconds(), s.Kind, p.describe(s))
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
	everyNode := len(s.Nodes) == n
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
		case s.Reset:
			return text + " (connections are reset)"
		}
		return text + " (connections stall)"
	case Delay:
		switch {
		case n == 1:
			who += " and its clients"
		case !everyNode:
			who += " and " + others
		}
		return fmt.Sprintf("traffic between %s is delayed by %v", who, s.Delay)
	case Kill:
		return subject + " killed"
	case Pause:
		return subject + " paused"
	case PowerLoss:
		return subject + " without power"
	case Wipe:
		return subject + " killed and wiped"
	case Corrupt:
		return subject + " killed and corrupted"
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
