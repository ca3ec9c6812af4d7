package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// txnRig is a cluster of one node with three partitions, a session in each, and a key of each.
func txnRig(t *testing.T) (r *rig, sessions [4]uint64, keys [4]string) {
	r = formed(t, 3)
	for p := uint64(1); p <= 3; p++ {
		sessions[p] = r.in(p, &kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION}).Session
		keys[p] = r.keyOf(p)
	}
	return r, sessions, keys
}

func txnOf(coordinator, session, seq uint64, ops ...*kvpb.Op) *kvpb.Request {
	return &kvpb.Request{Kind: kvpb.RequestKind_TXN, Partition: coordinator, Session: session, Seq: seq, Ops: ops}
}

// atRest requires that no partition has anything left of a transaction.
func (r *rig) atRest() {
	r.pass(3 * time.Second)
	for rep := range r.n.Replicas() {
		require.False(r.t, rep.Txns().Any(), "partition %d: %+v", rep.Group(), rep.Txns())
	}
	require.Zero(r.t, r.n.front.Usage().Transactions)
}

// Goal: a transaction writes in all its partitions or in none, and a repetition gets the first
// result. Method: one that succeeds, and ones with a condition that fails in the coordinator
// partition or in a participant.
func TestTransactionsOverPartitions(t *testing.T) {
	r, s, k := txnRig(t)
	req := txnOf(2, s[2], 1, op(kvpb.OpKind_PUT, k[1], "one"), op(kvpb.OpKind_GET, k[3], ""), op(kvpb.OpKind_PUT, k[2], "two"), op(kvpb.OpKind_INCREMENT, k[3], ""))
	req.Ops[3].Delta = 5
	first := r.in(2, req)
	require.Equal(t, kvpb.Code_OK, first.Code, first.Message)
	require.Len(t, first.Results, 4)
	require.False(t, first.Results[1].Found)
	require.Equal(t, "5", string(first.Results[3].Value))
	for p, want := range []string{1: "one", 2: "two", 3: "5"} {
		if p > 0 {
			now := r.in(uint64(p), reading(k[p])).Results[0]
			require.Equal(t, want, string(now.Value))
			require.Equal(t, first.Results[[]int{0, 0, 2, 3}[p]].Version, now.Version)
		}
	}
	again := r.in(2, txnOf(2, s[2], 1, req.Ops...))
	require.True(t, again.Duplicate)
	require.Equal(t, first.Results[0].Version, again.Results[0].Version)

	for i, failing := range []int{1, 2} {
		ops := []*kvpb.Op{op(kvpb.OpKind_PUT, k[1], "x"), op(kvpb.OpKind_PUT, k[2], "x"), op(kvpb.OpKind_PUT, k[3], "x")}
		ops[failing].Cond = kvpb.Condition_ABSENT
		seq := uint64(i) + 2
		resp := r.in(2, txnOf(2, s[2], seq, ops...))
		require.Equal(t, kvpb.Code_CONDITION_FAILED, resp.Code)
		require.True(t, resp.Results[failing].Found)
		require.Equal(t, []string{"", "", "two", "5"}[failing+1], string(resp.Results[failing].Value))
		require.Equal(t, kvpb.Code_CONDITION_FAILED, r.in(2, txnOf(2, s[2], seq, ops...)).Code, "the failure is the result of this number")
		require.Equal(t, "one", string(r.in(1, reading(k[1])).Results[0].Value))
	}
	r.atRest()
}

// Goal: transactions that conflict on the same keys all finish, one after the other. Method: many
// at once that increment in all partitions, coordinated by each partition, mixed with plain
// increments.
func TestConflictingTransactionsAllEnd(t *testing.T) {
	r, s, k := txnRig(t)
	var calls []*call
	increment := func(p uint64) *kvpb.Op {
		o := op(kvpb.OpKind_INCREMENT, k[p], "")
		o.Delta = 1
		return o
	}
	for seq := uint64(1); seq <= 5; seq++ {
		for coordinator := uint64(1); coordinator <= 3; coordinator++ {
			calls = append(calls, r.call(txnOf(coordinator, s[coordinator], seq, increment(1), increment(2), increment(3))))
			plain := writing(increment(coordinator))
			plain.Partition = coordinator
			calls = append(calls, r.call(plain))
		}
	}
	r.pass(5 * time.Second)
	for _, c := range calls {
		require.Equal(t, kvpb.Code_OK, c.code(), "%v", c.responses)
	}
	for p := uint64(1); p <= 3; p++ {
		require.Equal(t, "20", string(r.in(p, reading(k[p])).Results[0].Value))
	}
	r.atRest()
}

// Goal: bad transactions are rejected with a reason. Method: one for each rule.
func TestBadTransactionsAreRejected(t *testing.T) {
	r, s, k := txnRig(t)
	leased := op(kvpb.OpKind_KEEP_LEASE, k[1], "")
	leased.Lease = 1<<63 | 1
	for reason, req := range map[string]*kvpb.Request{
		"a session in that partition": txnOf(2, 0, 1, op(kvpb.OpKind_PUT, k[1], "v")),
		"no key":                      txnOf(2, s[2], 1, op(kvpb.OpKind_PUT, k[1], "v")),
		"must be in the transaction's coordinator partition": txnOf(2, s[2], 1, op(kvpb.OpKind_PUT, k[2], "v"), leased),
		"there is no partition":                              txnOf(4, s[2], 1, op(kvpb.OpKind_PUT, k[2], "v")),
	} {
		resp := r.in(req.Partition, req)
		require.Equal(t, kvpb.Code_INVALID, resp.Code)
		require.Contains(t, resp.Message, reason)
	}
	gone := r.in(2, txnOf(2, 1<<63|5, 1, op(kvpb.OpKind_PUT, k[1], "v"), op(kvpb.OpKind_PUT, k[2], "v")))
	require.Equal(t, kvpb.Code_SESSION_UNKNOWN, gone.Code)
	local := r.in(2, txnOf(2, s[2], 1, op(kvpb.OpKind_PUT, k[2], "v")))
	require.Equal(t, kvpb.Code_OK, local.Code, "in one partition it is an ordinary write")
	require.Zero(t, *r.n.Replica(1).Txns())
	r.atRest()
}
