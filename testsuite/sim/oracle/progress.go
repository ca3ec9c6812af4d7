package oracle

import "github.com/holdfastdb/holdfast/checker/verdict"

// Position is the progress of a replica.
type Position struct {
	Term, Commit, Applied uint64
}

// Progress checks that within one incarnation of a replica, the term, commit index and applied
// index never decrease, and that only committed entries are applied. It also checks that a leader's
// match index for a follower never decreases within one term.
//
// After a restart these values may be lower than they were in memory. Only state that a message has
// acknowledged must survive, which Recovery checks.
type Progress struct {
	positions map[Replica]Position
	matches   map[follower]matched
}

type follower struct {
	leader Replica
	peer   uint64
}

type matched struct{ term, index uint64 }

// NewProgress returns a new oracle.
func NewProgress() *Progress {
	return &Progress{positions: make(map[Replica]Position), matches: make(map[follower]matched)}
}

// Observe records a replica's current position.
func (o *Progress) Observe(r Replica, now Position) *verdict.Violation {
	was := o.positions[r]
	o.positions[r] = now
	for _, field := range []struct {
		name     string
		was, now uint64
	}{{"term", was.Term, now.Term}, {"commit", was.Commit, now.Commit}, {"applied", was.Applied, now.Applied}} {
		if field.now < field.was {
			return verdict.Violationf(OracleProgress, field.name,
				"node %d of group %d: %s went back from %d to %d", r.Node, r.Group, field.name, field.was, field.now).
				On(r.Group, r.Node)
		}
	}
	if now.Applied > now.Commit {
		return verdict.Violationf(OracleProgress, "applied-uncommitted",
			"node %d of group %d has applied up to %d, but knows only entries up to %d as committed",
			r.Node, r.Group, now.Applied, now.Commit).On(r.Group, r.Node)
	}
	return nil
}

// ObserveRestart records that a replica has restarted, and its position after the restart.
func (o *Progress) ObserveRestart(r Replica, now Position) { o.positions[r] = now }

// ObserveMatch records what the leader of a term knows to be durable in a peer's log.
func (o *Progress) ObserveMatch(leader Replica, term, peer, index uint64) *verdict.Violation {
	key := follower{leader, peer}
	was := o.matches[key]
	o.matches[key] = matched{term, index}
	if was.term != term || index >= was.index {
		return nil
	}
	return verdict.Violationf(OracleProgress, "match",
		"node %d, leader of group %d in term %d: match of node %d went back from %d to %d",
		leader.Node, leader.Group, term, peer, was.index, index).On(leader.Group, leader.Node)
}
