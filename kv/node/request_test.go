package node

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// Goal: an invalid request is rejected with the reason, and nothing is proposed. Method: one
// request for each rule.
func TestBadRequestsAreRejected(t *testing.T) {
	r := newRig(t, 1)
	r.cfg.Limits.MaxKey, r.cfg.Limits.MaxValue, r.cfg.Limits.MaxOps = 4, 8, 2
	require.NoError(t, r.start())
	r.lead()
	put, get := op(kvpb.OpKind_PUT, "k", "v"), op(kvpb.OpKind_GET, "k", "")
	with := func(o *kvpb.Op, change func(*kvpb.Op)) *kvpb.Request {
		changed := &kvpb.Op{Kind: o.Kind, Key: o.Key, Value: o.Value}
		change(changed)
		return writing(changed)
	}
	write, read := kvpb.RequestKind_WRITE, kvpb.RequestKind_READ
	long := strings.Repeat("x", 9)
	before := r.status().Last
	for _, c := range []struct {
		message string
		req     *kvpb.Request
	}{
		{"request kind 0 is not known", &kvpb.Request{}},
		{"request kind 99 is not known", &kvpb.Request{Kind: 99, Ops: []*kvpb.Op{put}}},
		{"requires a session", &kvpb.Request{Kind: kvpb.RequestKind_CLOSE_SESSION}},
		{"requires a session", &kvpb.Request{Kind: kvpb.RequestKind_KEEP_ALIVE}},
		{"1 to 64 operations, got 0", writing()},
		{"16 operations other than gets, got 17", writing(slices.Repeat([]*kvpb.Op{put}, 17)...)},
		{"1 to 2 operations, got 0", &kvpb.Request{Kind: read}},
		{"needs a sequence number", &kvpb.Request{Kind: write, Session: 3, Ops: []*kvpb.Op{put}}},
		{"needs a session", &kvpb.Request{Kind: write, Seq: 3, Ops: []*kvpb.Op{put}}},
		{"an operation is empty", writing(put, nil)},
		{"the key is empty", with(put, func(o *kvpb.Op) { o.Key = nil })},
		{"the key has 9 bytes, the limit is 4", with(put, func(o *kvpb.Op) { o.Key = []byte(long) })},
		{"the value has 9 bytes, the limit is 8", with(put, func(o *kvpb.Op) { o.Value = []byte(long) })},
		{"the expected value has 9 bytes, the limit is 8", with(put, func(o *kvpb.Op) { o.CondValue = []byte(long) })},
		{"can only contain GET", &kvpb.Request{Kind: read, Ops: []*kvpb.Op{put}}},
		{"cannot have conditions", &kvpb.Request{Kind: read, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: []byte("k"), Cond: kvpb.Condition_ABSENT}}}},
		{"unknown operation kind 0", with(put, func(o *kvpb.Op) { o.Kind = 0 })},
		{"unknown operation kind 99", with(put, func(o *kvpb.Op) { o.Kind = 99 })},
		{"unknown condition 4", with(put, func(o *kvpb.Op) { o.Cond = 4 })},
		{"unknown condition -1", with(put, func(o *kvpb.Op) { o.Cond = -1 })},
		{"version must be at least 1", with(put, func(o *kvpb.Op) { o.Cond = kvpb.Condition_VERSION_IS })},
	} {
		c.req.Id = 77
		got := r.call(c.req)
		r.settle()
		require.Equal(t, kvpb.Code_INVALID, got.code(), c.message)
		require.Contains(t, got.responses[0].Message, c.message)
		require.Equal(t, uint64(77), got.responses[0].Id)
	}
	require.Equal(t, before, r.status().Last, "something was proposed")
	elsewhere := putting("k", "v")
	elsewhere.Partition = 2
	require.Equal(t, kvpb.Code_WRONG_PARTITION, r.call(elsewhere).code())
	for _, good := range []*kvpb.Request{writing(put, get), {Kind: read, Ops: []*kvpb.Op{get}, Partition: 1}, {Kind: kvpb.RequestKind_OPEN_SESSION}} {
		r.expect(kvpb.Code_OK, good)
	}
}

