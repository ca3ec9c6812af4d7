package control

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// LevelGate protects the node's data from programs that do not support its feature level.
type LevelGate interface {
	// Level returns the highest feature level that the data may have.
	Level() uint64
	// Accept raises that level durably. It may block. Calls do not overlap.
	Accept(level uint64) error
}

// Levels tracks which nodes are ready for which feature level (kv/feature). A level is raised in
// three steps, each of which completes before the next begins (NODE-17):
//
//  1. Every node in service supports the level and protects its data from older programs.
//  2. The Upgrader raises the level of the cluster, which is stored in the cluster's record or, in
//     an unsharded cluster, in its only group.
//  3. The leader of each group raises that group with a log entry.
//
// The leader of the first group asks the other nodes for their readiness. Programs that predate
// feature levels do not respond. A late initial member takes the first step when it arrives.
type Levels struct {
	local
	dir  *Directory
	gate LevelGate
	// accepted is the level of the gate.
	accepted uint64
	// accepting is set while the gate is being raised. waiting lists the nodes to notify
	// afterwards.
	accepting bool
	waiting   []env.NodeID
	// peers holds the last readiness that each other node has sent.
	peers map[env.NodeID]peerReadiness
	// withheld counts the messages that each node was denied because it had not confirmed a level.
	withheld map[env.NodeID]int
	// nextAnnouncement is when a node that waits to be added sends its readiness again.
	nextAnnouncement env.Instant
}

type peerReadiness struct {
	envelope.Readiness
	received env.Instant
}

// readinessValidFor is how long a node is assumed to still run the program that it reported.
const readinessValidFor = 10 * time.Second

func newLevels(l local, dir *Directory, gate LevelGate) *Levels {
	levels := &Levels{
		local: l, dir: dir, gate: gate, accepted: l.cfg.MaxLevel,
		peers: map[env.NodeID]peerReadiness{}, withheld: map[env.NodeID]int{},
	}
	if gate != nil {
		levels.accepted = gate.Level()
	}
	return levels
}

// Accepted returns the highest feature level that this node has prepared for.
func (l *Levels) Accepted() uint64 { return l.accepted }

// enabled reports whether this program supports any level above the first.
func (l *Levels) enabled() bool { return l.cfg.MaxLevel > feature.LevelFirst }

// Receive processes a level request or a node's readiness. It returns false if it drops the
// payload.
func (l *Levels) Receive(now env.Instant, from env.NodeID, payload []byte) bool {
	m, err := envelope.Decode(payload)
	if err != nil {
		return false
	}
	if m.Kind == envelope.KindLevelRequest {
		return l.handleRequest(from, m.Level)
	}
	l.peers[from] = peerReadiness{m.Readiness, now}
	return true
}

// ownReadiness returns the readiness of this node.
func (l *Levels) ownReadiness() envelope.Readiness {
	own := envelope.Readiness{Store: l.cfg.Store, Supported: l.cfg.MaxLevel, Accepted: l.accepted, Lowest: l.cfg.MaxLevel}
	for r := range l.replicas.All() {
		level, _ := r.Level()
		own.Lowest = min(own.Lowest, level)
	}
	return own
}

// handleRequest prepares this node for a level, as far as its program supports it, and then
// responds with its readiness.
func (l *Levels) handleRequest(from env.NodeID, level uint64) bool {
	if !l.enabled() {
		return false
	}
	level = min(level, l.cfg.MaxLevel)
	if level <= l.accepted {
		l.sendReadiness(from)
		return true
	}
	if !slices.Contains(l.waiting, from) {
		l.waiting = append(l.waiting, from)
	}
	if !l.accepting {
		l.accepting = true
		l.host.Submit(env.LaneSnapshot, &acceptLevel{levels: l, level: level})
	}
	return true
}

func (l *Levels) sendReadiness(to env.NodeID) {
	if l.enabled() && to != l.cfg.ID {
		l.host.Send(to, env.ChannelControl, envelope.AppendReadiness(nil, l.ownReadiness()))
	}
}

// acceptLevel is the job that raises the gate.
type acceptLevel struct {
	levels *Levels
	level  uint64
	err    error
}

// Run implements env.Job.
func (j *acceptLevel) Run() { j.err = j.levels.gate.Accept(j.level) }

// Done implements env.Job. After an error the waiting nodes get no response, and ask again.
func (j *acceptLevel) Done() {
	l := j.levels
	waiting := l.waiting
	l.accepting, l.waiting = false, nil
	if j.err != nil {
		return
	}
	l.accepted = j.level
	for _, to := range waiting {
		l.sendReadiness(to)
	}
}

// readinessOf returns the readiness of a node, and reports whether it is known.
func (l *Levels) readinessOf(id env.NodeID) (envelope.Readiness, bool) {
	if id == l.cfg.ID {
		return l.ownReadiness(), true
	}
	r, ok := l.peers[id]
	return r.Readiness, ok
}

