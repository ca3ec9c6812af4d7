package raft_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/raft"
)

// requireTimeout checks that the next election timeout was drawn from a multiple of the configured
// one.
func (l *lone) requireTimeout(factor time.Duration) {
	wait := l.r.Deadline() - l.now
	require.GreaterOrEqual(l.t, wait, factor*election*6/5)
	require.Less(l.t, wait, factor*election*8/5)
}

// RAFT-22.
func TestElectionsBackOffUntilThereIsALeader(t *testing.T) {
	l := newLone(t, 3, 0, nil)
	for _, factor := range []time.Duration{1, 2, 4, 8, 16, 16} {
		l.timeout()
		l.requireTimeout(factor)
	}
	l.r.SetWriteLatency(5 * election)
	l.receive(raft.Message{Type: raft.MsgHeartbeat, From: 2, Term: l.r.Term(), Round: 1})
	l.requireTimeout(1)
}

// RAFT-22: silence is no evidence of slowness, and many late responses at once count as one.
func TestPreVotesBackOffOnlyForLateResponses(t *testing.T) {
	l := newLone(t, 3, 0, nil, func(c *raft.Config) { c.PreVote = true })
	for range 10 {
		l.timeout()
		l.requireTimeout(1)
	}
	for attempt := range uint64(9) {
		l.receive(raft.Message{Type: raft.MsgPreVoteResp, From: 2, Term: 1, Round: attempt + 1})
	}
	l.timeout()
	l.requireTimeout(2)
}

// A lost append is sent again although no response ever echoes the newest heartbeat.
func TestFollowerBehindASlowLinkIsProbed(t *testing.T) {
	l := newLone(t, 2, 0, nil)
	l.timeout()
	only(t, raft.MsgAppend, l.receive(raft.Message{Type: raft.MsgVoteResp, From: 2, Term: 1}))
	first := only(t, raft.MsgHeartbeat, l.timeout())
	l.wait(3 * heartbeat)
	only(t, raft.MsgAppend, l.receive(raft.Message{Type: raft.MsgHeartbeatResp, From: 2, Term: 1, Round: first.Round}))
}
