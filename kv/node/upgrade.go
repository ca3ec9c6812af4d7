package node

import (
	"errors"
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// Upgrade advances the cluster towards a feature level, and responds whether that is reached. It is
// idempotent.
func (n *Node) Upgrade(req *kvpb.UpgradeRequest, reply func(*kvpb.UpgradeResponse)) {
	resp := &kvpb.UpgradeResponse{}
	if n.stopped {
		resp.Code, resp.Message = kvpb.Code_UNAVAILABLE, n.stopMessage()
		reply(resp)
		return
	}
	nodes, level, ok := n.inService()
	if !ok {
		resp.Code, resp.Message = kvpb.Code_NOT_LEADER, errNotDriver.Error()
		resp.LeaderNode, resp.LeaderAddress = n.firstLeader()
		reply(resp)
		return
	}
	l := &n.levels
	target := uint64(req.Level)
	if target == 0 {
		target = max(l.highest(nodes), level)
	}
	resp.Level, resp.Target = uint32(level), uint32(target)
	missing := l.unready(nodes, target)
	switch {
	case req.Level == 0 && target > l.supported():
		resp.Message = waitingFor(missing, target)
	case target > l.supported() || target < level:
		resp.Code = kvpb.Code_INVALID
		resp.Message = fmt.Sprintf("feature level %d is not possible: the cluster has level %d, and node %d supports levels up to %d",
			target, level, n.cfg.ID, l.supported())
		reply(resp)
		return
	case len(missing) > 0:
		resp.Message = waitingFor(missing, target)
	case level < target:
		n.raiseCluster(target, func(err error) {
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
		resp.Done, resp.Message = l.raised(nodes, target)
	}
	if target > l.supported() {
		l.ask(nodes, 0)
	} else {
		l.prepare(nodes, target)
	}
	resp.Code = kvpb.Code_OK
	reply(resp)
}

// waitingFor lists the nodes that must still confirm a level.
func waitingFor(nodes []placement.Replica, level uint64) string {
	var ids []string
	for _, x := range nodes {
		ids = append(ids, fmt.Sprintf("node %d", x.Node))
	}
	return fmt.Sprintf("waiting for %s to confirm feature level %d; a node that does not is down, or runs an older version",
		strings.Join(ids, ", "), level)
}

// inService returns the nodes of the cluster with their stores, and its level; ok is false unless
// this node leads the first group.
func (n *Node) inService() (nodes []placement.Replica, level uint64, ok bool) {
	if !n.cfg.sharded() {
		r := n.Replica(TheGroup)
		if r == nil || r.Raft().Role() != raft.Leader {
			return nil, 0, false
		}
		level, _ = r.Level()
		return members(r), level, true
	}
	d := &n.agent.drive
	if d.driver == nil || d.records == nil || !d.records.Bootstrapped() {
		return nil, 0, false
	}
	for i := range d.records.Nodes {
		if x := &d.records.Nodes[i]; x.State != placement.Removed {
			nodes = append(nodes, placement.Replica{Node: x.ID, Store: x.Store})
		}
	}
	return nodes, d.records.Cluster.Level, true
}

// members are the nodes of a group, with their stores.
func members(r *replica.Replica) (nodes []placement.Replica) {
	for _, m := range r.Raft().Configuration().Members {
		nodes = append(nodes, placement.Replica{Node: m.Node(), Store: m.Store})
	}
	return nodes
}

// firstLeader is the leader of the first group, as far as known.
func (n *Node) firstLeader() (node uint64, address string) {
	if n.cfg.sharded() {
		return n.driverHint(0)
	}
	if r := n.Replica(TheGroup); r != nil {
		node, address, _ = n.leaderHint(r)
	}
	return node, address
}

// highest is the highest level that any node supports, as far as known. The lowest would not do as
// a target: a report may date from before its node was upgraded, and the cluster would seem up to
// date.
func (l *levels) highest(nodes []placement.Replica) uint64 {
	level := l.supported()
	for _, x := range nodes {
		if r, ok := l.of(env.NodeID(x.Node)); ok {
			level = max(level, r.supported)
		}
	}
	return level
}

// raised reports whether all groups have reached a level.
func (l *levels) raised(nodes []placement.Replica, level uint64) (done bool, message string) {
	for _, x := range nodes {
		if r, ok := l.of(env.NodeID(x.Node)); !ok || r.lowest < level {
			return false, fmt.Sprintf("waiting for the replicas of node %d to reach feature level %d", x.Node, level)
		}
	}
	return true, ""
}

// raiseCluster raises the cluster to a level for which all nodes are ready. done gets the outcome;
// it may be nil.
func (n *Node) raiseCluster(level uint64, done func(error)) {
	w := pendingChange{done: done, decide: func(s *placement.State) (placement.Txn, error) {
		return placement.RaiseLevel(s, level, func(node, store uint64) bool {
			return n.levels.isReady(env.NodeID(node), store, level)
		})
	}}
	if n.cfg.sharded() {
		n.agent.drive.enqueue(w)
		return
	}
	n.use(n.Replica(TheGroup)).RaiseLevelOfMembers(level, max(n.deps.Seed, 1))
	w.finish(nil)
}

// clusterID identifies the cluster; it is 0 if this node does not know it.
func (n *Node) clusterID() uint64 {
	if n.cfg.sharded() {
		if t := n.agent.table; t != nil {
			return t.Cluster.ID()
		}
		return 0
	}
	if r := n.Replica(TheGroup); r != nil {
		_, id := r.Level()
		return id
	}
	return 0
}

// level is the feature level of the cluster, as far as known.
func (n *Node) level() uint64 {
	if n.cfg.sharded() {
		if t := n.agent.table; t != nil {
			return t.Cluster.Level
		}
	} else if r := n.Replica(TheGroup); r != nil {
		level, _ := r.Level()
		return level
	}
	return feature.LevelFirst
}
