package oracle

import (
	"fmt"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// Config is the voters of a group. Outgoing is empty unless a joint change is under way, in which
// case majorities of both are needed (dissertation §4.3).
type Config struct {
	Voters, Outgoing []uint64
}

// quorum reports whether the nodes for which has is true form a quorum. It calls has for as few
// nodes as possible, starting at position first (modulo the number of voters).
func (c Config) quorum(first uint64, has func(node uint64) bool) bool {
	return majority(c.Voters, first, has) && (len(c.Outgoing) == 0 || majority(c.Outgoing, first, has))
}

func majority(nodes []uint64, first uint64, has func(node uint64) bool) bool {
	count := 0
	for i := range nodes {
		if has(nodes[(first+uint64(i))%uint64(len(nodes))]) {
			count++
		}
		if count > len(nodes)/2 {
			return true
		}
	}
	return false
}

// describeHolders formats for how many of the voters has is true.
func (c Config) describeHolders(has func(node uint64) bool) string {
	text := describeHolders(c.Voters, has)
	if len(c.Outgoing) > 0 {
		text += " and " + describeHolders(c.Outgoing, has)
	}
	return text
}

func describeHolders(nodes []uint64, has func(node uint64) bool) string {
	count := 0
	for _, n := range nodes {
		if has(n) {
			count++
		}
	}
	return fmt.Sprintf("%d of %v", count, nodes)
}

// Durable looks up an index in the data that a node would have after a crash now.
type Durable func(node, index uint64) (term uint64, holding cluster.Holding)

// Durability checks that an acknowledged entry is durable on a quorum when it is acknowledged, and
// at all later times.
type Durability struct {
	groups map[uint64]*series[uint64] // the term of each acknowledged entry
}

// NewDurability returns a new oracle.
func NewDurability() *Durability {
	return &Durability{groups: make(map[uint64]*series[uint64])}
}

// ObserveAck records that a replica acknowledged to a client the write in an entry, with the
// configuration under which it is committed. The cost is one lookup for each member of a quorum. If
// durable is nil, the entry is only checked by Recheck.
func (o *Durability) ObserveAck(r Replica, index, term uint64, c Config, durable Durable) *verdict.Violation {
	place, known := perGroup(o.groups, r.Group).at(index)
	if place == nil {
		return nil
	}
	if known && *place != term {
		return verdict.Violationf(OracleDurability, "two-acknowledged",
			"group %d acknowledged two entries at index %d, of terms %d and %d", r.Group, index, *place, term).
			On(r.Group, r.Node)
	}
	*place = term
	if durable == nil {
		return nil
	}
	if v := checkDurable(r.Group, index, term, c, durable, "acknowledged-early"); v != nil {
		return v.On(r.Group, r.Node)
	}
	return nil
}

// Recheck checks the acknowledged entries of a group again, starting at an index, for example after
// a crash (from the index of the oldest entry of interest) or after a truncation. The configuration
// is the current configuration. The cost is one look-up for each entry and voter.
func (o *Durability) Recheck(group, from uint64, c Config, durable Durable) *verdict.Violation {
	s := perGroup(o.groups, group)
	for index := max(from, s.base); index <= s.last(); index++ {
		term, known := s.get(index)
		if !known {
			continue
		}
		if v := checkDurable(group, index, term, c, durable, "lost"); v != nil {
			return v
		}
	}
	return nil
}

func checkDurable(group, index, term uint64, c Config, durable Durable, aspect string) *verdict.Violation {
	has := func(node uint64) bool {
		have, holding := durable(node, index)
		return holding == cluster.Compacted || (holding == cluster.Present && have == term)
	}
	if c.quorum(index, has) {
		return nil
	}
	return verdict.Violationf(OracleDurability, aspect,
		"group %d: the acknowledged entry %d of term %d is durable on %s only", group, index, term, c.describeHolders(has)).
		On(group, 0)
}

// Last is the highest acknowledged index of a group, 0 if there is none.
func (o *Durability) Last(group uint64) uint64 { return perGroup(o.groups, group).last() }

// Forget drops a group's acknowledged entries up to an index.
func (o *Durability) Forget(group, upTo uint64) { perGroup(o.groups, group).forget(upTo) }
