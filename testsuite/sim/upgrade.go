package sim

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// upgradeInterval is the time between two requests for the new feature level.
const upgradeInterval = 300 * time.Millisecond

// scheduleUpgrade schedules the restarts with other programs, and the requests for the new level.
func (n *nemesis) scheduleUpgrade() {
	u := n.plan.Upgrade
	if u == nil {
		return
	}
	install := func(at time.Duration, number int, old bool) {
		n.world.At(env.Instant(at), func() {
			if !n.healed {
				n.install(number, old)
			}
		})
	}
	for number := 1; number <= n.plan.Nodes; number++ {
		if at := n.plan.Upgraded(number); at > 0 {
			install(at, number, false)
		}
	}
	if u.Back > 0 && u.Back <= n.plan.Nodes {
		install(u.BackAt, u.Back, true)
	}
	n.world.At(env.Instant(u.RaiseAt), func() { n.askLevel(feature.MaxLevel, env.Never) })
	if old := n.plan.OldLevel(); old > feature.LevelFirst {
		n.askLevel(old, env.Instant(u.RaiseAt))
	}
}

// install restarts a node with another program, or has it start with that one if it is down.
func (n *nemesis) install(number int, old bool) {
	n.cluster.Install(number, old)
	if n.cluster.Alive(number) != nil {
		_ = n.cluster.Process(number).Restart() // World.OnBoot checks the outcome
	}
}

// askLevel requests a level repeatedly until a given time, since requests are idempotent.
func (n *nemesis) askLevel(level uint64, until env.Instant) {
	if n.world.Now() >= until {
		return
	}
	if leader := n.cluster.Leader(); leader != 0 {
		n.cluster.Upgrade(leader, level, func(*kvpb.UpgradeResponse) {})
	}
	n.world.After(upgradeInterval, func() { n.askLevel(level, until) })
}

// behindLevel returns a group that did not get to the highest feature level, by itself or after
// an upgrade. If config is not nil, only its members count. In a sharded cluster, a
// replica that was never added to its group gets no entries, and does not count.
func (r *runner) behindLevel(config *confchange.Config) string {
	// A deaf spare can keep the cluster from raising its level, but not the groups from following it.
	t := r.table()
	mustFollow := t != nil && t.Cluster.Level == feature.MaxLevel && r.plan.ReplicasRecover()
	if !r.plan.ReachesMaxLevel() && !mustFollow {
		return ""
	}
	for m := range r.cluster.Running {
		if config != nil {
			if _, ok := config.OnNode(uint64(m.Number)); !ok {
				continue
			}
		}
		for rep := range m.Replicas() {
			if level, _ := rep.Level(); level < feature.MaxLevel && !r.neverAdded(rep) {
				return fmt.Sprintf("group %d has feature level %d on node %d", rep.Group(), level, m.Number)
			}
		}
	}
	return ""
}

// neverAdded reports whether a replica of a sharded cluster is known to be outside its group.
func (r *runner) neverAdded(rep *replica.Replica) bool {
	t := r.table()
	return t != nil && r.cluster.LeaderOf(rep.Group()) != 0 && r.undecided(t, rep)
}
