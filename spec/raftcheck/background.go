package raftcheck

import (
	"encoding/binary"
	"slices"

	"github.com/holdfastdb/holdfast/spec/interp"
)

// The values of the specification's sorts. Equal sets and equal logs have equal values.
type (
	// replicaValue is a replica; 0 is none.
	replicaValue = interp.Value
	// setValue is an index into sets.members; 0 is the empty set.
	setValue = interp.Value
	// logValue is an index into logs.all.
	logValue = interp.Value
)

// emptyLog is the log that a group begins with.
const emptyLog logValue = 0

// sets holds each set of replicas that has occurred.
type sets struct {
	members [][]replicaValue
	byKey   map[string]setValue
	key     []byte
}

func newSets() *sets {
	return &sets{members: [][]replicaValue{nil}, byKey: map[string]setValue{"": 0}}
}

// of returns the set with these distinct members. It sorts the slice, and does not keep it.
func (s *sets) of(members []replicaValue) setValue {
	slices.Sort(members)
	s.key = s.key[:0]
	for _, m := range members {
		s.key = binary.AppendVarint(s.key, m)
	}
	set, ok := s.byKey[string(s.key)]
	if !ok {
		set = setValue(len(s.members))
		s.byKey[string(s.key)], s.members = set, append(s.members, slices.Clone(members))
	}
	return set
}

func (s *sets) contains(set setValue, m replicaValue) bool { return slices.Contains(s.members[set], m) }

// majority reports whether a set contains more than half of the voters.
func (s *sets) majority(set, voters setValue) bool {
	n := 0
	for _, m := range s.members[voters] {
		if s.contains(set, m) {
			n++
		}
	}
	return 2*n > len(s.members[voters])
}

// shared returns a member of both sets, or none.
func (s *sets) shared(a, b setValue) replicaValue {
	for _, m := range s.members[a] {
		if s.contains(b, m) {
			return m
		}
	}
	return 0
}

// logs holds each log that has occurred, as a tree in which a log points to the log without its
// last entry.
type logs struct {
	all []logNode
}

// entry identifies an entry among those that follow the same log.
type entry struct {
	term uint64
	// hash covers the kind and the payload.
	hash uint64
}

// config has the two halves of a configuration. They are equal unless it is joint.
type config struct{ newVoters, oldVoters setValue }

type logNode struct {
	last   entry
	parent logValue
	// jump is an ancestor, chosen as in a skew-binary list so that any prefix is reached in a
	// logarithmic number of steps.
	jump logValue
	// child is the newest log that extends this one, and sibling the previous one that extends the
	// parent. emptyLog means that there is none.
	child, sibling logValue
	length         uint64
	configs        int64
	config
}

// newLogs returns a tree whose empty log stands for the first entries of a group, which no leader
// has appended, and has the first configuration.
func newLogs(length uint64, first config) *logs {
	return &logs{all: []logNode{{length: length, config: first}}}
}

// find returns the log that is parent with one more entry, if it has occurred.
func (l *logs) find(parent logValue, e entry) (logValue, bool) {
	for x := l.all[parent].child; x != emptyLog; x = l.all[x].sibling {
		if l.all[x].last == e {
			return x, true
		}
	}
	return 0, false
}

// extend returns the log that is parent with one more entry. c is not nil if that entry is a
// configuration.
func (l *logs) extend(parent logValue, e entry, c *config) logValue {
	if x, ok := l.find(parent, e); ok {
		return x
	}
	p := &l.all[parent]
	n := logNode{last: e, parent: parent, jump: parent, sibling: p.child, length: p.length + 1, configs: p.configs, config: p.config}
	if c != nil {
		n.configs, n.config = p.configs+1, *c
	}
	if j := &l.all[p.jump]; p.length-j.length == j.length-l.all[j.jump].length {
		n.jump = j.jump
	}
	x := logValue(len(l.all))
	p.child = x
	l.all = append(l.all, n)
	return x
}

// upTo returns the first n entries of a log, or the whole log if it is shorter.
func (l *logs) upTo(x logValue, n uint64) logValue {
	for x != emptyLog && l.all[x].length > n {
		if jump := l.all[x].jump; l.all[jump].length >= n {
			x = jump
		} else {
			x = l.all[x].parent
		}
	}
	return x
}

func (l *logs) length(x logValue) uint64 { return l.all[x].length }

func (l *logs) lastTerm(x logValue) uint64 { return l.all[x].last.term }

func (l *logs) isPrefix(a, b logValue) bool { return l.upTo(b, l.length(a)) == a }

func (l *logs) commonPrefix(a, b logValue) logValue {
	a, b = l.upTo(a, l.length(b)), l.upTo(b, l.length(a))
	for a != b {
		a, b = l.all[a].parent, l.all[b].parent
	}
	return a
}

// background gives the functions of raft.spec their meaning (RCHK-4).
func background(s *sets, l *logs) interp.Background {
	type v = interp.Value
	return interp.Background{
		Functions: map[string]interp.Function{
			"none":         func(_, _, _ v) v { return 0 },
			"member":       func(m, set, _ v) v { return interp.Bool(s.contains(set, m)) },
			"majority":     func(set, voters, _ v) v { return interp.Bool(s.majority(set, voters)) },
			"shared":       func(a, b, _ v) v { return s.shared(a, b) },
			"empty":        func(_, _, _ v) v { return emptyLog },
			"prefix":       func(a, b, _ v) v { return interp.Bool(l.isPrefix(a, b)) },
			"extends":      func(a, b, _ v) v { return interp.Bool(a != emptyLog && l.all[a].parent == b) },
			"commonPrefix": func(a, b, _ v) v { return l.commonPrefix(a, b) },
			"length":       func(x, _, _ v) v { return v(l.length(x)) },
			"lastTerm":     func(x, _, _ v) v { return v(l.lastTerm(x)) },
			"configs":      func(x, _, _ v) v { return l.all[x].configs },
			"newVoters":    func(x, _, _ v) v { return l.all[x].newVoters },
			"oldVoters":    func(x, _, _ v) v { return l.all[x].oldVoters },
		},
		Ranges: map[string]interp.Range{
			"member": func(_, set, _ v) []v { return s.members[set] },
		},
	}
}
