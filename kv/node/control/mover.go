package control

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// mover moves the groups that this node leads towards their targets. It compares all groups with
// the table at intervals. In between, it follows the groups that are changing, and takes each step
// as soon as the last one is done, so a move lasts only as long as its data need.
type mover struct {
	local
	dir    *Directory
	levels *Levels
	driver *Driver

	// next is when to compare all groups with the table again.
	next     env.Instant
	followed []followedGroup
}

// followedGroup is a group that is being moved, or that elects a leader.
type followedGroup struct {
	group raft.GroupID
	last  stage
}

// stage is the state of a group on which the next step of a move depends.
type stage struct {
	leading     bool
	configIndex uint64
	committed   bool
	// caughtUp counts the learners that may become voters.
	caughtUp int
}

func stageOf(core *raft.Raft) stage {
	s := stage{leading: core.Role() == raft.Leader, configIndex: core.ConfigIndex(), committed: core.ConfigIndex() <= core.Commit()}
	for _, member := range core.Configuration().Members {
		if core.CaughtUp(raft.ReplicaID(member.ID)) {
			s.caughtUp++
		}
	}
	return s
}

// follow watches a group until it has reached its target, or has another leader.
func (m *mover) follow(group raft.GroupID, last stage) {
	m.unfollow(group)
	m.followed = append(m.followed, followedGroup{group, last})
}

func (m *mover) unfollow(group raft.GroupID) {
	m.followed = slices.DeleteFunc(m.followed, func(f followedGroup) bool { return f.group == group })
}

// turn takes the steps that are due. It reports whether the driver waits to hear of one of them: a
// group has a new leader or a settled configuration.
func (m *mover) turn(now env.Instant) (news bool) {
	kept := m.followed[:0]
	for _, f := range m.followed {
		r := m.replicas.Replica(f.group)
		if r == nil {
			continue
		}
		last, role := f.last, r.Raft().Role()
		f.last = stageOf(r.Raft())
		if f.last.leading && f.last != last {
			news = news || !last.leading || f.last.committed && !r.Raft().Configuration().Joint()
			if m.advance(now, r) {
				continue
			}
			m.next = min(m.next, now.Add(m.cfg.ElectionTimeout/2))
		}
		if role != raft.Follower {
			kept = append(kept, f)
		}
	}
	m.followed = kept
	if now >= m.next {
		m.next = m.advanceAll(now)
	}
	return news
}

// advanceAll takes a step in each group that this node leads. It returns when to call it again,
// which is soon while a move is in progress.
func (m *mover) advanceAll(now env.Instant) env.Instant {
	if m.dir.table == nil {
		return env.Never
	}
	m.levels.raiseGroups()
	pause := m.cfg.Sharding.ReportEvery
	for r := range m.replicas.All() {
		if r.Raft().Role() != raft.Leader {
			continue
		}
		before := stageOf(r.Raft())
		if m.advance(now, r) {
			m.unfollow(r.Group())
			continue
		}
		m.follow(r.Group(), before)
		pause = min(pause, m.cfg.ElectionTimeout/2)
	}
	return now.Add(pause)
}

// advance takes one step in a group that this node leads, and reports whether nothing is left to
// do.
func (m *mover) advance(now env.Instant, r *replica.Replica) (done bool) {
	t := m.dir.table
	if t == nil {
		return true
	}
	p := t.Partition(uint64(r.Group()))
	if p == nil || p.Group == placement.MetaGroup && m.awaitsInitialMembers(now, r, p) {
		return true
	}
	if r.Membership().Converge(now, targetOf(t, p)) {
		return true
	}
	// A quiescent leader does not track the progress of its followers, so it must be awake.
	m.replicas.Use(r).Wake(now, now)
	return false
}

// awaitsInitialMembers reports whether the metadata group would shrink below its initial size only
// because some initial members had not reported when the cluster was bootstrapped. They may just be
// late, and become part of the target as soon as they join.
func (m *mover) awaitsInitialMembers(now env.Instant, meta *replica.Replica, p *placement.Partition) bool {
	voters := 0
	for _, member := range meta.Raft().Configuration().Members {
		if member.Voter {
			voters++
		}
	}
	if m.cfg.Start == StartBootstrap {
		// An initial member that lost its data may be temporarily missing from the configuration.
		voters = max(voters, len(InitialMetaMembers(m.cfg.Members)))
	}
	cfg := &m.cfg.Sharding.Driver
	return p.Epoch == 1 && len(p.Replicas) < voters && now.Sub(m.driver.since) < max(cfg.DeadAfter, cfg.ExpectFor)
}

// targetOf converts the target of a group to the form that kv/replica expects.
func targetOf(t *placement.State, p *placement.Partition) *replica.Target {
	epoch, nodes := t.Target(p.Group)
	target := &replica.Target{Epoch: epoch}
	for _, x := range nodes {
		target.Nodes = append(target.Nodes, replica.TargetNode{Node: env.NodeID(x.Node), Store: x.Store, Replaced: x.Replaced})
	}
	return target
}
