package oracle

import (
	"maps"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

type groupTerm struct{ group, term uint64 }

// ElectionSafety checks that at most one leader can be elected in a term of a group.
type ElectionSafety struct {
	leaders map[groupTerm]uint64
}

// NewElectionSafety returns a new oracle.
func NewElectionSafety() *ElectionSafety {
	return &ElectionSafety{leaders: make(map[groupTerm]uint64)}
}

// ObserveLeader records that a replica has become, or is, leader of a term.
func (o *ElectionSafety) ObserveLeader(r Replica, term uint64) *verdict.Violation {
	key := groupTerm{r.Group, term}
	first, known := o.leaders[key]
	if !known {
		o.leaders[key] = r.Node
		return nil
	}
	if first == r.Node {
		return nil
	}
	return verdict.Violationf(OracleElectionSafety, "two-leaders",
		"group %d has two leaders in term %d: node %d, and now node %d", r.Group, term, first, r.Node).
		On(r.Group, r.Node)
}

// LeaderAppendOnly checks that a leader never overwrites or deletes entries of its log.
type LeaderAppendOnly struct {
	leading map[Replica]*leadership
}

type leadership struct{ term, last uint64 }

// NewLeaderAppendOnly returns a new oracle.
func NewLeaderAppendOnly() *LeaderAppendOnly {
	return &LeaderAppendOnly{leading: make(map[Replica]*leadership)}
}

// ObserveLeader records that a replica has become leader of a term, with the index of the last
// entry in its log at that time.
func (o *LeaderAppendOnly) ObserveLeader(r Replica, term, last uint64) {
	o.leading[r] = &leadership{term: term, last: last}
}

// ObserveFollower records that a replica is no longer leader: it stepped down or stopped.
func (o *LeaderAppendOnly) ObserveFollower(r Replica) { delete(o.leading, r) }

// ObserveAppend records an entry appended to a replica's log.
func (o *LeaderAppendOnly) ObserveAppend(r Replica, e Entry) *verdict.Violation {
	l := o.leading[r]
	if l == nil {
		return nil
	}
	if e.Index != l.last+1 {
		return verdict.Violationf(OracleLeaderAppendOnly, "wrote-elsewhere",
			"node %d, leader of group %d in term %d, wrote entry %d though its log ended at %d",
			r.Node, r.Group, l.term, e.Index, l.last).On(r.Group, r.Node)
	}
	l.last = e.Index
	return nil
}

// ObserveTruncate records that a replica dropped its entries from an index on.
func (o *LeaderAppendOnly) ObserveTruncate(r Replica, from uint64) *verdict.Violation {
	l := o.leading[r]
	if l == nil || from > l.last {
		return nil
	}
	return verdict.Violationf(OracleLeaderAppendOnly, "truncated",
		"node %d, leader of group %d in term %d, dropped its entries from %d on; its log ended at %d",
		r.Node, r.Group, l.term, from, l.last).On(r.Group, r.Node)
}

// LogMatching checks that if two logs hold an entry with the same index and term, the entries are
// the same, and so are all earlier entries. It is enough that index and term determine the entry
// and the term of the entry before it; the rest follows by induction (§5.3).
type LogMatching struct {
	groups map[uint64]*series[origin]
	// more holds further entries at an index that have other terms, which is rare.
	more map[groupEntry]origin
}

// origin is the first observed append of an entry.
type origin struct {
	term, prevTerm, hash, node uint64
}

type groupEntry struct{ group, index, term uint64 }

// NewLogMatching returns a new oracle.
func NewLogMatching() *LogMatching {
	return &LogMatching{groups: make(map[uint64]*series[origin]), more: make(map[groupEntry]origin)}
}

// ObserveAppend records an entry appended to a replica's log, by a leader for itself or by a
// follower, with the term of the entry before it in the same log (0 before the first).
func (o *LogMatching) ObserveAppend(r Replica, e Entry, prevTerm uint64) *verdict.Violation {
	now := origin{term: e.Term, prevTerm: prevTerm, hash: e.Hash, node: r.Node}
	if prevTerm > e.Term {
		return verdict.Violationf(OracleLogMatching, "term-decreases",
			"node %d of group %d appended entry %d of term %d after an entry of the later term %d",
			r.Node, r.Group, e.Index, e.Term, prevTerm).On(r.Group, r.Node)
	}
	place, known := perGroup(o.groups, r.Group).at(e.Index)
	if place == nil {
		return nil
	}
	if !known {
		*place = now
		return nil
	}
	first := *place
	if first.term != e.Term {
		key := groupEntry{r.Group, e.Index, e.Term}
		if first, known = o.more[key]; !known {
			o.more[key] = now
			return nil
		}
	}
	return first.compare(r, e, now)
}

func (first origin) compare(r Replica, e Entry, now origin) *verdict.Violation {
	switch {
	case first.hash != now.hash:
		return verdict.Violationf(OracleLogMatching, "different-entries",
			"group %d has two entries at index %d in term %d: %016x on node %d, %016x on node %d",
			r.Group, e.Index, e.Term, first.hash, first.node, now.hash, r.Node).On(r.Group, r.Node)
	case first.prevTerm != now.prevTerm:
		return verdict.Violationf(OracleLogMatching, "different-pasts",
			"group %d, entry %d of term %d follows an entry of term %d on node %d, but of term %d on node %d",
			r.Group, e.Index, e.Term, first.prevTerm, first.node, now.prevTerm, r.Node).On(r.Group, r.Node)
	}
	return nil
}

// Forget drops what is known of a group's entries up to an index, which no replica can be sent any
// more. Appends there are not checked from now on.
func (o *LogMatching) Forget(group, upTo uint64) {
	perGroup(o.groups, group).forget(upTo)
	maps.DeleteFunc(o.more, func(key groupEntry, _ origin) bool { return key.group == group && key.index <= upTo })
}

// LeaderCompleteness checks that an entry committed in a term is in the logs of the leaders of all
// later terms.
type LeaderCompleteness struct {
	groups map[uint64]*series[commitment]
}

// commitment is a committed entry and the term in which it was committed.
type commitment struct {
	term, hash, during uint64
}

// NewLeaderCompleteness returns a new oracle.
func NewLeaderCompleteness() *LeaderCompleteness {
	return &LeaderCompleteness{groups: make(map[uint64]*series[commitment])}
}

// ObserveCommitted records that an entry is committed, by a replica whose current term is during.
// It may be called more than once for an entry, by any replica; the first that learns of it is the
// leader that committed it.
func (o *LeaderCompleteness) ObserveCommitted(r Replica, e Entry, during uint64) *verdict.Violation {
	place, known := perGroup(o.groups, r.Group).at(e.Index)
	if place == nil {
		return nil
	}
	if !known {
		*place = commitment{term: e.Term, hash: e.Hash, during: during}
		return nil
	}
	if place.term != e.Term || place.hash != e.Hash {
		return verdict.Violationf(OracleLeaderCompleteness, "two-committed",
			"group %d has two committed entries at index %d: term %d hash %016x, and on node %d term %d hash %016x",
			r.Group, e.Index, place.term, place.hash, r.Node, e.Term, e.Hash).On(r.Group, r.Node)
	}
	place.during = min(place.during, during)
	return nil
}

// ObserveLeader records that a replica has become leader of a term, with its log. An entry that was
// committed in the same or a later term need not be there: a candidate may learn late that it has
// won an old term. The cost is one look-up for each committed entry that is not forgotten.
func (o *LeaderCompleteness) ObserveLeader(r Replica, term uint64, log View) *verdict.Violation {
	s := perGroup(o.groups, r.Group)
	for index := s.base; index <= s.last(); index++ {
		c, known := s.get(index)
		if !known || c.during >= term {
			continue
		}
		switch have, holding := log(index); {
		case holding == cluster.Absent:
			return verdict.Violationf(OracleLeaderCompleteness, "missing",
				"node %d became leader of group %d in term %d without entry %d, committed in term %d",
				r.Node, r.Group, term, index, c.during).On(r.Group, r.Node)
		case holding == cluster.Present && have != c.term:
			return verdict.Violationf(OracleLeaderCompleteness, "replaced",
				"node %d became leader of group %d in term %d with an entry of term %d at index %d, where one of term %d was committed in term %d",
				r.Node, r.Group, term, have, index, c.term, c.during).On(r.Group, r.Node)
		}
	}
	return nil
}

// Forget drops what is known of a group up to an index that every replica that can still become
// leader has compacted.
func (o *LeaderCompleteness) Forget(group, upTo uint64) { perGroup(o.groups, group).forget(upTo) }
