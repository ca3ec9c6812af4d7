package raftcheck

import "github.com/holdfastdb/holdfast/raft"

// leaderEntries returns the log of the leader of the replica's term, up to an index.
func (r *Replica) leaderEntries(index uint64) logValue {
	return r.group.upTo(r.group.get(varLeaderLog, r.get(varCurrentTerm)), index)
}

// ownEntries returns the log of the replica up to an index, or all of it if it is shorter.
func (r *Replica) ownEntries(index uint64) logValue { return r.group.logs.upTo(r.get(varLog), index) }

func (r *Replica) appendEntries(entries []raft.Entry) {
	g, previous := r.group, entries[0].Index-1
	leaders := r.leaderEntries(previous)
	sent := g.withEntries(leaders, entries)
	if sent == emptyLog && r.get(varLog) == emptyLog {
		return // A new replica has received the bootstrap entry.
	}
	r.take(stepAppendEntries, r.value, r.ownEntries(previous), leaders, sent, r.ownEntries(g.logs.length(sent)))
	r.disk.truncate(g.logs, sent)
}

// match takes a step if an append has matched entries that the log had already.
func (r *Replica) match(index uint64) {
	switch logs := r.group.logs; {
	case index <= logs.length(r.get(varMatched)):
	case index <= logs.length(r.get(varCommit)):
		r.take(stepMatchCommitted, r.value, r.ownEntries(index))
	default:
		r.take(stepMatchEntries, r.value, r.ownEntries(index), r.leaderEntries(index))
	}
}

// followCommit commits up to an index, after the leader has sent its own commit index.
func (r *Replica) followCommit(index, sent uint64) {
	g := r.group
	if index > g.logs.length(r.get(varCommit)) {
		r.take(stepFollowCommit, r.value, g.upTo(r.get(varLog), index), r.leaderEntries(sent))
	}
}

// restore takes a snapshot. If the log has its entries already, only the indexes change.
func (r *Replica) restore(snapshot logValue) {
	g, index := r.group, r.group.logs.length(snapshot)
	r.take(stepInstallSnapshot, r.value, snapshot, g.sourceOf(snapshot), r.ownEntries(index))
	r.disk.truncate(g.logs, r.get(varLog))
	r.match(index)
}
