package consensus

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/raft"
)

// These are the terms on which an election may take longer (RAFT-22).
const (
	// maxDoublings is how often its timeout may double.
	maxDoublings = 4
	// writesPerElection is the number of log writes that it may wait for, if they take longer than an
	// election timeout. It may add up to maxDiskTimeouts election timeouts for them.
	writesPerElection = 4
	maxDiskTimeouts   = 10
	// transferTimeouts is the number of election timeouts that the target of a transfer may add.
	transferTimeouts = 5
)

// election is the evidence of slowness that a replica has had since it last knew a leader.
type election struct {
	// term is the replica's term. undecided is set if it has seen that term begin, but no leader.
	term      uint64
	undecided bool
	// failures counts the terms that ended undecided, and the pre-votes in which a response to an
	// earlier one arrived. preVote is the newest pre-vote, and overtaken the last one that counted.
	failures           int
	preVote, overtaken uint64
	// invited is set if the replica's last campaign was a transfer.
	invited bool
}

// enter records the replica's term.
func (e *election) enter(term uint64) {
	if term <= e.term {
		return
	}
	if e.undecided {
		e.failures++
	}
	e.term = term
	e.undecided = true
}

// notePreVoteResponse records a response that a pre-candidate has received.
func (e *election) notePreVoteResponse(m *raft.Message) {
	if !m.Reject && m.Round < e.preVote && e.overtaken != e.preVote {
		e.overtaken = e.preVote
		e.failures++
	}
}

// noteLeader discards the evidence.
func (e *election) noteLeader() {
	*e = election{term: e.term, preVote: e.preVote, overtaken: e.overtaken}
}

// extend returns how long a replica without a leader may wait instead of the usual time.
func (e *election) extend(usual, timeout time.Duration, role raft.Role, logLatency time.Duration) time.Duration {
	limit := usual << min(e.failures, maxDoublings)
	if e.invited {
		limit += transferTimeouts * timeout
	}
	// A pre-vote writes nothing.
	if writes := writesPerElection * logLatency; e.undecided && role != raft.PreCandidate && writes > timeout {
		limit += min(writes, maxDiskTimeouts*timeout)
	}
	return limit
}

// peerDelays has the delays that each node was last told of by its peers. Elections also wait for
// the disks of the other voters.
type peerDelays map[int][]delayReport

type delayReport struct {
	from  env.NodeID
	kind  envelope.Kind
	delay time.Duration
}

// note records a payload that a node receives, if it reports a delay.
func (d peerDelays) note(node int, from env.NodeID, payload []byte) {
	kind := envelope.KindOf(payload)
	if kind != envelope.KindProbe && kind != envelope.KindSyncTime {
		return
	}
	if m, err := envelope.Decode(payload); err == nil {
		others := slices.DeleteFunc(d[node], func(r delayReport) bool { return r.from == from && r.kind == kind })
		d[node] = append(others, delayReport{from, kind, max(m.Probe.Delay, m.SyncTime)})
	}
}

func (d peerDelays) longest(node int) (longest time.Duration) {
	for _, r := range d[node] {
		longest = max(longest, r.delay)
	}
	return longest
}
