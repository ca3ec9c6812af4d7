package node

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// LevelGate protects the node's data from programs that do not support its feature level.
type LevelGate interface {
	// Level is the highest feature level that the data may have.
	Level() uint64
	// Accept raises it, durably. It may block; calls do not overlap.
	Accept(level uint64) error
}

// levels is the node's part in the feature levels of the cluster (package machine). A level is
// raised in three steps, each complete before the next (NODE-17):
//
//  1. every node in service supports the level and protects its data from older programs;
//  2. the cluster has the level: in its record, or in an unsharded cluster in its group;
//  3. each group is raised by its leader, with an entry of its log.
//
// The leader of the first group asks the others. Programs without feature levels do not respond.
type levels struct {
	node *Node
	// accepted is the level of the LevelGate.
	accepted uint64
	// accepting is set while the gate is being raised; asking are the nodes that wait for that.
	accepting bool
	asking    []env.NodeID
	// ready is the readiness of other nodes.
	ready map[env.NodeID]readiness
	// founding is the state of a new unsharded cluster.
	founding founding
	// followNext is when to check again whether the cluster can be raised automatically.
	followNext env.Instant
	// announceNext is when a node that waits to be added sends its readiness again.
	announceNext env.Instant
}

// readiness is what a node reports about feature levels.
type readiness struct {
	// store identifies its store.
	store uint64
	// supported is the highest level of its program, accepted that of its LevelGate.
	supported, accepted uint64
	// lowest is the lowest level of its replicas; the supported one if it has none.
	lowest uint64
	// heard is when the node reported this; it is not sent.
	heard env.Instant
}

// readinessFresh is how long a node is assumed to run the program that it reported.
const readinessFresh = 10 * time.Second

func (l *levels) init(n *Node) {
	*l = levels{node: n, ready: map[env.NodeID]readiness{}}
	l.accepted = l.supported()
	if gate := n.deps.Gate; gate != nil {
		l.accepted = gate.Level()
	}
}

// supported is the highest level that this program supports.
func (l *levels) supported() uint64 { return l.node.cfg.Limits.MaxLevel }

// supportsLevels reports whether this program supports more than the first level.
func (l *levels) supportsLevels() bool { return l.supported() > feature.LevelFirst }

// own is the readiness of this node.
func (l *levels) own() readiness {
	r := readiness{store: l.node.deps.Recovery.Store, supported: l.supported(), accepted: l.accepted, lowest: l.supported()}
	for x := range l.node.Replicas() {
		level, _ := x.Level()
		r.lowest = min(r.lowest, level)
	}
	return r
}

// asked prepares this node for a level, as far as its program supports it, and then responds.
func (l *levels) asked(from env.NodeID, level uint64) bool {
	if !l.supportsLevels() {
		return false
	}
	if level = min(level, l.supported()); level <= l.accepted {
		l.sendReadiness(from)
		return true
	}
	if !slices.Contains(l.asking, from) {
		l.asking = append(l.asking, from)
	}
	if !l.accepting {
		l.accepting = true
		l.node.host.Submit(env.LaneSnapshot, &acceptLevel{levels: l, level: level})
	}
	return true
}

// sendReadiness sends the readiness of this node.
func (l *levels) sendReadiness(to env.NodeID) {
	if l.supportsLevels() && to != l.node.cfg.ID {
		l.node.host.Send(to, env.ChannelControl, appendReadiness(nil, l.own()))
	}
}

// acceptLevel raises the gate.
type acceptLevel struct {
	*levels
	level uint64
	err   error
}

// Run implements env.Job.
func (j *acceptLevel) Run() { j.err = j.node.deps.Gate.Accept(j.level) }

// Done implements env.Job. After an error the nodes ask again.
func (j *acceptLevel) Done() {
	l := j.levels
	l.accepting = false
	asking := l.asking
	l.asking = nil
	if j.err != nil {
		return
	}
	l.accepted = j.level
	for _, to := range asking {
		l.sendReadiness(to)
	}
}

// of is the readiness of a node, as far as known.
func (l *levels) of(id env.NodeID) (readiness, bool) {
	if id == l.node.cfg.ID {
		return l.own(), true
	}
	r, ok := l.ready[id]
	return r, ok
}

// isReady reports whether a node with this store is ready for a level; store 0 stands for any.
func (l *levels) isReady(id env.NodeID, store, level uint64) bool {
	r, ok := l.of(id)
	return ok && (store == 0 || r.store == store) && min(r.supported, r.accepted) >= level
}

// ask asks nodes to prepare for a level, and to report their readiness.
func (l *levels) ask(nodes []placement.Replica, level uint64) {
	for _, x := range nodes {
		if id := env.NodeID(x.Node); id == l.node.cfg.ID {
			l.asked(id, level)
		} else {
			l.node.host.Send(id, env.ChannelControl, appendLevelAsk(nil, level))
		}
	}
}

// prepare asks nodes to prepare for a level. Until all support it they only report: a prepared node
// cannot return to an older program, which must stay possible while others still run that.
func (l *levels) prepare(nodes []placement.Replica, level uint64) {
	now := l.node.host.Now()
	for _, x := range nodes {
		id := env.NodeID(x.Node)
		if r := l.ready[id]; id != l.node.cfg.ID && (r.supported < level || now.Sub(r.heard) > readinessFresh) {
			l.ask(nodes, 0)
			return
		}
	}
	l.ask(nodes, level)
}

// unready returns the nodes that are not ready for a level.
func (l *levels) unready(nodes []placement.Replica, level uint64) (missing []placement.Replica) {
	for _, x := range nodes {
		if !l.isReady(env.NodeID(x.Node), x.Store, level) {
			missing = append(missing, x)
		}
	}
	return missing
}

