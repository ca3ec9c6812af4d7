package control

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/raft"
)

// quiescence checks that a replica stays quiescent only while the nodes that it depends on are
// alive and have not restarted (NODE-12). A follower depends on its leader, and a leader on all
// members.
type quiescence struct {
	*subject
	// groups has the groups that were quiescent after their last turn.
	groups    map[raft.GroupID][]dependency
	nextCheck env.Instant
}

// dependency is a node that a quiescent replica depends on.
type dependency struct {
	node env.NodeID
	// heard is when its last liveness message arrived, or when the replica became quiescent.
	heard env.Instant
	// incarnation is from its first liveness message since then, or 0.
	incarnation uint64
}

func (q *quiescence) isQuiescent(group raft.GroupID) bool {
	rep := q.Replica(group)
	return rep != nil && !rep.Stopped() && rep.Raft().Quiescent()
}

func (q *quiescence) afterTurn() {
	if q.plan.Sharding.QuiesceAfter == 0 {
		return
	}
	for group := range q.Turned() {
		if !q.isQuiescent(group) {
			delete(q.groups, group)
		} else if _, known := q.groups[group]; !known {
			q.groups[group] = q.dependencies(q.Replica(group).Raft())
		}
	}
	if len(q.groups) > 0 && q.now() >= q.nextCheck {
		q.nextCheck = q.now().Add(q.plan.Settings.Heartbeat)
		q.checkSilence()
	}
}

func (q *quiescence) dependencies(core *raft.Raft) (all []dependency) {
	if core.Role() != raft.Leader {
		return []dependency{{node: env.NodeID(core.Leader().Node()), heard: q.now()}}
	}
	for _, m := range core.Configuration().Members {
		if m.Node() != uint64(q.Number) {
			all = append(all, dependency{node: env.NodeID(m.Node()), heard: q.now()})
		}
	}
	return all
}

// checkSilence allows a node an election timeout of silence, and one heartbeat interval for that to
// be noticed.
func (q *quiescence) checkSilence() {
	limit := q.plan.Settings.ElectionTimeout + q.plan.Settings.Heartbeat
	for rep := range q.Replicas() {
		for _, d := range q.groups[rep.Group()] {
			if silence := q.now().Sub(d.heard); silence > limit {
				q.broken("quiescent-despite-silence", rep.Group(), "leaves group %d quiescent, although node %d has been silent for %v", rep.Group(), d.node, silence)
			}
		}
	}
}

// heard is called after the node has handled a liveness message.
func (q *quiescence) heard(from env.NodeID, payload []byte) {
	incarnation, ok := envelope.DecodeAlive(payload)
	if !ok || len(q.groups) == 0 || rankOf(q.Table(), from) == removed {
		return
	}
	for rep := range q.Replicas() {
		all := q.groups[rep.Group()]
		for i := range all {
			d := &all[i]
			if d.node != from {
				continue
			}
			if !q.isQuiescent(rep.Group()) {
				d.heard, d.incarnation = q.now(), 0
				continue
			}
			if d.incarnation != 0 && d.incarnation != incarnation {
				q.broken("quiescent-despite-restart", rep.Group(), "leaves group %d quiescent, although node %d has restarted", rep.Group(), from)
			}
			d.heard, d.incarnation = q.now(), incarnation
		}
	}
}
