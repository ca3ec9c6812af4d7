package control

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// targets checks that a leader adds a replica on each target node that has none in its current
// store, as soon as it can change its configuration (REP-16). An agent compares its groups with the
// table once per report interval.
type targets struct {
	*subject
	// owed are the groups in which the node could have added a replica in every turn since some
	// time.
	owed      []owedReplica
	nextCheck env.Instant
}

type owedReplica struct {
	group raft.GroupID
	since env.Instant
}

func (t *targets) afterTurn() {
	now, every := t.now(), t.plan.Sharding.ReportEvery
	t.owed = slices.DeleteFunc(t.owed, func(o owedReplica) bool { return t.missing(o.group) == 0 })
	for _, o := range t.owed {
		if waited := now.Sub(o.since); waited > 2*every {
			t.broken("target-ignored", o.group, "leads group %d, and for %v has not added a replica in the store of target node %d", o.group, waited, t.missing(o.group))
		}
	}
	if now < t.nextCheck {
		return
	}
	t.nextCheck = now.Add(every)
	for rep := range t.Replicas() {
		group := rep.Group()
		if t.missing(group) != 0 && !slices.ContainsFunc(t.owed, func(o owedReplica) bool { return o.group == group }) {
			t.owed = append(t.owed, owedReplica{group, now})
		}
	}
}

// missing returns a target node on which this node should add a replica of a group now, or 0.
func (t *targets) missing(group raft.GroupID) uint64 {
	rep, table := t.Replica(group), t.Table()
	if rep == nil || rep.Stopped() || table == nil || !canChangeMembers(rep.Raft()) {
		return 0
	}
	p, config := table.Partition(uint64(group)), rep.Raft().Configuration()
	if p == nil || p.Epoch < config.Epoch {
		return 0
	}
	if p.Group == placement.MetaGroup && p.Epoch == 1 && len(p.Replicas) < max(len(config.Members), placement.MetaVoters(t.plan.Nodes)) {
		return 0 // the leader waits for late initial members
	}
	for _, id := range p.Replicas {
		if m, ok := config.OnNode(id); id != uint64(t.Number) && (!ok || !inStore(p, &m, table.Node(id).Store)) {
			return id
		}
	}
	return 0
}

func canChangeMembers(core *raft.Raft) bool {
	if core.Role() != raft.Leader || core.Transferring() != 0 || core.ConfigIndex() > core.Commit() || core.Configuration().Joint() {
		return false
	}
	term, _ := core.TermAt(core.Commit())
	return term == core.Term()
}

// inStore reports whether a member of a group is in the given store. If the configuration names no
// store, the member is in the one that the group's record lists for its initial replica.
func inStore(p *placement.Partition, m *confchange.Member, store uint64) bool {
	if m.Store != 0 {
		return m.Store == store
	}
	return !slices.ContainsFunc(p.Initial, func(r placement.Replica) bool { return r.Node == m.Node() && r.Store != store })
}