// unconfirmed is why a node cannot become a member at this level yet, "" if it can: its program may
// not understand the data.
func (l *levels) unconfirmed(id env.NodeID, store, level uint64) string {
	if level <= feature.LevelFirst || l.isReady(id, store, level) {
		return ""
	}
	l.ask([]placement.Replica{{Node: uint64(id)}}, level)
	return fmt.Sprintf("the cluster has feature level %d, and node %d has not confirmed that it supports it: if this lasts, "+
		"install a newer version of holdfast on that node", level, id)
}

// admits is unconfirmed for a new member of an unsharded cluster.
func (l *levels) admits(r *replica.Replica, id env.NodeID, store uint64) string {
	if !l.supportsLevels() {
		return ""
	}
	level, known := r.LevelOfMembers()
	if !known {
		return "the leader has just been elected: try again"
	}
	return l.unconfirmed(id, store, level)
}

// announceEvery times HeartbeatInterval is the interval between two announcements.
const announceEvery = 20

// announce sends the readiness of a node that waits to be added to an unsharded cluster, so that
// the members can ask it. It returns when to call it again.
func (l *levels) announce(now env.Instant) env.Instant {
	n := l.node
	if n.cfg.sharded() || !l.supportsLevels() || n.isMember(TheGroup) {
		return env.Never
	}
	if now >= l.announceNext {
		l.announceNext = now.Add(announceEvery * n.cfg.HeartbeatInterval)
		for i := range n.cfg.Members {
			l.sendReadiness(n.cfg.Members[i].ID)
		}
	}
	return l.announceNext
}

// founding raises a new unsharded cluster to the highest level: its first leader asks the founders,
// and refuses writes meanwhile. If a founder does not respond in time, the cluster stays at the
// first level, since that node may run an older program (follow).
type founding struct {
	// over is set when nothing is left to do.
	over bool
	// since is when this node began to ask, next when it asks again.
	since, next env.Instant
}

// foundingPatience times ElectionTimeout is how long writes wait for founders that do not respond.
const foundingPatience = 5

// isFounding reports whether the level of a new unsharded cluster is undecided.
func (l *levels) isFounding() bool {
	n := l.node
	if l.founding.over || n.cfg.sharded() || n.cfg.Start != StartBootstrap || !l.supportsLevels() {
		return false
	}
	r := n.Replica(TheGroup)
	if r == nil || r.Raft().Role() != raft.Leader {
		return false
	}
	unwritten, _ := r.Unwritten()
	level, _ := r.Level()
	l.founding.over = !unwritten || level > feature.LevelFirst // neither is ever undone
	return !l.founding.over
}

// found raises a new unsharded cluster to the highest level. It returns when to call it again.
func (l *levels) found(now env.Instant) env.Instant {
	f := &l.founding
	if !l.isFounding() {
		f.since = 0
		return env.Never
	}
	n := l.node
	r := n.Replica(TheGroup)
	if _, settled := r.Unwritten(); !settled {
		return env.Never
	}
	if f.since == 0 {
		f.since, f.next = now, now
	}
	var founders []placement.Replica
	for i := range n.cfg.Members {
		founders = append(founders, placement.Replica{Node: uint64(n.cfg.Members[i].ID)})
	}
	until := f.since.Add(foundingPatience * n.cfg.ElectionTimeout)
	missing := l.unready(founders, l.supported())
	if len(missing) == 0 {
		n.raiseCluster(l.supported(), nil)
	}
	if len(missing) == 0 || now >= until {
		f.over = true
		return env.Never
	}
	if now >= f.next {
		f.next = now.Add(n.cfg.HeartbeatInterval)
		l.ask(missing, l.supported())
	}
	return min(f.next, until)
}

// follow raises the cluster to the highest level once every node protects its data from older
// programs, as in a new cluster with a late founder: an operator then has no older program to
// return to. It returns when to call it again.
func (l *levels) follow(now env.Instant) env.Instant {
	n := l.node
	if n.level() >= l.supported() || l.accepted < l.supported() || l.isFounding() {
		return env.Never
	}
	nodes, _, ok := n.inService()
	if !ok {
		return env.Never
	}
	if now >= l.followNext {
		l.followNext = now.Add(announceEvery * n.cfg.HeartbeatInterval)
		if missing := l.unready(nodes, l.supported()); len(missing) > 0 {
			l.ask(missing, 0)
		} else {
			n.raiseCluster(l.supported(), nil)
		}
	}
	return l.followNext
}

// raiseGroups raises the groups to the level of the table.
func (a *agent) raiseGroups() {
	for r := range a.node.Replicas() {
		a.node.raiseGroup(a.node.groups.get(r.Group()))
	}
}

// raiseGroup raises one group.
func (n *Node) raiseGroup(g *group) {
	t := n.agent.table
	if t == nil || t.Cluster.Level <= feature.LevelFirst {
		return
	}
	if level, _ := g.replica.Level(); level < t.Cluster.Level && (g.id != placement.MetaGroup || n.levels.foundersReady(g.replica, t.Cluster.Level)) {
		g.replica.RaiseLevel(t.Cluster.Level, t.Cluster.ID())
		n.groups.touch(g)
	}
}

// foundersReady reports whether all members of the metadata group are ready for a level. A cluster
// with key tags is founded without a silent founder, which may run an older program.
func (l *levels) foundersReady(meta *replica.Replica, level uint64) bool {
	if meta.Raft().Role() != raft.Leader {
		return false
	}
	missing := l.unready(members(meta), level)
	l.ask(missing, level)
	return len(missing) == 0
}
