package replica

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// Target is the desired membership of a partition: exactly these voters. A target with a higher
// epoch supersedes one with a lower epoch (CONF-6).
type Target struct {
	Epoch uint64
	// Nodes lists the preferred leader first.
	Nodes []TargetNode
}

// TargetNode is a node and its current store.
type TargetNode struct {
	Node  env.NodeID
	Store uint64
	// Replaced is set if the node had another store before. The configuration does not record the
	// store of an initial member, so only this field shows that such a member's data is gone.
	Replaced bool
}

// hosts reports whether a member on this node lives on the node's current store.
func (x *TargetNode) hosts(m *confchange.Member) bool {
	return m.Store == x.Store || m.Store == 0 && !x.Replaced
}

// Converge takes one step towards the target membership, if this replica is the leader, and reports
// whether the target is reached. Each step depends only on the target and the configuration, so a
// new leader continues the work, and nothing is done twice (REP-16):
//
//  1. each target node that has no replica on its current store gets one, as a learner;
//  2. when all of them have caught up, one joint change makes the target's members the voters and
//     removes the others. A leader that is not in the target transfers its leadership first, if
//     possible.
//
// A target with an older epoch than the configuration is ignored.
func (ms *Membership) Converge(now env.Instant, target *Target) bool {
	if !ms.runningLeader() || len(target.Nodes) == 0 {
		return false
	}
	config := ms.raft.Configuration()
	if target.Epoch < config.Epoch {
		return false
	}
	if config.Joint() || ms.raft.ConfigIndex() > ms.raft.Commit() || ms.raft.Transferring() != 0 {
		return false
	}
	p := target.plan(&config)
	changes, act := p.next(ms)
	if !act {
		return false
	}
	if target.Epoch > config.Epoch {
		changes = append(changes, confchange.Change{Kind: confchange.Advance, Epoch: target.Epoch})
	}
	if len(changes) == 0 {
		return p.leaderSettled(ms)
	}
	// An error only means that it is too early for another change. The caller retries.
	_, _, _ = ms.raft.ProposeChange(time.Duration(now), changes)
	return false
}

// targetPlan is the difference between a target and the configuration.
type targetPlan struct {
	target *Target
	config *confchange.Config
	// kept are the members that the target includes, in the target's order. absent are the target's
	// nodes that have no such member.
	kept   []confchange.Member
	absent []TargetNode
	// extra are the members that are not in the target.
	extra []confchange.Member
}

func (target *Target) plan(config *confchange.Config) targetPlan {
	p := targetPlan{target: target, config: config}
	keeps := map[uint64]bool{}
	for _, x := range target.Nodes {
		m, ok := config.OnNode(uint64(x.Node))
		if ok && x.hosts(&m) {
			p.kept = append(p.kept, m)
			keeps[m.ID] = true
		} else {
			p.absent = append(p.absent, x)
		}
	}
	for _, m := range config.Members {
		if !keeps[m.ID] {
			p.extra = append(p.extra, m)
		}
	}
	return p
}

// next returns the changes to propose now. act is false if the leader has to wait.
func (p *targetPlan) next(ms *Membership) (changes []confchange.Change, act bool) {
	if len(p.absent) > 0 {
		return p.addMissing(), true
	}
	if p.voters() == len(p.kept) && len(p.extra) == 0 {
		return p.setPriorities(), true
	}
	ready, leaves := p.votersReady(ms), p.removesLeader(ms)
	if !ready && leaves && p.lacksLearner(ms) {
		return p.giveWay(ms)
	}
	if !ready || leaves && p.handOver(ms) {
		return nil, false
	}
	return p.swapVoters(), true
}

// lacksLearner reports whether a new member does not respond.
func (p *targetPlan) lacksLearner(ms *Membership) bool {
	return slices.ContainsFunc(p.kept, func(m confchange.Member) bool { return !m.Voter && !ms.isActive(raft.ReplicaID(m.ID)) })
}

