package commitcheck

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/holdfastdb/holdfast/kv/machine"
)

// txnState is what a partition knows of transactions after the entry at index.
type txnState struct {
	index    uint64
	prepared []machine.PreparedTxn
	// recorded is ordered by decision, then by participant.
	recorded []machine.PreparedRef
	locks    []machine.KeyLock
	ranges   []machine.RangeLock
}

func stateOf(m *machine.Machine) txnState {
	s := txnState{locks: m.Locks(), ranges: m.RangeLocks()}
	s.index, _ = m.Applied()
	if m.Txns().Any() {
		s.prepared, s.recorded = m.PendingTxns()
		slices.SortFunc(s.recorded, func(a, b machine.PreparedRef) int {
			return cmp.Or(cmp.Compare(a.Decision, b.Decision), cmp.Compare(a.Group, b.Group))
		})
	}
	return s
}

// expected returns the partition's state in the specification.
func (p *partition) expected() txnState {
	s := txnState{index: p.applied, recorded: slices.Clone(p.recorded)}
	for _, part := range p.prepared {
		s.prepared = append(s.prepared, part.PreparedTxn)
		s.ranges = append(s.ranges, part.ranges...)
		for i, name := range part.names {
			at, found := slices.BinarySearchFunc(s.locks, name, func(l machine.KeyLock, key string) int { return cmp.Compare(l.Key, key) })
			if !found {
				s.locks = slices.Insert(s.locks, at, machine.KeyLock{Key: name})
			}
			if part.writes(part.keys[i]) {
				s.locks[at].Written = true
			} else {
				s.locks[at].Readers++
			}
		}
	}
	slices.SortFunc(s.ranges, machine.RangeLock.Compare)
	return s
}

// since returns the partition's state after the entry at index, followed by all later states.
func (p *partition) since(index uint64) []txnState {
	return p.history[sort.Search(len(p.history), func(i int) bool { return p.history[i].index > index })-1:]
}

// Loaded implements machine.Observer.
func (c *Checker) Loaded(m *machine.Machine) {
	actual := stateOf(m)
	c.compare(c.partition(m.Group()), m, &actual)
}

// compare requires that a replica has the state that the specification had at the replica's applied
// index (CCHK-1, CCHK-2).
func (c *Checker) compare(p *partition, m *machine.Machine, actual *txnState) {
	differs := func(rule, what string, has, want any) {
		c.reject("State/"+rule, subject{partition: p.id, index: actual.index},
			fmt.Sprintf("replica %d has the %s %+v, but the specification has %+v", m.Owner(), what, has, want))
	}
	want := &p.since(actual.index)[0]
	switch {
	case actual.index > p.applied:
		differs("applied-index", "applied index", actual.index, p.applied)
	case !slices.Equal(actual.prepared, want.prepared):
		differs("prepared-parts", "prepared parts", actual.prepared, want.prepared)
	case !slices.Equal(actual.recorded, want.recorded):
		differs("decisions", "commit decisions", actual.recorded, want.recorded)
	case !slices.Equal(actual.locks, want.locks):
		differs("locks", "locks", actual.locks, want.locks)
	case !slices.Equal(actual.ranges, want.ranges):
		differs("locks", "range locks", actual.ranges, want.ranges)
	}
}
