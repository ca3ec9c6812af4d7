package control

import (
	"errors"
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// Upgrader raises the feature level of the cluster while this node leads the first group. It does
// so at an operator's request, when a new unsharded cluster is bootstrapped, and automatically once
// no node can be downgraded any more.
type Upgrader struct {
	local
	dir    *Directory
	levels *Levels
	driver *Driver

	initial *initialLevel
	// nextAutoRaise is when to check again whether the level can be raised automatically.
	nextAutoRaise env.Instant
}

// Turn does the work on feature levels that is due, and returns when it must be called again.
func (u *Upgrader) Turn(now env.Instant) env.Instant {
	return min(u.initial.turn(now), u.levels.announce(now), u.autoRaise(now))
}

// Bootstrapping reports whether this node leads a new unsharded cluster that is about to get its
// initial feature level. Writes are rejected during that time.
func (u *Upgrader) Bootstrapping() bool { return u.initial.deciding() }

// autoRaise raises the cluster to the highest level once every node protects its data from older
// programs, as happens in a new sharded cluster with a late initial member. No operator needs to be
// asked, because a downgrade is already impossible. autoRaise returns when to call it again.
func (u *Upgrader) autoRaise(now env.Instant) env.Instant {
	highest := u.cfg.MaxLevel
	if u.dir.Level() >= highest || u.levels.accepted < highest || u.Bootstrapping() {
		return env.Never
	}
	nodes, _, ok := u.inService()
	if !ok {
		return env.Never
	}
	if now >= u.nextAutoRaise {
		u.nextAutoRaise = now.Add(pollHeartbeats * u.cfg.HeartbeatInterval)
		if missing := u.levels.unready(nodes, highest); len(missing) > 0 {
			u.levels.ask(missing, 0)
		} else {
			u.raiseCluster(highest, nil)
		}
	}
	return u.nextAutoRaise
}

// Upgrade advances the cluster towards a feature level, and responds whether that level has been
// reached. It is idempotent.
func (u *Upgrader) Upgrade(req *kvpb.UpgradeRequest, reply func(*kvpb.UpgradeResponse)) {
	resp := &kvpb.UpgradeResponse{}
	if u.run.Stopped() {
		resp.Code, resp.Message = kvpb.Code_UNAVAILABLE, u.run.StopMessage()
		reply(resp)
		return
	}
	nodes, level, ok := u.inService()
	if !ok {
		resp.Code, resp.Message = kvpb.Code_NOT_LEADER, errNotDriver.Error()
		resp.LeaderNode, resp.LeaderAddress = u.firstGroupLeader()
		reply(resp)
		return
	}
	target, supported := uint64(req.Level), u.cfg.MaxLevel
	if target == 0 {
		target = max(u.highestSupported(nodes), level)
	}
	resp.Level, resp.Target = uint32(level), uint32(target)
	missing := u.levels.unready(nodes, target)
	switch {
	case req.Level == 0 && target > supported:
		resp.Message = waitingFor(missing, target)
	case target > supported || target < level:
		resp.Code = kvpb.Code_INVALID
		resp.Message = fmt.Sprintf("cannot upgrade to feature level %d: the cluster has level %d, and node %d supports levels up to %d",
			target, level, u.cfg.ID, supported)
		reply(resp)
		return
	case len(missing) > 0:
		resp.Message = waitingFor(missing, target)
	case level < target:
		u.raiseCluster(target, func(err error) {
			switch {
			case err == nil:
				resp.Code = kvpb.Code_OK
			case errors.Is(err, errNotDriver):
				resp.Code, resp.Message = kvpb.Code_NOT_LEADER, err.Error()
			default:
				resp.Code, resp.Message = kvpb.Code_OVERLOADED, err.Error()
			}
			reply(resp)
		})
		return
	default:
		resp.Done, resp.Message = u.groupsRaised(nodes, target)
	}
	if target > supported {
		u.levels.ask(nodes, 0)
	} else {
		u.levels.prepare(nodes, target)
	}
	resp.Code = kvpb.Code_OK
	reply(resp)
}

// waitingFor returns a message that lists the nodes that have yet to confirm a level.
func waitingFor(nodes []placement.Replica, level uint64) string {
	var ids []string
	for _, x := range nodes {
		ids = append(ids, fmt.Sprintf("node %d", x.Node))
	}
	return fmt.Sprintf("waiting for %s to confirm feature level %d; a node that does not confirm it is down or runs an older version",
		strings.Join(ids, ", "), level)
}

// inService returns the nodes of the cluster with their stores, and the cluster's level. ok is
// false unless this node leads the first group.
func (u *Upgrader) inService() (nodes []placement.Replica, level uint64, ok bool) {
	if !u.cfg.sharded() {
		r := u.leading(TheGroup)
		if r == nil {
			return nil, 0, false
		}
		level, _ = r.Level()
		return membersOf(r), level, true
	}
	if !u.driver.bootstrapped() {
		return nil, 0, false
	}
	records := u.driver.records
	for i := range records.Nodes {
		if x := &records.Nodes[i]; x.State != placement.Removed {
			nodes = append(nodes, placement.Replica{Node: x.ID, Store: x.Store})
		}
	}
	return nodes, records.Cluster.Level, true
}

// firstGroupLeader returns the leader of the first group, as far as this node knows.
func (u *Upgrader) firstGroupLeader() (node uint64, address string) {
	if u.cfg.sharded() {
		return u.dir.driverHint(0)
	}
	if r := u.replicas.Replica(TheGroup); r != nil {
		node, address, _ = u.dir.LeaderHint(r)
	}
	return node, address
}

// highestSupported returns the highest level that any of the nodes is known to support. The lowest
// one would be the wrong target: a node's readiness may date from before it was upgraded, and the
// cluster would then seem up to date.
func (u *Upgrader) highestSupported(nodes []placement.Replica) uint64 {
	level := u.cfg.MaxLevel
	for _, x := range nodes {
		if r, ok := u.levels.readinessOf(env.NodeID(x.Node)); ok {
			level = max(level, r.Supported)
		}
	}
	return level
}

// groupsRaised reports whether the replicas on all nodes have reached a level. If not, the message
// names a node that is still behind.
func (u *Upgrader) groupsRaised(nodes []placement.Replica, level uint64) (done bool, message string) {
	for _, x := range nodes {
		if r, ok := u.levels.readinessOf(env.NodeID(x.Node)); !ok || r.Lowest < level {
			return false, fmt.Sprintf("waiting for the replicas of node %d to reach feature level %d", x.Node, level)
		}
	}
	return true, ""
}

// raiseCluster raises the cluster to a level for which all nodes are ready. done receives the
// outcome, and may be nil.
func (u *Upgrader) raiseCluster(level uint64, done func(error)) {
	change := pendingChange{done: done, decide: func(s *placement.State) (placement.Txn, error) {
		return placement.RaiseLevel(s, level, func(node, store uint64) bool {
			return u.levels.isReady(env.NodeID(node), store, level)
		})
	}}
	if u.cfg.sharded() {
		u.driver.enqueue(change)
		return
	}
	u.replicas.Use(u.replicas.Replica(TheGroup)).Levels().RaiseForMembers(level, max(u.cfg.Seed, 1))
	change.finish(nil)
}
