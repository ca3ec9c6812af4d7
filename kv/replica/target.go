package replica

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// Target is the target membership of a partition: exactly these voters. Of two targets the one with
// the higher epoch holds (CONF-6).
type Target struct {
	Epoch uint64
	// Nodes begin with the preferred leader.
	Nodes []TargetNode
}

// TargetNode is a node with its present store.
type TargetNode struct {
	Node  env.NodeID
	Store uint64
	// Replaced: the node had another store before, so a founder, whose store is not in the
	// configuration, is not in this one.
	Replaced bool
}

func (x *TargetNode) is(m *confchange.Member) bool {
	return m.Store == x.Store || m.Store == 0 && !x.Replaced
}

// Reach advances the group towards its target membership, if this replica leads it, and reports
// whether that is reached. Each step only depends on the target and the configuration, so a new
// leader continues, and nothing is done twice (REP-16):
//
//  1. each target node without a replica in its current log gets one, as a learner;
//  2. when all of them have caught up, one joint change makes the target's members the voters and
//     removes the others. A leader that is not in the target transfers its leadership first, if
//     possible.
//
// A target of an older epoch than the configuration's is ignored.
func (r *Replica) Reach(now env.Instant, target *Target) bool {
	if r.stopped || r.raft.Role() != raft.Leader || len(target.Nodes) == 0 {
		return false
	}
	config := r.raft.Configuration()
	if target.Epoch < config.Epoch {
		return false
	}
	if config.Joint() || r.raft.ConfigIndex() > r.raft.Commit() || r.raft.Transferring() != 0 {
		return false
	}
	w := target.plan(&config)
	changes, act := w.next(r)
	if !act {
		return false
	}
	if target.Epoch > config.Epoch {
		changes = append(changes, confchange.Change{Kind: confchange.Advance, Epoch: target.Epoch})
	}
	if len(changes) == 0 {
		return w.led(r)
	}
	// A refusal only means that it is too early; the caller repeats the call.
	_, _, _ = r.raft.ProposeChange(time.Duration(now), changes)
	return false
}

// targetPlan compares the target with the configuration.
type targetPlan struct {
	target *Target
	config *confchange.Config
	// kept are the target's members, in its order; absent its nodes without one.
	kept   []confchange.Member
	absent []TargetNode
	// extra are the members that are not in the target.
	extra []confchange.Member
}

func (target *Target) plan(config *confchange.Config) targetPlan {
	w := targetPlan{target: target, config: config}
	keeps := map[uint64]bool{}
	for _, x := range target.Nodes {
		m, ok := config.OnNode(uint64(x.Node))
		if ok && x.is(&m) {
			w.kept = append(w.kept, m)
			keeps[m.ID] = true
		} else {
			w.absent = append(w.absent, x)
		}
	}
	for _, m := range config.Members {
		if !keeps[m.ID] {
			w.extra = append(w.extra, m)
		}
	}
	return w
}

// next returns the changes to propose now; act is false while something is pending.
func (w *targetPlan) next(r *Replica) (changes []confchange.Change, act bool) {
	if len(w.absent) > 0 {
		return w.addMissing(), true
	}
	if w.voters() == len(w.kept) && len(w.extra) == 0 {
		return w.prefer(), true
	}
	if !w.fit(r) || w.leaderGoes(r) && w.handOver(r) {
		return nil, false
	}
	return w.swap(), true
}

// fit reports whether the group can work with the target's voters: a majority of them is active,
// and the new ones have caught up (MEMB-12).
func (w *targetPlan) fit(r *Replica) bool {
	alive := 0
	for _, m := range w.kept {
		id := raft.ReplicaID(m.ID)
		switch {
		case id == r.ID(), r.isActive(id):
			alive++
		case !m.Voter:
			return false
		}
		if !m.Voter && !r.raft.CaughtUp(id) {
			return false
		}
	}
	return alive > len(w.kept)/2
}

func (w *targetPlan) voters() (n int) {
	for _, m := range w.kept {
		if m.Voter {
			n++
		}
	}
	return n
}

// addMissing adds a learner on each target node without one. It replaces a member whose log is
// lost: a node has only one, and that one never responds again.
func (w *targetPlan) addMissing() []confchange.Change {
	var changes []confchange.Change
	generation := w.config.Generation
	for _, x := range w.absent {
		if m, ok := w.config.OnNode(uint64(x.Node)); ok {
			changes = append(changes, confchange.Change{Kind: confchange.Remove, Member: confchange.Member{ID: m.ID}})
		}
		generation++
		changes = append(changes, confchange.Change{Kind: confchange.AddLearner, Member: confchange.Member{
			ID: uint64(raft.MakeReplicaID(uint64(x.Node), generation)), Learner: true, Store: x.Store,
		}})
	}
	return changes
}

// swap makes the target's members the voters, and removes all others.
func (w *targetPlan) swap() []confchange.Change {
	var changes []confchange.Change
	for _, m := range w.kept {
		if !m.Voter {
			changes = append(changes, confchange.Change{Kind: confchange.Promote, Member: confchange.Member{ID: m.ID}})
		}
	}
	for _, m := range w.extra {
		changes = append(changes, confchange.Change{Kind: confchange.Remove, Member: confchange.Member{ID: m.ID}})
	}
	return changes
}

// prefer gives the preferred leader its priority (perform then transfers the leadership).
func (w *targetPlan) prefer() []confchange.Change {
	var changes []confchange.Change
	for i, m := range w.kept {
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

// leaderGoes reports whether this replica is not in the target.
func (w *targetPlan) leaderGoes(r *Replica) bool {
	for _, m := range w.extra {
		if raft.ReplicaID(m.ID) == r.ID() {
			return true
		}
	}
	return false
}

// led reports whether the preferred leader leads, or is not active.
func (w *targetPlan) led(r *Replica) bool {
	id := raft.ReplicaID(w.kept[0].ID)
	return id == r.ID() || !r.isActive(id)
}

// handOver transfers the leadership to a voter that stays, so that the group always has a leader.
func (w *targetPlan) handOver(r *Replica) bool {
	for _, m := range w.kept {
		if m.Voter && r.isActive(raft.ReplicaID(m.ID)) && r.raft.Transfer(r.instant(), raft.ReplicaID(m.ID)) == nil {
			return true
		}
	}
	return false
}
