package replica

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// Levels raises the group's feature level. It remembers the requested level, and proposes it
// whenever this replica is the leader and the group is still below it.
type Levels struct {
	*core
	state  *machineState
	wanted levelRequest
}

// levelRequest is a request to raise the feature level.
type levelRequest struct {
	// level is 0 if there is no request. cluster is the id of the cluster.
	level, cluster uint64
	// proposedIn is the term in which this replica proposed the level, or 0 if it has not.
	proposedIn uint64
	// supporters, if not nil, are the only members that are known to support the level. checkedIn
	// is the last term in which this replica, as the leader, found no other members.
	supporters []confchange.Member
	checkedIn  uint64
}

// supportedBy reports whether all of these members support the level.
func (req *levelRequest) supportedBy(members []confchange.Member) bool {
	return req.supporters == nil || !slices.ContainsFunc(members, func(m confchange.Member) bool {
		return !slices.ContainsFunc(req.supporters, func(x confchange.Member) bool { return x.ID == m.ID && x.Store == m.Store })
	})
}

// Raise raises the group to a feature level as soon as this replica leads it, before any later
// write. The caller ensures that all nodes of the cluster support the level from now on.
func (l *Levels) Raise(level, cluster uint64) {
	if level > l.wanted.level {
		l.wanted = levelRequest{level: level, cluster: cluster}
	}
}

// RaiseForMembers is Raise for a leader that only knows that the current members support the level.
// Another leader does not know of the request until its entry arrives, and may add a member that
// runs an older version. If this replica is elected again after that, it discards the request.
func (l *Levels) RaiseForMembers(level, cluster uint64) {
	if level > l.wanted.level {
		l.wanted = levelRequest{
			level: level, cluster: cluster, supporters: slices.Clone(l.raft.Configuration().Members), checkedIn: l.raft.Term(),
		}
	}
}

// RaiseInTerm is Raise for a leader whose decision only holds in its current term. If this replica
// is elected again, it discards the request.
func (l *Levels) RaiseInTerm(level, cluster uint64) {
	if level > l.wanted.level {
		l.wanted = levelRequest{level: level, cluster: cluster, supporters: []confchange.Member{}, checkedIn: l.raft.Term()}
	}
}

// Required returns the feature level that every member, including a new one, must support: the
// applied level, or a higher one that was requested. A leader knows it only once it has applied an
// entry of its term, and therefore everything that earlier leaders proposed.
func (l *Levels) Required() (level uint64, known bool) {
	term, _ := l.raft.TermAt(l.state.applied)
	return max(l.state.level, l.wanted.level), term == l.raft.Term()
}

// propose queues the command that raises the level before the other writes of this turn, if it is
// needed. The command is idempotent.
func (l *Levels) propose(q *writeQueue) {
	req, term := &l.wanted, l.raft.Term()
	if l.raft.Role() != raft.Leader || req.level <= l.state.level || req.proposedIn == term {
		return
	}
	// One check per term is enough: members that this replica adds must support Required.
	if req.checkedIn != term && !req.supportedBy(l.raft.Configuration().Members) {
		*req = levelRequest{}
		return
	}
	req.proposedIn, req.checkedIn = term, term
	cmd := machine.AppendCommand(nil, &machine.Command{Kind: machine.CmdRaiseLevel, Seq: req.level, Session: req.cluster})
	q.pushFront(cmd, levelWriter{l})
}

// levelWriter waits for the command that raises the level.
type levelWriter struct{ levels *Levels }

// Written implements Writer.
func (levelWriter) Written(*machine.Result) {}

// WriteDropped implements Writer. The level is proposed again in the next turn as the leader.
func (w levelWriter) WriteDropped(Drop) { w.levels.wanted.proposedIn = 0 }