// giveWay makes a departing leader transfer its leadership early, since it may be the only node
// that cannot reach a new member. It first gives up its priority, or the leadership would come
// back.
func (p *targetPlan) giveWay(ms *Membership) (changes []confchange.Change, act bool) {
	if self, _ := p.config.Member(uint64(ms.id)); self.Priority > 0 {
		self.Priority = 0
		return []confchange.Change{{Kind: confchange.Update, Member: self}}, true
	}
	p.handOver(ms)
	return nil, false
}

// votersReady reports whether the group can work with the target's voters: a majority of them is
// active, and the new voters have caught up (mutant MEMB-12).
func (p *targetPlan) votersReady(ms *Membership) bool {
	active := 0
	for _, m := range p.kept {
		id := raft.ReplicaID(m.ID)
		switch {
		case id == ms.id, ms.isActive(id):
			active++
		case !m.Voter:
			return false
		}
		if !m.Voter && !ms.raft.CaughtUp(id) {
			return false
		}
	}
	return active > len(p.kept)/2
}

func (p *targetPlan) voters() (n int) {
	for _, m := range p.kept {
		if m.Voter {
			n++
		}
	}
	return n
}

// addMissing adds a learner on each target node that has no replica. It removes a member whose
// store is lost in the same change, because a node has only one replica of a group, and the old
// replica will never respond again.
func (p *targetPlan) addMissing() []confchange.Change {
	var changes []confchange.Change
	generation := p.config.Generation
	for _, x := range p.absent {
		if m, ok := p.config.OnNode(uint64(x.Node)); ok {
			changes = append(changes, confchange.Change{Kind: confchange.Remove, Member: confchange.Member{ID: m.ID}})
		}
		generation++
		changes = append(changes, confchange.Change{Kind: confchange.AddLearner, Member: confchange.Member{
			ID: uint64(raft.MakeReplicaID(uint64(x.Node), generation)), Learner: true, Store: x.Store,
		}})
	}
	return changes
}

// swapVoters makes the target's members the voters, and removes all other members.
func (p *targetPlan) swapVoters() []confchange.Change {
	var changes []confchange.Change
	for _, m := range p.kept {
		if !m.Voter {
			changes = append(changes, confchange.Change{Kind: confchange.Promote, Member: confchange.Member{ID: m.ID}})
		}
	}
	for _, m := range p.extra {
		changes = append(changes, confchange.Change{Kind: confchange.Remove, Member: confchange.Member{ID: m.ID}})
	}
	return changes
}

// setPriorities gives the preferred leader the highest priority. Membership.turn then transfers the
// leadership to it.
func (p *targetPlan) setPriorities() []confchange.Change {
	var changes []confchange.Change
	for i, m := range p.kept {
		priority := uint8(0)
		if i == 0 {
			priority = 1
		}
		if m.Priority != priority {
			m.Priority = priority
			changes = append(changes, confchange.Change{Kind: confchange.Update, Member: m})
		}
	}
	return changes
}

// removesLeader reports whether the target excludes this replica.
func (p *targetPlan) removesLeader(ms *Membership) bool {
	for _, m := range p.extra {
		if raft.ReplicaID(m.ID) == ms.id {
			return true
		}
	}
	return false
}

// leaderSettled reports whether the preferred leader is the leader, or cannot be because it is
// inactive or slow.
func (p *targetPlan) leaderSettled(ms *Membership) bool {
	id := raft.ReplicaID(p.kept[0].ID)
	return id == ms.id || !ms.isActive(id) || ms.muchSlower(p.kept[0])
}

// handOver transfers the leadership to a voter that stays, so that the group is not left without a
// leader. It reports whether a transfer has begun.
func (p *targetPlan) handOver(ms *Membership) bool {
	for _, m := range p.kept {
		if m.Voter && !ms.muchSlower(m) && ms.isActive(raft.ReplicaID(m.ID)) && ms.raft.Transfer(time.Duration(ms.now), raft.ReplicaID(m.ID)) == nil {
			return true
		}
	}
	return false
}