// Goal: a command that is too large for a log entry is rejected, without effect on others.
func TestRequestBeyondAnEntryIsRejected(t *testing.T) {
	r := newRig(t, 1).lead()
	value := strings.Repeat("x", 1<<20)
	huge := writing()
	for range 65 {
		huge.Ops = append(huge.Ops, op(kvpb.OpKind_PUT, "k", value))
	}
	small, rejected := r.call(putting("k", "v")), r.call(huge)
	r.settle()
	require.Equal(t, kvpb.Code_INVALID, rejected.code())
	require.Contains(t, rejected.responses[0].Message, "split it")
	require.Equal(t, kvpb.Code_OK, small.code())
}

// Goal: each outcome has the right code. Method: provoke each status.
func TestResponseCodes(t *testing.T) {
	r := newRig(t, 1)
	r.cfg.Limits.SessionWindow = 2
	require.NoError(t, r.start())
	r.lead()
	opened := r.do(&kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION})
	require.Equal(t, kvpb.Code_OK, opened.Code)
	require.Equal(t, opened.Index, opened.Session)
	inSession := func(session, seq, acked uint64) *kvpb.Request {
		req := putting("k", "v")
		req.Session, req.Seq, req.Acked = session, seq, acked
		return req
	}
	first := r.do(inSession(opened.Session, 1, 0))
	require.Equal(t, kvpb.Code_OK, first.Code)
	require.Equal(t, first.Index, first.Results[0].Version)
	require.Equal(t, []uint64{5, 1, 1}, []uint64{first.Id, first.Node, first.Partition})
	again := r.do(inSession(opened.Session, 1, 0))
	require.Equal(t, []uint64{first.Index, first.Results[0].Version}, []uint64{again.Index, again.Results[0].Version})
	require.True(t, again.Duplicate && !first.Duplicate)
	require.Equal(t, kvpb.Code_WINDOW_FULL, r.do(inSession(opened.Session, 4, 0)).Code)
	require.Equal(t, kvpb.Code_OK, r.do(inSession(opened.Session, 2, 1)).Code)
	require.Equal(t, kvpb.Code_SEQUENCE_TOO_OLD, r.do(inSession(opened.Session, 1, 1)).Code)
	require.Equal(t, kvpb.Code_SESSION_UNKNOWN, r.do(inSession(99, 1, 0)).Code)
	conditional := putting("k", "w")
	conditional.Ops[0].Cond = kvpb.Condition_ABSENT
	failed := r.do(conditional)
	require.Equal(t, kvpb.Code_CONDITION_FAILED, failed.Code)
	require.Equal(t, "v", string(failed.Results[0].Value))
	got := r.do(reading("k"))
	require.Equal(t, kvpb.Code_OK, got.Code)
	require.True(t, got.Results[0].Found)
	require.Equal(t, "v", string(got.Results[0].Value))
	require.Equal(t, r.status().Applied, got.Index)
}

// Goal: a follower returns the leader, if it knows one.
func TestFollowerNamesTheLeader(t *testing.T) {
	r := newRig(t, 3)
	r.settle()
	lost := r.call(putting("k", "v"))
	require.Equal(t, kvpb.Code_NOT_LEADER, lost.code())
	require.Zero(t, lost.responses[0].LeaderNode)
	r.depose()
	r.settle()
	for _, req := range []*kvpb.Request{putting("k", "v"), reading("k")} {
		c := r.call(req)
		require.Equal(t, kvpb.Code_NOT_LEADER, c.code())
		require.Equal(t, uint64(3), c.responses[0].LeaderNode)
		require.Equal(t, "client3", c.responses[0].LeaderAddress)
	}
}

// Goal: a stale read returns its lag in milliseconds, also if that is unknown.
func TestStaleReadReportsItsLag(t *testing.T) {
	r := newRig(t, 3)
	r.settle()
	r.depose()
	lag := func() time.Duration {
		stale := reading("k")
		stale.Stale = true
		return time.Duration(r.expect(kvpb.Code_OK, stale).LagMs) * time.Millisecond
	}
	require.Equal(t, replica.LagUnknown.Truncate(time.Millisecond), lag())
	term := r.n.Replica(0).Raft().Term()
	r.hear(3, raft.Message{
		Type: raft.MsgAppend, Group: TheGroup, From: 3, To: 1, Term: term, LogIndex: 1, LogTerm: 1,
		Entries: []raft.Entry{{Index: 2, Term: term, Kind: raft.EntryNoOp}}, Commit: 2,
	})
	r.now = r.now.Add(30 * time.Millisecond)
	require.Equal(t, 30*time.Millisecond, lag())
}
