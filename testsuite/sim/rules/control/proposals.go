package control

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// proposals checks the entries that the control plane makes a leader propose. It does so at the end
// of the turn, when the node still knows what it knew as it decided on them.
type proposals struct {
	*subject
	driver  *driver
	pending []proposal
}

type proposal struct {
	group raft.GroupID
	entry raft.Entry
}

func (p *proposals) add(group raft.GroupID, entries []raft.Entry) {
	for i := range entries {
		e := &entries[i]
		if e.Kind == raft.EntryConfig || group == placement.MetaGroup || machine.KindOf(e.Data) == machine.CmdRaiseLevel {
			p.pending = append(p.pending, proposal{group, *e})
		}
	}
}

func (p *proposals) afterTurn() {
	for i := range p.pending {
		x := &p.pending[i]
		rep := p.Replica(x.group)
		if rep == nil {
			continue
		}
		if x.entry.Kind == raft.EntryConfig {
			p.checkConfiguration(rep, x.entry.Index)
			continue
		}
		switch command, err := machine.DecodeCommand(x.entry.Data); {
		case err != nil: // the empty entry of a new leader
		case command.Kind == machine.CmdRaiseLevel:
			p.checkLevel(rep, command.Seq)
		case command.Kind == machine.CmdApply:
			p.driver.checkWrite(command.Ops)
		}
	}
	p.pending = p.pending[:0]
}

// checkLevel requires that the programs of all members support a feature level (NODE-17). A new
// unsharded cluster may begin without the members that do not respond.
func (p *proposals) checkLevel(leader *replica.Replica, level uint64) {
	p.checked("feature levels")
	unwritten, _ := leader.Unwritten()
	current, _ := leader.Level()
	isNew := !p.env.Cluster.Plan().Sharded() && unwritten && current == feature.LevelFirst
	silent := map[uint64]bool{}
	for _, peer := range leader.Raft().Status().Peers {
		silent[uint64(peer.ID)] = peer.SinceHeard >= p.env.Cluster.Plan().Settings.ElectionTimeout
	}
	for _, member := range leader.Raft().Configuration().Members {
		if isNew && silent[member.ID] {
			continue
		}
		m := p.env.Cluster.Alive(int(member.Node()))
		if m == nil {
			continue
		}
		if rep := m.Replica(leader.Group()); rep != nil && uint64(rep.ID()) == member.ID && uint64(m.Status().MaxLevel) < level {
			p.broken("level-unsupported", leader.Group(), "proposes feature level %d, which the program of its member on node %d does not support", level, m.Number)
		}
	}
}

// checkConfiguration requires that a partition's leader changes its members only as its table says,
// and only if that table is at least as new as the one that the group followed before (NODE-13).
// The metadata group also replaces members at their own request (NODE-7).
func (p *proposals) checkConfiguration(leader *replica.Replica, index uint64) {
	core, group := leader.Raft(), leader.Group()
	if !p.plan.Sharded() || group == placement.MetaGroup || core.ConfigIndex() != index || core.Commit() >= index {
		return
	}
	was, is := core.CommittedConfiguration(), core.Configuration()
	if was.Joint() {
		return // the leader completes a change that was begun before
	}
	p.checked("configurations")
	var target *placement.Partition
	if t := p.Table(); t != nil {
		target = t.Partition(uint64(group))
	}
	if target == nil || target.Epoch < was.Epoch {
		p.broken("follows-older-table", group, "changes the configuration of group %d, whose epoch %d is newer than its table", group, was.Epoch)
		return
	}
	if is.Epoch != target.Epoch {
		p.broken("configuration-off-target", group, "follows epoch %d of group %d, but proposes a configuration of epoch %d", target.Epoch, group, is.Epoch)
	}
	for _, m := range is.Members {
		before, known := was.Member(m.ID)
		if gains := !known || m.Voter && !before.Voter; gains && !p.inTarget(target, &m) {
			p.broken("configuration-off-target", group, "adds or promotes a replica on node %d, which is not in the target %v of group %d, or has another store",
				m.Node(), target.Replicas, group)
		}
	}
}

// inTarget reports whether a member is on a target node, and in the store that the table records
// for that node.
func (p *proposals) inTarget(target *placement.Partition, m *confchange.Member) bool {
	if !slices.Contains(target.Replicas, m.Node()) {
		return false
	}
	return m.Store == 0 || m.Store == p.Table().Node(m.Node()).Store
}
