package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/raft"
)

func ranging(partitions ...uint64) *kvpb.Request {
	return &kvpb.Request{Kind: kvpb.RequestKind_RANGE, Partition: partitions[0], Range: &kvpb.RangeRead{Partitions: partitions}}
}

func nextPage(previous *kvpb.Response) *kvpb.Request {
	return &kvpb.Request{Kind: kvpb.RequestKind_RANGE_NEXT, Range: &kvpb.RangeRead{Cut: previous.Range.Cut, After: previous.Range.Last}}
}

func checking(read *kvpb.Response, from, to string, partitions ...uint64) *kvpb.Request {
	req := ranging(partitions...)
	req.Kind, req.Range.Indexes = kvpb.RequestKind_RANGE_CHECK, read.Range.Indexes
	req.Range.From, req.Range.To = []byte(from), []byte(to)
	return req
}

func contents(resp *kvpb.Response) map[string]string {
	all := map[string]string{}
	for _, p := range resp.Pairs {
		all[string(p.Key)] = string(p.Value)
	}
	return all
}

// Goal: a range read sees a transaction completely or not at all, and does not wait for its key
// locks (NODE-26, MACH-22). Method: a read begins before each job of the transaction. Read alone, a
// participant cannot resolve the transaction, and must say so.
func TestRangeReadsSeeATransactionAtomically(t *testing.T) {
	r, s, k := txnRig(t)
	r.in(1, putting(k[1], "old"))
	r.in(3, putting(k[3], "old"))
	before, after := map[string]string{k[1]: "old", k[3]: "old"}, map[string]string{k[1]: "new", k[2]: "new"}
	txn := r.call(txnOf(2, s[2], 1, op(kvpb.OpKind_PUT, k[1], "new"), op(kvpb.OpKind_PUT, k[2], "new"), op(kvpb.OpKind_ERASE, k[3], "")))
	var all, alone []*call
	acknowledged := -1
	for step := range 40 {
		if acknowledged < 0 && txn.code() == kvpb.Code_OK {
			acknowledged = step
		}
		all, alone = append(all, r.call(ranging(1, 2, 3))), append(alone, r.call(ranging(1)))
		r.turn()
		// The log is slower than the other lanes, so that reads complete in each state.
		for r.run(env.LaneApply) || r.run(env.LaneRange) {
		}
		r.run(env.LaneWAL)
	}
	r.settle()
	require.Positive(t, acknowledged)
	tentative := false
	for step, c := range all {
		require.Equal(t, kvpb.Code_OK, c.code())
		got := contents(c.responses[0])
		require.False(t, c.responses[0].Range.Tentative)
		require.Contains(t, []map[string]string{before, after}, got, "step %d", step)
		one := alone[step].responses[0]
		if got[k[1]] == "new" && contents(one)[k[1]] == "old" {
			require.True(t, one.Range.Tentative, "step %d", step)
			tentative = true
		}
		if step >= acknowledged {
			require.Equal(t, after, got, "step %d", step)
		}
	}
	require.Equal(t, before, contents(all[0].responses[0]))
	require.True(t, tentative, "a read fell between the decision and the participant's write")
}

// Goal: a read sees the commit index of the turn in which it began, even if the state machine is
// behind and more entries are committed before it catches up (REP-23).
func TestRangeReadIsPinnedToItsCommitIndex(t *testing.T) {
	r := formed(t, 2)
	key := r.keyOf(1)
	commit := func(value string) {
		r.call(putting(key, value))
		r.turn()
		require.True(t, r.run(env.LaneWAL))
	}
	commit("1")
	commit("2")
	read := r.call(ranging(1, 2))
	r.turn()
	commit("3")
	r.settle()
	require.Equal(t, map[string]string{key: "2"}, contents(read.responses[0]))
	require.Equal(t, "3", string(r.in(1, reading(key)).Results[0].Value))
}

// Goal: a deposed leader answers no range read, even from a view that it has already.
func TestRangeReadNeedsItsLeadershipConfirmed(t *testing.T) {
	r := newRig(t, 3).lead()
	first := r.call(ranging(0))
	r.settle()
	r.acceptAll()
	require.Equal(t, kvpb.Code_OK, first.code())
	second := r.call(ranging(0))
	r.settle()
	require.Empty(t, second.responses)
	r.depose()
	r.settle()
	require.Equal(t, kvpb.Code_NOT_LEADER, second.code())
}

