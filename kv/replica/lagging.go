package replica

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
	"github.com/holdfastdb/holdfast/raft/progress"
)

// detourTimeouts is the number of election timeouts between two detours that one replica begins.
// A detour does not help if all nodes are overloaded, and the leadership must not keep moving then.
const detourTimeouts = 300

// laggingVoter is the state of a voter at the start of a period of observation.
type laggingVoter struct {
	id            raft.ReplicaID
	term          uint64
	since         env.Instant
	match, commit uint64
}

// successorDespiteLag returns the target of a transfer if an eligible voter receives entries, but
// does not catch up, and otherwise 0 (REP-24).
//
// That happens if this node has inherited more load than its links carry. The voter then gets the
// entries only as fast as they are written, and the overload would last as long as the load.
func (ms *Membership) successorDespiteLag(now env.Instant, config *confchange.Config, eligible func(confchange.Member) bool) raft.ReplicaID {
	before := ms.lagging
	current := ms.findLagging(now, config, eligible)
	same := current.id != 0 && current.id == before.id && current.term == before.term
	if same && now.Sub(before.since) < offerTimeouts*ms.electionTimeout {
		return 0
	}
	ms.lagging = current
	if !same || current.commit == before.commit {
		return 0
	}

	lag := current.commit - current.match
	perTimeout := (current.match - before.match) / offerTimeouts
	switch {
	case lag <= perTimeout/2:
		// The voter catches up while the transfer pauses the writes.
		return current.id
	case lag < (before.commit-before.match)*3/4 || now < ms.detourAt:
		return 0
	}
	// Another leader has links of its own.
	ms.detourAt = now.Add(detourTimeouts * ms.electionTimeout)
	return ms.successor(config, func(m confchange.Member) bool { return !ms.muchSlower(m) })
}

// findLagging returns an eligible voter that responds and is catching up from the log. Voters that
// need a snapshot do not count, because a new leader would start that snapshot again.
func (ms *Membership) findLagging(now env.Instant, config *confchange.Config, eligible func(confchange.Member) bool) laggingVoter {
	if !slices.ContainsFunc(config.Members, eligible) {
		return laggingVoter{}
	}
	status := ms.raft.Status()
	for _, p := range status.Peers {
		m, _ := config.Member(uint64(p.ID))
		catchingUp := p.State == progress.Replicate && p.SinceHeard < ms.electionTimeout && p.Match < status.Commit
		if m.Voter && catchingUp && eligible(m) {
			return laggingVoter{id: p.ID, term: status.Term, since: now, match: p.Match, commit: status.Commit}
		}
	}
	return laggingVoter{}
}
