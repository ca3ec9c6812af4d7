package shrink

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// step is one event, in the words of the story and of the diagram.
type step struct {
	at time.Duration
	// lane is a node's number, or that of a client plus netsim.FirstClient, or 0 for all.
	lane int
	text string
	mark string
	// state is the new state of the node, 0 if it does not change.
	state rune
}

// The states of a node in the diagram.
const (
	stateUp     = '|'
	stateLeads  = '#'
	stateDown   = ' '
	statePaused = ':'
)

// story describes an execution in words.
type story struct {
	plan   *plan.Plan
	result *sim.Result
	steps  []step
	// said are events that are mentioned once: elections, votes and leaders.
	said map[string]bool
	// leading are the terms of known leaders.
	leading map[leadership]uint64
}

// leadership is a node as leader of a group.
type leadership struct {
	node  int
	group raft.GroupID
}

// narrate executes a plan once more and collects the events.
func narrate(p *plan.Plan) *story {
	s := &story{plan: p, said: make(map[string]bool), leading: make(map[leadership]uint64)}
	s.result = sim.Execute(p, sim.Options{Sink: s.see, FaultBegan: s.began, Restores: func() {
		// The violation is in the restored cluster, and the story only about that.
		*s = story{plan: p.Restored, said: make(map[string]bool), leading: make(map[leadership]uint64)}
	}})
	for i := range s.result.History.Operations {
		s.operation(&s.result.History.Operations[i])
	}
	if s.result.Virtual >= s.healedAt() && s.result.Virtual > 0 {
		s.add(s.healedAt(), 0, "All faults end. From now on each client must write and read every key.", "healed")
	}
	last := s.violations()
	slices.SortStableFunc(s.steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	s.steps = slices.DeleteFunc(s.steps, func(st step) bool { return st.at > last })
	return s
}

// violations adds the violations and returns the time of the last one, where the story ends;
// without any it ends with the run.
func (s *story) violations() (last time.Duration) {
	if len(s.result.Verdict.Violations) == 0 {
		return s.result.Virtual
	}
	for _, v := range s.result.Verdict.Violations {
		at, lane := time.Duration(v.At), 0
		if at == 0 {
			at = s.result.Virtual
		}
		if v.Node > 0 && v.Node <= uint64(s.plan.Machines()) {
			lane = int(v.Node)
		}
		s.add(at, lane, "VIOLATION of "+v.Oracle+": "+firstLine(v.Message), "VIOLATION")
		last = max(last, at)
	}
	return last
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}

func (s *story) add(at time.Duration, lane int, text, mark string) {
	s.steps = append(s.steps, step{at: at, lane: lane, text: text, mark: mark})
}

// once adds a step unless it was mentioned before.
func (s *story) once(at time.Duration, lane int, text, mark string, state rune) bool {
	if s.said[text] {
		return false
	}
	s.said[text] = true
	s.steps = append(s.steps, step{at: at, lane: lane, text: text, mark: mark, state: state})
	return true
}

// see adds one event of the trace.
func (s *story) see(e netsim.Event) {
	at, n := time.Duration(e.At), int(e.To)
	if n >= int(netsim.FirstClient) || e.From >= netsim.FirstClient {
		return
	}
	state := func(text, mark string, now rune) {
		s.steps = append(s.steps, step{at: at, lane: n, text: fmt.Sprintf("Node %d %s.", n, text), mark: mark, state: now})
	}
	if e.Kind == netsim.KindCrash {
		maps.DeleteFunc(s.leading, func(l leadership, _ uint64) bool { return l.node == n })
	}
	switch e.Kind {
	case netsim.KindStart:
		state("starts", "starts", stateUp)
	case netsim.KindBootFail:
		state("cannot start: "+e.Note, "cannot start", stateDown)
	case netsim.KindCrash:
		state("goes down ("+e.Note+")", "down", stateDown)
	case netsim.KindPause:
		state("is paused", "paused", statePaused)
	case netsim.KindResume:
		state("resumes", "resumes", s.stateOf(n))
	}
	if e.Payload == nil {
		return
	}
	if m, ok := envelope.PeekRaft(e.Payload); ok {
		s.message(at, int(e.From), int(e.To), &m, e.Kind == netsim.KindDeliver)
	}
}

// message adds what a message between replicas says of elections, votes and leaders.
func (s *story) message(at time.Duration, from, to int, m *raft.Message, arrived bool) {
	of, where, short := s.groupNames(m.Group)
	switch m.Type {
	case raft.MsgVote:
		s.once(at, from, fmt.Sprintf("Node %d starts an election%s for term %d; its log ends at index %d of term %d.", from, where, m.Term, m.LogIndex, m.LogTerm),
			fmt.Sprintf("%selection t%d", short, m.Term), 0)
		return
	case raft.MsgVoteResp:
		if !arrived {
			return
		}
		word, mark := "the vote", "votes"
		if m.Reject {
			word, mark = "a rejection", "rejects"
		}
		s.once(at, to, fmt.Sprintf("Node %d gets %s of node %d%s for term %d.", to, word, from, where, m.Term),
			fmt.Sprintf("%sn%d %s t%d", short, from, mark, m.Term), 0)
		return
	case raft.MsgAppend, raft.MsgHeartbeat:
		if s.once(at, from, fmt.Sprintf("Node %d becomes leader%s in term %d.", from, of, m.Term), fmt.Sprintf("%sLEADS t%d", short, m.Term), stateLeads) {
			s.leading[leadership{from, m.Group}] = m.Term
		}
		return
	case raft.MsgAppendResp, raft.MsgHeartbeatResp:
	default:
		return
	}
	// Whoever answers a leader of a later term is no leader.
	me := leadership{from, m.Group}
	if term, leads := s.leading[me]; leads && m.Term > term {
		delete(s.leading, me)
		s.once(at, from, fmt.Sprintf("Node %d is no longer leader%s; it follows in term %d.", from, of, m.Term),
			fmt.Sprintf("%sfollows t%d", short, m.Term), s.stateOf(from))
	}
}

// groupNames are the words for a group, " of group 1", " in group 1" and "g1 ", all empty for an
// unsharded cluster.
func (s *story) groupNames(g raft.GroupID) (of, where, short string) {
	group := fmt.Sprintf("group %d", g)
	switch {
	case !s.plan.Sharded():
		return "", "", ""
	case g == placement.MetaGroup:
		group, short = "the metadata group", "meta "
	default:
		short = fmt.Sprintf("g%d ", g)
	}
	return " of " + group, " in " + group, short
}

// stateOf is the state of a running node.
func (s *story) stateOf(n int) rune {
	for l := range s.leading {
		if l.node == n {
			return stateLeads
		}
	}
	return stateUp
}

// healedAt returns when the faults ended. If the run ended first, it is a time that was not
// reached.
func (s *story) healedAt() time.Duration {
	if s.result.HealedAt > 0 {
		return s.result.HealedAt
	}
	return s.plan.HealAt + s.plan.Overtime
}

// began adds the start of a fault.
func (s *story) began(f sim.FaultBegan) {
	text := "FAULT: " + f.Fault.Describe(f.Target)
	if f.Fault.Leader {
		text += " It was aimed at the leader."
	}
	s.add(f.At, f.Target, text, "!"+f.Fault.Kind.Name)
}

// operation adds an operation of a client.
func (s *story) operation(op *history.Operation) {
	lane := int(netsim.FirstClient) + int(op.Client)
	ask, short := asked(&op.Input)
	healed := time.Duration(op.CallTime) >= s.healedAt()
	if healed && op.Outcome == history.OK && !s.accused(op.Key) {
		return // the final operations that went well are many, and say nothing
	}
	s.add(time.Duration(op.CallTime), lane, fmt.Sprintf("Client %d asks to %s.", op.Client, ask), short)
	switch op.Outcome {
	case history.OK:
		s.add(time.Duration(op.ReturnTime), lane, fmt.Sprintf("Client %d gets the response to its %s: %s.", op.Client, short, answered(op)), "-> "+brief(op))
	case history.Failed:
		s.add(time.Duration(op.ReturnTime), lane, fmt.Sprintf("The %[2]s of client %[1]d fails, and was not applied: %[3]s.", op.Client, short, op.Error), "-> failed")
	case history.Unknown:
		if op.ReturnTime > 0 {
			s.add(time.Duration(op.ReturnTime), lane, fmt.Sprintf("Client %d gives up on its %s, which may have been applied.", op.Client, short), "-> unknown")
		}
	}
}

// accused reports whether a violation is about a key.
func (s *story) accused(key string) bool {
	if s.result.Linear == nil {
		return false
	}
	return slices.ContainsFunc(s.result.Linear.Findings, func(f linear.Finding) bool { return f.Key == key })
}

// mostSteps bounds the story; the middle of a longer one is left out.
const mostSteps = 400

// write writes the story: what is tested, the steps, and the diagram.
func (s *story) write(w io.Writer) error {
	var b strings.Builder
	p := s.plan
	fmt.Fprintf(&b, "%s\n\n", SizeOf(p))
	for _, v := range s.result.Verdict.Violations {
		fmt.Fprintf(&b, "It ends in %s:\n  %s\n\n", v.Fingerprint, firstLine(v.String()))
	}
	b.WriteString("WHAT HAPPENED\n\n")
	left := max(len(s.steps)-mostSteps, 0)
	for i, st := range s.steps {
		if left > 0 && i == mostSteps/2 {
			fmt.Fprintf(&b, "            ... %d more steps, in trace.txt ...\n", left)
		}
		if i < mostSteps/2 || i >= mostSteps/2+left {
			fmt.Fprintf(&b, "%10.6fs %s\n", st.at.Seconds(), st.text)
		}
	}
	b.WriteString("\nTHE SAME AS A DIAGRAM\n\n")
	s.draw(&b)
	_, err := io.WriteString(w, b.String())
	return err
}