// Goal: later pages show the state of the first one, and a node keeps a bounded number of cuts for
// a bounded time.
func TestPagesOfARangeShowOneState(t *testing.T) {
	r := shard(t, 3)
	r.cfg.Tuning.Requests.PagePairs, r.cfg.Tuning.Requests.KeptCuts = 2, 2
	r.cfg.Start = StartAsIs
	r.pass(5 * time.Second)
	r.n.Stop()
	require.NoError(t, r.start())
	r.pass(5 * time.Second)
	want := map[string]string{}
	write := func(value string) {
		for i := range 5 {
			r.in(0, putting(fmt.Sprint("k", i), value))
			want[fmt.Sprint("k", i)] = "old"
		}
	}
	write("old")
	page, abandoned := r.in(1, ranging(1, 2, 3)), r.in(1, ranging(1, 2, 3))
	require.Equal(t, kvpb.Code_OVERLOADED, r.in(1, ranging(1, 2, 3)).Code)
	write("new")
	got := contents(page)
	for page.More {
		page = r.in(0, nextPage(page))
		for key, value := range contents(page) {
			got[key] = value
		}
	}
	require.Equal(t, want, got)
	require.Equal(t, 1, r.n.front.Usage().KeptCuts)
	r.pass(11 * time.Second)
	require.Zero(t, r.n.front.Usage().KeptCuts)
	require.Equal(t, kvpb.Code_SNAPSHOT_GONE, r.in(0, nextPage(abandoned)).Code)
}

// Goal: a check fails after any write in its range, even one that was undone, and after no other.
func TestRangeCheckFindsEveryWriteInTheRange(t *testing.T) {
	r := formed(t, 3)
	read := r.in(1, ranging(1, 2, 3))
	check := func(from, to string) kvpb.Code { return r.in(1, checking(read, from, to, 1, 2, 3)).Code }
	require.Equal(t, kvpb.Code_OK, check("", ""))
	r.in(0, putting("m", "1"))
	r.in(0, writing(op(kvpb.OpKind_ERASE, "m", "")))
	require.Equal(t, kvpb.Code_OK, check("a", "m"))
	require.Equal(t, kvpb.Code_OK, check("m\x00", ""))
	require.Equal(t, kvpb.Code_CONDITION_FAILED, check("m", "n"))
}

func TestMalformedRangesAreRejected(t *testing.T) {
	r := formed(t, 3)
	for name, req := range map[string]*kvpb.Request{
		"no range":          {Kind: kvpb.RequestKind_RANGE, Partition: 1},
		"no partitions":     {Kind: kvpb.RequestKind_RANGE, Partition: 1, Range: &kvpb.RangeRead{}},
		"duplicate":         ranging(1, 2, 2),
		"descending":        ranging(2, 1),
		"unknown partition": ranging(1, 4),
		"metadata group":    ranging(1, uint64(raft.GroupID(1<<63))),
		"missing indexes":   checking(&kvpb.Response{Range: &kvpb.RangeResult{}}, "", "", 1, 2),
		"no last key":       nextPage(&kvpb.Response{Range: &kvpb.RangeResult{Cut: 1}}),
	} {
		require.Equal(t, kvpb.Code_INVALID, r.in(req.Partition, req).Code, name)
	}
}

// Goal: a node that stops responds to each range read once, whatever it is waiting for.
func TestStopEndsRangeReads(t *testing.T) {
	for jobs := range 4 {
		r := formed(t, 3)
		var calls []*call
		for range jobs + 1 {
			calls = append(calls, r.call(ranging(1, 2, 3)))
			r.turn()
			r.run(env.LaneApply)
		}
		calls = append(calls, r.call(ranging(1, 2, 3)))
		r.n.Stop()
		r.settle()
		for _, c := range calls {
			require.Len(t, c.responses, 1)
		}
		require.Zero(t, r.n.front.Usage().RangeReads)
	}
}
