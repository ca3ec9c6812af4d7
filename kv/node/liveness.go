package node

import (
	"cmp"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/raft"
)

// liveness replaces the heartbeats of quiescent groups (raft.Raft.Wake). Nodes that share such
// groups send each other a single liveness message for all of them. A replica stays quiescent only
// while the nodes whose heartbeats it would need are alive and have not restarted (NODE-12).
type liveness struct {
	cfg    *Config
	host   env.Transport
	groups *groups
	// incarnation distinguishes this run of the node from other runs. It is not 0.
	incarnation uint64

	// peers are the nodes that quiescent replicas depend on, sorted by ID. A follower depends on
	// its leader, and a leader on all members.
	peers []*monitoredPeer
	// next is when to send and check again, or env.Never if no group is quiescent.
	next env.Instant
}

// monitoredPeer is a node that quiescent groups depend on.
type monitoredPeer struct {
	id env.NodeID
	// heard is when the node's last liveness message arrived, or when monitoring began.
	heard env.Instant
	// incarnation is the incarnation in that message, or 0 before the first message.
	incarnation uint64
	dependents  map[raft.GroupID]*group
}

func newLiveness(cfg *Config, deps *Deps, groups *groups) liveness {
	return liveness{cfg: cfg, host: deps.Host, groups: groups, incarnation: deps.Seed | 1, next: env.Never}
}

// note records whether a group is quiescent after its turn.
func (l *liveness) note(now env.Instant, g *group) {
	quiescent := g.replica != nil && !g.replica.Stopped() && g.replica.Raft().Quiescent()
	if quiescent == g.quiescent {
		return
	}
	g.quiescent = quiescent
	if !quiescent {
		l.forget(g)
		return
	}
	core := g.replica.Raft()
	if core.Role() == raft.Leader {
		for _, m := range core.Configuration().Members {
			l.monitor(now, g, env.NodeID(m.Node()))
		}
	} else {
		l.monitor(now, g, env.NodeID(core.Leader().Node()))
	}
	if len(l.peers) > 0 {
		l.next = min(l.next, now)
	}
}

// find returns the position of a node in peers, and the peer or nil if it is not monitored.
func (l *liveness) find(id env.NodeID) (int, *monitoredPeer) {
	at, found := slices.BinarySearchFunc(l.peers, id, func(p *monitoredPeer, id env.NodeID) int { return cmp.Compare(p.id, id) })
	if !found {
		return at, nil
	}
	return at, l.peers[at]
}

// monitor records that a quiescent group depends on a node.
func (l *liveness) monitor(now env.Instant, g *group, id env.NodeID) {
	if id == l.cfg.ID {
		return
	}
	at, p := l.find(id)
	if p == nil {
		p = &monitoredPeer{id: id, heard: now, dependents: map[raft.GroupID]*group{}}
		l.peers = slices.Insert(l.peers, at, p)
	}
	p.dependents[g.id] = g
	g.dependsOn = append(g.dependsOn, id)
}

// forget removes the dependencies of a group that is active again.
func (l *liveness) forget(g *group) {
	for _, id := range g.dependsOn {
		at, p := l.find(id)
		delete(p.dependents, g.id)
		if len(p.dependents) == 0 {
			l.peers = slices.Delete(l.peers, at, at+1)
		}
	}
	g.dependsOn = g.dependsOn[:0]
}

// turn sends a liveness message to each monitored node, and wakes the groups that depend on a
// silent node. It returns when to call it again.
func (l *liveness) turn(now env.Instant) env.Instant {
	if now < l.next {
		return l.next
	}
	for _, p := range l.peers {
		if now.Sub(p.heard) >= l.cfg.ElectionTimeout {
			l.wake(now, p)
		}
		l.host.Send(p.id, env.ChannelControl, envelope.AppendAlive(nil, l.incarnation))
	}
	l.next = now.Add(l.cfg.HeartbeatInterval)
	if len(l.peers) == 0 {
		l.next = env.Never
	}
	return l.next
}

// receive processes the liveness message of another node.
func (l *liveness) receive(now env.Instant, from env.NodeID, payload []byte) bool {
	incarnation, ok := envelope.DecodeAlive(payload)
	if !ok {
		return false
	}
	switch _, p := l.find(from); {
	case p == nil:
	case p.incarnation != 0 && p.incarnation != incarnation:
		l.wake(now, p) // The node has restarted, so its replicas are no longer quiescent.
	default:
		p.heard, p.incarnation = now, incarnation
	}
	return true
}

// wake wakes all groups that depend on a node.
func (l *liveness) wake(now env.Instant, p *monitoredPeer) {
	for _, id := range slices.Sorted(maps.Keys(p.dependents)) {
		l.groups.Use(p.dependents[id].replica).Wake(now, p.heard)
	}
}

// wakeIfSilent is called before a quiescent group receives a message, and wakes the group if it
// depends on a silent node. If the message woke it instead, the replica would consider its leader
// alive, and deny its vote to a follower that noticed the silence earlier.
func (l *liveness) wakeIfSilent(now env.Instant, g *group) {
	for _, id := range g.dependsOn {
		if _, p := l.find(id); now.Sub(p.heard) >= l.cfg.ElectionTimeout {
			l.wake(now, p)
		}
	}
}

// suspect makes the replicas whose leader is on a node suspect that leader (NODE-23).
func (l *liveness) suspect(now env.Instant, id env.NodeID) {
	heard := now
	if _, p := l.find(id); p != nil {
		heard = p.heard
	}
	for r := range l.groups.All() {
		if env.NodeID(r.Raft().Leader().Node()) == id {
			l.groups.Use(r).SuspectLeader(now, heard)
		}
	}
}