// isReady reports whether a node with the given store is ready for a level. Store 0 matches any
// store.
func (l *Levels) isReady(id env.NodeID, store, level uint64) bool {
	r, ok := l.readinessOf(id)
	return ok && (store == 0 || r.Store == store) && min(r.Supported, r.Accepted) >= level
}

// unready returns the nodes that are not ready for a level.
func (l *Levels) unready(nodes []placement.Replica, level uint64) (missing []placement.Replica) {
	for _, x := range nodes {
		if !l.isReady(env.NodeID(x.Node), x.Store, level) {
			missing = append(missing, x)
		}
	}
	return missing
}

// ask asks nodes to prepare for a level and to send their readiness. With level 0 they only send
// their readiness.
func (l *Levels) ask(nodes []placement.Replica, level uint64) {
	for _, x := range nodes {
		if id := env.NodeID(x.Node); id == l.cfg.ID {
			l.handleRequest(id, level)
		} else {
			l.host.Send(id, env.ChannelControl, envelope.AppendLevelRequest(nil, level))
		}
	}
}

// prepare asks nodes to prepare for a level once all of them support it. Until then it only asks
// for their readiness: a prepared node cannot be downgraded, and a downgrade must remain possible
// while other nodes still run the older program.
func (l *Levels) prepare(nodes []placement.Replica, level uint64) {
	now := l.host.Now()
	for _, x := range nodes {
		id := env.NodeID(x.Node)
		if r := l.peers[id]; id != l.cfg.ID && (r.Supported < level || now.Sub(r.received) > readinessValidFor) {
			l.ask(nodes, 0)
			return
		}
	}
	l.ask(nodes, level)
}

// checkNewNode returns why a node cannot yet join a cluster with the given level, or "". Until the
// node has confirmed the level, its program may be unable to understand the data.
func (l *Levels) checkNewNode(id env.NodeID, store, level uint64) string {
	if level <= feature.LevelFirst || l.isReady(id, store, level) {
		return ""
	}
	l.ask([]placement.Replica{{Node: uint64(id)}}, level)
	return fmt.Sprintf("the cluster has feature level %d, and node %d has not confirmed that it supports it: if this persists, "+
		"install a newer version of holdfast on that node", level, id)
}

// checkNewMember is checkNewNode for a node that the leader r is asked to add to its group.
func (l *Levels) checkNewMember(r *replica.Replica, id env.NodeID, store uint64) string {
	if !l.enabled() {
		return ""
	}
	level, known := r.Levels().Required()
	if !known {
		return "the leader has just been elected: try again"
	}
	return l.checkNewNode(id, store, level)
}

// pollHeartbeats is the interval, in heartbeat intervals, at which readiness is announced or
// polled.
const pollHeartbeats = 20

// announce sends the readiness of a node that waits to be added to an unsharded cluster, so that
// the members learn of the node and can ask it to prepare. It returns when to call it again.
func (l *Levels) announce(now env.Instant) env.Instant {
	if l.cfg.sharded() || !l.enabled() || l.isMember(TheGroup) {
		return env.Never
	}
	if now >= l.nextAnnouncement {
		l.nextAnnouncement = now.Add(pollHeartbeats * l.cfg.HeartbeatInterval)
		for i := range l.cfg.Members {
			l.sendReadiness(l.cfg.Members[i].ID)
		}
	}
	return l.nextAnnouncement
}

func (l *Levels) raiseGroups() {
	for r := range l.replicas.All() {
		l.RaiseGroup(r)
	}
}

// RaiseGroup has a replica raise its group to the level in the table, as soon as it is the leader.
func (l *Levels) RaiseGroup(r *replica.Replica) {
	t := l.dir.table
	if t == nil || t.Cluster.Level <= feature.LevelFirst {
		return
	}
	if level, _ := r.Level(); level < t.Cluster.Level && (r.Group() != placement.MetaGroup || l.metaMembersReady(r, t.Cluster.Level)) {
		l.replicas.Use(r).Levels().Raise(t.Cluster.Level, t.Cluster.ID())
	}
}

// metaMembersReady reports whether all members of the metadata group are ready for a level, and
// asks those that are not. The level in the table does not prove that: a cluster with key tags is
// bootstrapped without an unresponsive initial member, which may run an older program.
func (l *Levels) metaMembersReady(meta *replica.Replica, level uint64) bool {
	if meta.Raft().Role() != raft.Leader {
		return false
	}
	missing := l.unready(membersOf(meta), level)
	l.ask(missing, level)
	return len(missing) == 0
}

// membersOf returns the nodes of a replica's group, with their stores.
func membersOf(r *replica.Replica) (nodes []placement.Replica) {
	for _, m := range r.Raft().Configuration().Members {
		nodes = append(nodes, placement.Replica{Node: m.Node(), Store: m.Store})
	}
	return nodes
}
