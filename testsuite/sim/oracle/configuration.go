package oracle

import (
	"cmp"
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/checker/verdict"
)

type Member struct {
	ID, Node uint64
	// Store is the id of the log that the replica was added for, 0 for the group's initial members.
	Store uint64
	// Voter is set for a voter of the (incoming) configuration, and Outgoing for a voter of the
	// configuration that a joint configuration replaces. Learner is set for a member that is a
	// learner, or becomes one when the joint configuration is left.
	Voter, Outgoing, Learner bool
}

// Membership is a configuration: its members, ascending by id.
type Membership []Member

func (c Membership) voters() []uint64   { return c.ids(func(m *Member) bool { return m.Voter }) }
func (c Membership) outgoing() []uint64 { return c.ids(func(m *Member) bool { return m.Outgoing }) }
func (c Membership) learners() []uint64 { return c.ids(func(m *Member) bool { return m.Learner }) }

// Joint reports whether the configuration is a joint configuration.
func (c Membership) Joint() bool { return len(c.outgoing()) > 0 }

func (c Membership) ids(want func(*Member) bool) []uint64 {
	var ids []uint64
	for i := range c {
		if want(&c[i]) {
			ids = append(ids, c[i].ID)
		}
	}
	return ids
}

func (c Membership) has(id uint64) bool {
	return slices.ContainsFunc(c, func(m Member) bool { return m.ID == id })
}

// votes reports whether the replica has a vote in either half.
func (c Membership) votes(id uint64) bool {
	return slices.ContainsFunc(c, func(m Member) bool { return m.ID == id && (m.Voter || m.Outgoing) })
}

// Configurations checks that the committed configurations of a group form a single history, in
// which each is a legal step from its predecessor (§6, dissertation §4.3), and that every replica
// uses the latest configuration in its log.
type Configurations struct {
	groups map[uint64]*configurations
}

type configurations struct {
	// history is ascending in index.
	history []configuration
	// ever maps the id of every past or present member to the log that it was added for.
	ever map[uint64]uint64
}

type configuration struct {
	index, node uint64
	members     Membership
}

// NewConfigurations returns a new oracle.
func NewConfigurations() *Configurations {
	return &Configurations{groups: make(map[uint64]*configurations)}
}

func (o *Configurations) of(group uint64) *configurations {
	g := o.groups[group]
	if g == nil {
		g = &configurations{ever: make(map[uint64]uint64)}
		o.groups[group] = g
	}
	return g
}

// ObserveCommitted records that a configuration entry is committed. Entries must first be reported
// in index order, and may be reported again later. A group's initial configuration has index 0.
func (o *Configurations) ObserveCommitted(r Replica, index uint64, c Membership) *verdict.Violation {
	g := o.of(r.Group)
	i, known := slices.BinarySearchFunc(g.history, index, func(c configuration, index uint64) int {
		return cmp.Compare(c.index, index)
	})
	if known {
		if first := &g.history[i]; !slices.Equal(first.members, c) {
			return verdict.Violationf(OracleConfiguration, "two-committed",
				"group %d has two committed configurations at index %d: %v on node %d, %v on node %d",
				r.Group, index, first.members, first.node, c, r.Node).On(r.Group, r.Node)
		}
		return nil
	}
	if i < len(g.history) {
		return verdict.Violationf(OracleConfiguration, "late",
			"node %d of group %d has committed a configuration at index %d, where other replicas have committed no configuration",
			r.Node, r.Group, index).On(r.Group, r.Node)
	}
	var v *verdict.Violation
	if i > 0 {
		v = g.step(r, index, g.history[i-1].members, c)
	}
	for k := range c {
		g.ever[c[k].ID] = c[k].Store
	}
	g.history = append(g.history, configuration{index: index, node: r.Node, members: c})
	return v
}

// step returns a violation if the change from one committed configuration to the next is illegal.
func (g *configurations) step(r Replica, index uint64, from, to Membership) *verdict.Violation {
	bad := func(aspect, why string) *verdict.Violation {
		return verdict.Violationf(OracleConfiguration, aspect, "group %d, configuration at index %d: %s: from %v to %v",
			r.Group, index, why, from, to).On(r.Group, r.Node)
	}
	switch {
	case len(to.voters()) == 0:
		return bad("illegal-step", "it has no voters")
	case from.Joint() && to.Joint():
		return bad("illegal-step", "a joint configuration follows a joint one")
	case from.Joint() && !slices.Equal(from.voters(), to.voters()):
		return bad("illegal-step", "a joint configuration was left with voters that differ from its incoming voters")
	case from.Joint() && !slices.Equal(from.learners(), to.learners()):
		return bad("illegal-step", "a joint configuration was left with learners that differ from its learners")
	case to.Joint() && !slices.Equal(from.voters(), to.outgoing()):
		return bad("illegal-step", "the outgoing voters are not the voters of the previous configuration")
	case !from.Joint() && !to.Joint() && !slices.Equal(from.voters(), to.voters()):
		return bad("illegal-step", "the voters changed without a joint configuration")
	}
	nodes := make(map[uint64]bool)
	for i := range to {
		m := &to[i]
		store, was := g.ever[m.ID]
		if was && !from.has(m.ID) {
			return bad("id-reused", "a replica that had left is a member again")
		}
		if was && store != m.Store {
			return bad("id-reused", "a replica is a member in another log than the one it was added for")
		}
		if m.Voter || m.Learner {
			if nodes[m.Node] {
				return bad("two-on-a-node", "two replicas on one node")
			}
			nodes[m.Node] = true
		}
	}
	return nil
}

