package model

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// Span says who made a call, and when it began and returned. End is ignored if the outcome is not
// OK.
type Span struct {
	Client     int
	Begin, End time.Duration
}

// String describes the call.
func (s Span) String() string {
	return fmt.Sprintf("the call of client %d from %v to %v", s.Client, s.Begin, s.End)
}

func (s Span) interval() interval { return interval{s.Begin, s.End} }

// interval is a range of times, which includes both ends.
type interval struct{ from, to time.Duration }

func (a interval) intersect(b interval) interval {
	return interval{max(a.from, b.from), min(a.to, b.to)}
}

func (a interval) empty() bool { return a.from > a.to }

// noteCommit records when the entries up to index were known to be committed.
func (p *partition) noteCommit(index uint64, at time.Duration) {
	for uint64(len(p.commits)) <= index {
		commit := interval{to: at}
		if p.model.cfg.ExactTimes && uint64(len(p.commits)) == index {
			commit.from = at
		}
		p.commits = append(p.commits, commit)
	}
}

// committed reports whether the model has the entry at index.
func (p *partition) committed(index uint64) bool { return index < uint64(len(p.commits)) }

// narrowTimes derives bounds on the commit times from the calls, unless the times are exact. An
// entry is committed after its call began, before any response mentions it, and in log order.
func (m *Model) narrowTimes() {
	if m.cfg.ExactTimes {
		return
	}
	for _, c := range m.calls {
		if p := m.partition(c.at.partition); c.ok() && c.at.index != 0 && p.committed(c.at.index) {
			commit := &p.commits[c.at.index]
			commit.to = min(commit.to, c.End)
			if !c.reads() {
				commit.from = max(commit.from, c.Begin)
			}
		}
	}
	for _, p := range m.partitions {
		for i, n := 1, len(p.commits); i < n; i++ {
			p.commits[i].from = max(p.commits[i].from, p.commits[i-1].from)
			p.commits[n-1-i].to = min(p.commits[n-1-i].to, p.commits[n-i].to)
		}
	}
}

// commitTime returns when the entry at a position was committed.
func (m *Model) commitTime(at position) interval { return m.partitions[at.partition].commits[at.index] }

// changedBy returns the entry whose commit gave a key its state number i. For a prepared
// transaction that is the decision. It returns the zero position if there is no such entry.
func (m *Model) changedBy(k *key, i int) position {
	switch {
	case i == 0:
		return position{}
	case i < len(k.states):
		if x := k.states[i].value.writer; x != nil && m.decisions[x.position] != nil {
			return m.decisions[x.position].position
		}
		return position{k.partition.id, k.states[i].index}
	}
	if x := m.decidedWriter(k); x != nil && i == len(k.states) {
		return m.decisions[x.position].position
	}
	return position{}
}

// decidedWriter returns the prepared transaction that replaces the last state of a key, or nil. It
// does so once it is decided, even if the log ends before its commit.
func (m *Model) decidedWriter(k *key) *execution {
	for i := 0; k.partition != nil && i < len(k.partition.prepared); i++ {
		x := k.partition.prepared[i]
		if next, writes := x.writes[k.name]; writes && m.decisions[x.position] != nil && (next.found || k.states.now().found) {
			return x
		}
	}
	return nil
}

// changeTime returns when a key got its state number i.
func (m *Model) changeTime(k *key, i int) interval {
	if i == 0 {
		return interval{}
	}
	return m.commitTime(m.changedBy(k, i))
}

// period has the times at which some states may have been current together.
type period struct {
	interval
	// first is the entry that began one of the states, and last the entry that ended one. Either
	// may be zero.
	first, last position
}

// overlap returns the period in which the states of both periods may have been current. Times
// include both ends, but a state that an entry ends is never current together with a state that the
// same entry begins.
func (a period) overlap(b period) (both period, ok bool) {
	both = period{a.intersect(b.interval), a.first, a.last}
	if b.first != (position{}) && (b.from > a.from || a.first == (position{})) {
		both.first = b.first
	}
	if b.last != (position{}) && (b.to < a.to || a.last == (position{})) {
		both.last = b.last
	}
	straddles := func(x, y period) bool { return x.last == y.first && x.last != (position{}) }
	return both, !both.empty() && !straddles(a, b) && !straddles(b, a)
}

// lifetime returns when state number i of a key may have been current.
func (m *Model) lifetime(k *key, i int) period {
	life := period{interval{m.changeTime(k, i).from, math.MaxInt64}, m.changedBy(k, i), m.changedBy(k, i+1)}
	if life.last != (position{}) {
		life.to = m.commitTime(life.last).to
	}
	return life
}

// observation is a client's claim about the state of a key.
type observation struct {
	key     *key
	matches func(state) bool
}

// possible returns the parts of within in which an observation may have been true.
func (m *Model) possible(o observation, within interval) (periods []period) {
	for i := range o.key.states {
		if life, ok := m.lifetime(o.key, i).overlap(period{interval: within}); ok && o.matches(o.key.states[i].value) {
			periods = append(periods, life)
		}
	}
	// A list does not wait for the participant, so it may see a state that the log does not have.
	if x := m.decidedWriter(o.key); x != nil && o.matches(x.writes[o.key.name]) {
		if life, ok := m.lifetime(o.key, len(o.key.states)).overlap(period{interval: within}); ok {
			periods = append(periods, life)
		}
	}
	return periods
}

// together reports whether all observations may have been true at one point in within.
func (m *Model) together(observations []observation, within interval) bool {
	return len(m.commonPeriods(observations, within)) > 0
}

// commonPeriods returns the parts of within in which all observations may have been true.
func (m *Model) commonPeriods(observations []observation, within interval) []period {
	common := []period{{interval: within}}
	for _, o := range observations {
		var next []period
		for _, a := range m.possible(o, within) {
			for _, b := range common {
				if both, ok := a.overlap(b); ok && !slices.Contains(next, both) {
					next = append(next, both)
				}
			}
		}
		common = next
	}
	return common
}

// statesDuring describes the states that a key may have had in an interval.
func (m *Model) statesDuring(k *key, within interval) string {
	var states []string
	for i := range k.states {
		if life := m.lifetime(k, i); !life.intersect(within).empty() {
			states = append(states, fmt.Sprintf("%v since %v", k.states[i].value, life.from))
		}
	}
	return fmt.Sprintf("%q was %v", k.name, states)
}
