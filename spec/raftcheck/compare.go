package raftcheck

import (
	"fmt"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// compare requires that the core is in the state of the specification (RCHK-1).
func (r *Replica) compare(term uint64, s *raft.ObservedState) {
	g, log := r.group, r.get(varLog)
	switch {
	case interp.Value(term) != r.get(varCurrentTerm):
		r.rejectState("term", fmt.Sprint(term), fmt.Sprint(r.get(varCurrentTerm)))
	case s.Vote != g.ids[r.get(varVotedFor)]:
		r.rejectState("vote", g.describeReplica(g.valueOf(s.Vote)), g.describeReplica(r.get(varVotedFor)))
	case g.roleOf(s.Role) != r.get(varRole):
		r.rejectState("role", s.Role.String(), g.describeRole(r.get(varRole)))
	case !g.endsAt(log, s.LastIndex, s.LastTerm):
		r.rejectState("log", describeEnd(s.LastIndex, s.LastTerm), g.describeLog(log))
	case s.Commit > g.logs.length(r.get(varCommit)):
		// A lower index claims less than is true.
		r.rejectState("commit", fmt.Sprint("index ", s.Commit), g.describeLog(r.get(varCommit)))
	case len(s.Members) > 0 && !g.hasVoters(s.Members, g.logs.all[log].config):
		// A replica that was added later has no configuration until it receives one.
		r.rejectState("configuration", g.describeConfig(g.configOf(s.Members)), g.describeConfig(g.logs.all[log].config))
	}
}

func (g *Group) roleOf(role raft.Role) interp.Value {
	switch role {
	case raft.Leader:
		return g.program.leader
	case raft.Candidate:
		return g.program.candidate
	default:
		return g.program.follower
	}
}

// endsAt reports whether the last entry of a log has this index and term. A replica with the empty
// log may lack the bootstrap entry.
func (g *Group) endsAt(log logValue, index, term uint64) bool {
	if log == emptyLog {
		return index <= g.logs.length(emptyLog)
	}
	return index == g.logs.length(log) && term == g.logs.lastTerm(log)
}

// hasVoters reports whether the voters among the members match a configuration. It runs for
// each Output, so it builds no sets.
func (g *Group) hasVoters(members []confchange.Member, c config) bool {
	isIn := func(set setValue, id uint64) bool {
		for _, m := range g.sets.members[set] {
			if uint64(g.ids[m]) == id {
				return true
			}
		}
		return false
	}
	incoming, outgoing := 0, 0
	for i := range members {
		m := &members[i]
		if m.Voter && !isIn(c.newVoters, m.ID) || m.Outgoing && !isIn(c.oldVoters, m.ID) {
			return false
		}
		if m.Voter {
			incoming++
		}
		if m.Outgoing {
			outgoing++
		}
	}
	if outgoing == 0 {
		return incoming == len(g.sets.members[c.newVoters]) && c.oldVoters == c.newVoters
	}
	return incoming == len(g.sets.members[c.newVoters]) && outgoing == len(g.sets.members[c.oldVoters])
}