// At returns the committed configuration in effect at an index, or nil if it is unknown.
func (o *Configurations) At(group, index uint64) Membership {
	g := o.of(group)
	for i := len(g.history) - 1; i >= 0; i-- {
		if g.history[i].index <= index {
			return g.history[i].members
		}
	}
	return nil
}

// Ever reports whether a replica was a member in any committed configuration.
func (o *Configurations) Ever(r Replica) bool {
	_, was := o.of(r.Group).ever[r.Node]
	return was
}

// ObserveInstalled records which configuration a snapshot at a committed index names.
func (o *Configurations) ObserveInstalled(r Replica, index uint64, c Membership) *verdict.Violation {
	if want := o.At(r.Group, index); want != nil && !slices.Equal(want, c) {
		return verdict.Violationf(OracleConfiguration, "snapshot",
			"node %d of group %d installed a snapshot at index %d with configuration %v, but the configuration at that index was %v",
			r.Node, r.Group, index, c, want).On(r.Group, r.Node)
	}
	return nil
}

// ObserveInEffect records which configuration a replica follows, and which is the newest in its
// log, committed or not (§6: "a server always uses the latest configuration in its log").
func (o *Configurations) ObserveInEffect(r Replica, follows, newest Membership) *verdict.Violation {
	if slices.Equal(follows, newest) {
		return nil
	}
	return verdict.Violationf(OracleConfiguration, "not-in-effect",
		"node %d of group %d follows configuration %v; the newest one in its log is %v", r.Node, r.Group, follows, newest).
		On(r.Group, r.Node)
}

// ObserveProposed records that a leader appended a configuration, with the index of the previous
// configuration in its log, and its commit index at that time or slightly later. It checks that
// only one change is in progress at a time.
func (o *Configurations) ObserveProposed(r Replica, index, before, commit uint64) *verdict.Violation {
	if before <= commit {
		return nil
	}
	return verdict.Violationf(OracleConfiguration, "overlapping",
		"node %d, leader of group %d, appended a configuration at index %d though the one at %d is not committed (commit index %d)",
		r.Node, r.Group, index, before, commit).On(r.Group, r.Node)
}

// ObserveProposer records that a leader appended a configuration, and the term of the newest entry
// that it knows to be committed. That must be the leader's own term, since another change could
// otherwise be in progress (Ongaro, raft-dev 2015).
func (o *Configurations) ObserveProposer(r Replica, index, term, committed uint64) *verdict.Violation {
	if committed == term {
		return nil
	}
	return verdict.Violationf(OracleConfiguration, "too-early",
		"node %d, leader of group %d, appended a configuration at index %d before it had committed an entry of its term %d (the newest is of term %d)",
		r.Node, r.Group, index, term, committed).On(r.Group, r.Node)
}

// ObserveLeader records that a replica has become leader, and which configurations its log has from
// the newest committed one on. It must have a vote in one of them (dissertation §4.2.2).
func (o *Configurations) ObserveLeader(r Replica, configs []Membership) *verdict.Violation {
	if slices.ContainsFunc(configs, func(c Membership) bool { return c.votes(r.Node) }) {
		return nil
	}
	return verdict.Violationf(OracleConfiguration, "elected-without-vote",
		"node %d became leader of group %d, but is a voter of none of %v", r.Node, r.Group, configs).On(r.Group, r.Node)
}

// ObserveExcluded records that a replica notified another replica that it was permanently removed.
// The newest committed configuration must lack it, since ids are never reused.
func (o *Configurations) ObserveExcluded(r Replica, id uint64) *verdict.Violation {
	newest := o.At(r.Group, math.MaxUint64)
	if !newest.has(id) {
		return nil
	}
	return verdict.Violationf(OracleConfiguration, "excluded-member",
		"node %d of group %d told replica %d that it was removed, but it is a member of the newest committed configuration %v", r.Node, r.Group, id, newest).
		On(r.Group, r.Node)
}

// Forget drops a group's configurations before the one in effect at an index. Ids stay known.
func (o *Configurations) Forget(group, upTo uint64) {
	g := o.of(group)
	n := 0
	for n+1 < len(g.history) && g.history[n+1].index <= upTo {
		n++
	}
	g.history = slices.Clone(g.history[n:])
}
