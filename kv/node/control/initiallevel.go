package control

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// initialLevel gives a new unsharded cluster its feature level, and with it an ID, before the first
// write (NODE-17). The leader chooses the highest level that all members support. If a member stays
// silent, the leader continues with a majority, and that member has to support the level when it
// arrives (Levels.MayAppend).
//
// The cluster only stays at the first level, without an ID, if it begins with an older program.
type initialLevel struct {
	local
	levels *Levels

	// rounds counts how often this leader has asked the members, once per heartbeat interval. Rounds
	// are counted instead of time, so that a pause of this node is not held against the others.
	// ignored counts the latest rounds in which a member responded to Raft, but did not confirm.
	rounds, ignored int
	nextRound       env.Instant
	// abandoned is set once this node has decided that the cluster stays at the first level.
	abandoned bool
	// upToDateSince is since when this node has followed a leader of the new group with nothing left
	// to apply, or env.Never.
	upToDateSince env.Instant
}

// bootstrapTimeouts is the number of election timeouts for which a new unsharded cluster waits for
// a member to confirm its level.
const bootstrapTimeouts = 5

func (l *initialLevel) patience() time.Duration { return bootstrapTimeouts * l.cfg.ElectionTimeout }

// pending reports whether the group may be new, for all that this node knows.
func (l *initialLevel) pending() bool {
	if l.cfg.sharded() || !l.levels.enabled() {
		return false
	}
	r := l.replicas.Replica(TheGroup)
	if r == nil {
		return true
	}
	level, _ := r.Level()
	unwritten, _ := r.Unwritten()
	return level == feature.LevelFirst && unwritten && !l.abandoned
}

// deciding reports whether this node leads a group that is about to get its initial level.
func (l *initialLevel) deciding() bool { return l.pending() && l.leading(TheGroup) != nil }

// awaitsID reports whether the cluster may have or get an ID that this node does not know yet.
func (l *initialLevel) awaitsID() bool {
	// A leader that keeps the first level does not say so. It may wait twice: for a member to appear,
	// and then for its confirmation.
	leaderHasDecided := l.upToDateSince <= l.host.Now().Add(-3*l.patience())
	return l.pending() && !leaderHasDecided
}

// turn does the work that is due, and returns when it must be called again.
func (l *initialLevel) turn(now env.Instant) env.Instant {
	if l.cfg.sharded() {
		return env.Never
	}
	r := l.replicas.Replica(TheGroup)
	if r == nil || !l.pending() {
		l.upToDateSince = env.Never
		return env.Never
	}
	core := r.Raft()
	applied, _ := r.Applied()
	term, _ := core.TermAt(applied)
	upToDate := core.Leader() != 0 && term == core.Term() && applied == core.LastIndex()
	if core.Role() == raft.Leader {
		l.upToDateSince = env.Never
		if requested, _ := r.Levels().Required(); upToDate && requested == feature.LevelFirst {
			return l.decide(now, r)
		}
		return env.Never
	}
	l.rounds, l.ignored = 0, 0
	if upToDate {
		l.upToDateSince = min(l.upToDateSince, now)
	} else {
		l.upToDateSince = env.Never
	}
	return env.Never
}

// decide raises the group that r leads, or asks its members again, or abandons the attempt.
func (l *initialLevel) decide(now env.Instant, r *replica.Replica) env.Instant {
	members := membersOf(r)
	level := l.lowestSupported(members)
	missing := l.levels.unready(members, level)
	if len(missing) == 0 {
		return l.raise(r, level)
	}
	if now < l.nextRound {
		return l.nextRound
	}
	l.rounds++
	if l.anyResponds(r, missing) {
		l.ignored++
	} else {
		l.ignored = 0
	}
	limit := int(l.patience() / l.cfg.HeartbeatInterval)
	missingAreDown := l.rounds > limit && l.ignored == 0
	switch {
	case l.ignored > limit:
		// The member runs a program that predates feature levels.
		l.abandoned = true
		return env.Never
	case missingAreDown && level < l.cfg.MaxLevel:
		// The older program could become the leader, and would not check a late member.
		l.abandoned = true
		return env.Never
	case missingAreDown && hasMajorityWithout(r, missing):
		return l.raise(r, level)
	}
	l.levels.ask(missing, level)
	l.nextRound = now.Add(l.cfg.HeartbeatInterval)
	return l.nextRound
}

func (l *initialLevel) raise(r *replica.Replica, level uint64) env.Instant {
	// If the entry is lost, another leader may begin at a lower level with the late member.
	l.replicas.Use(r).Levels().RaiseInTerm(level, max(l.cfg.Seed, 1))
	return env.Never
}

// lowestSupported returns the highest level that none of the nodes is known to lack.
func (l *initialLevel) lowestSupported(nodes []placement.Replica) uint64 {
	level := l.cfg.MaxLevel
	for _, x := range nodes {
		if r, ok := l.levels.readinessOf(env.NodeID(x.Node)); ok {
			level = min(level, r.Supported)
		}
	}
	return level
}

// anyResponds reports whether one of the nodes has recently responded to the leader r.
func (l *initialLevel) anyResponds(r *replica.Replica, nodes []placement.Replica) bool {
	return slices.ContainsFunc(r.Raft().Status().Peers, func(p raft.PeerStatus) bool {
		return p.SinceHeard < l.cfg.ElectionTimeout && hasNodeOf(nodes, p.ID)
	})
}

// hasMajorityWithout reports whether most voters of a group are not on the given nodes.
func hasMajorityWithout(r *replica.Replica, nodes []placement.Replica) bool {
	voters := r.Raft().Voters()
	all := len(voters)
	others := slices.DeleteFunc(voters, func(id raft.ReplicaID) bool { return hasNodeOf(nodes, id) })
	return len(others) > all/2
}

func hasNodeOf(nodes []placement.Replica, id raft.ReplicaID) bool {
	return slices.ContainsFunc(nodes, func(x placement.Replica) bool { return x.Node == id.Node() })
}
