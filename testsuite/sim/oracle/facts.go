package oracle

import "github.com/holdfastdb/holdfast/testsuite/sim/cluster"

// Names of the oracles for the properties of Raft.
const (
	OracleElectionSafety     = "election-safety"
	OracleLeaderAppendOnly   = "leader-append-only"
	OracleLogMatching        = "log-matching"
	OracleLeaderCompleteness = "leader-completeness"
	OracleProgress           = "monotone-progress"
	OracleStateHash          = "state-hash"
	OracleDurability         = "durability"
	OracleRecovery           = "recovery"
	OracleConfiguration      = "configuration"
)

// Replica identifies a replica of a Raft group.
type Replica struct {
	Group, Node uint64
}

// Entry is a log entry, as the oracles know it.
type Entry struct {
	Index, Term uint64
	// Hash covers the entry's kind and content.
	Hash uint64
}

// View looks up an index of a log. The term is valid only for Present.
type View func(index uint64) (term uint64, holding cluster.Holding)

// series holds one T for each index of a group, from the first index not yet forgotten.
type series[T any] struct {
	base  uint64 // index of items[0]
	items []T
	known []bool
}

// at returns the item at an index, creating it if needed, or nil if the index was forgotten.
func (s *series[T]) at(index uint64) (item *T, known bool) {
	if index < s.base {
		return nil, false
	}
	i := index - s.base
	for uint64(len(s.items)) <= i {
		var zero T
		s.items = append(s.items, zero)
		s.known = append(s.known, false)
	}
	known = s.known[i]
	s.known[i] = true
	return &s.items[i], known
}

func (s *series[T]) get(index uint64) (T, bool) {
	if i := index - s.base; index >= s.base && i < uint64(len(s.items)) && s.known[i] {
		return s.items[i], true
	}
	var zero T
	return zero, false
}

// last is the highest index, 0 if there is none.
func (s *series[T]) last() uint64 {
	if len(s.items) == 0 {
		return 0
	}
	return s.base + uint64(len(s.items)) - 1
}

func (s *series[T]) forget(upTo uint64) {
	if upTo < s.base {
		return
	}
	n := min(upTo-s.base+1, uint64(len(s.items)))
	s.items = append([]T(nil), s.items[n:]...)
	s.known = append([]bool(nil), s.known[n:]...)
	s.base = upTo + 1
}

// perGroup returns the series of a group, which it creates if needed.
func perGroup[T any](m map[uint64]*series[T], group uint64) *series[T] {
	s := m[group]
	if s == nil {
		// Logs begin at index 1, and facts may come in any order.
		s = &series[T]{base: 1}
		m[group] = s
	}
	return s
}
