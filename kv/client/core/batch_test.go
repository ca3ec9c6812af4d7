package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// across is a batch with an item of each kind in partition 1, 2 and so on.
func across(partitions int, kinds ...Kind) Op {
	op := Op{Kind: Batch}
	for i, kind := range kinds {
		op.Items = append(op.Items, Item{Kind: kind, Key: keyIn(partitions, i+1, 0), ExpectVersion: 1})
	}
	return op
}

// CORE-25: the coordinator partition is the one with the most writes. Ties go to the lowest
// partition, and a key with a lease takes precedence.
func TestCoordinatorPartitionHasMostWrites(t *testing.T) {
	leased := across(3, Put, Put, Put)
	leased.Items[1].TTL = time.Second
	twice := across(3, Put, RequireVersion, Put)
	twice.Items = append(twice.Items, Item{Kind: Delete, Key: keyIn(3, 3, 1)})
	for _, c := range []struct {
		name        string
		op          Op
		coordinator uint64
	}{
		{"removing a TTL is a write", across(3, Get, Expire, RequireAbsent), 2},
		{"all equal", across(3, Put, Delete, Increment), 1},
		{"conditions are no writes", across(3, RequireVersion, Get, PutIfAbsent), 3},
		{"conditions only", across(3, RequireVersion, RequireAbsent, RequireValue), 1},
		{"two writes", twice, 3},
		{"lease", leased, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := shardScript(t, 3, 3, nil)
			s.submit(c.op)
			s.open(100)
			sent := s.next()
			require.Equal(t, kvpb.RequestKind_TXN, sent.Request.Kind)
			require.Equal(t, []uint64{c.coordinator, 100, 1}, []uint64{sent.Request.Partition, sent.Request.Session, sent.Request.Seq})
			require.Len(t, sent.Request.Ops, len(c.op.Items))
			s.idle()
		})
	}
}

// Like other writes, a transaction is retried with the same sequence number. Its result includes
// the result of each item.
func TestTransactionIsRetriedWithItsSequenceNumber(t *testing.T) {
	s := shardScript(t, 3, 3, nil)
	s.submit(across(3, Put, RequireVersion, Put))
	s.open(100)
	sent := s.next()
	for _, code := range []kvpb.Code{kvpb.Code_UNAVAILABLE, kvpb.Code_OVERLOADED, kvpb.Code_WINDOW_FULL, kvpb.Code_OUTCOME_UNKNOWN} {
		s.code(sent, code)
		again, _ := s.until(time.Second)
		require.Equal(t, []uint64{100, 1}, []uint64{again.Request.Session, again.Request.Seq})
		sent = again
	}
	s.answer(sent, &kvpb.Response{Code: kvpb.Code_CONDITION_FAILED, Partition: 1, Index: 7, Results: []*kvpb.OpResult{{}, {Found: true, Version: 9}, {}}})
	d := s.completion()
	require.Equal(t, OK, d.Outcome)
	require.True(t, d.Result.ConditionFailed)
	require.Equal(t, []uint64{1, 7}, []uint64{d.Result.Partition, d.Result.Index})
	require.Equal(t, uint64(9), d.Result.Items[1].Version)
}

// CORE-3: a transaction that may have been applied is not sent again in another session.
func TestDoubtfulTransactionEndsWithItsSession(t *testing.T) {
	s := shardScript(t, 3, 3, nil)
	s.submit(across(3, Put, Put))
	s.open(100)
	s.code(s.next(), kvpb.Code_OUTCOME_UNKNOWN)
	again, _ := s.until(time.Second)
	s.code(again, kvpb.Code_SESSION_UNKNOWN)
	s.ended(Unknown, ReasonSessionLost)
}

// CORE-25: an aborted transaction gets a new sequence number, even if the response is for an
// earlier attempt. None of its attempts can take effect any more, so it is Failed when it gives up.
func TestAbortedTransactionIsRetried(t *testing.T) {
	for _, late := range []bool{false, true} {
		s := shardScript(t, 3, 3, nil)
		op := across(3, Put, Put)
		op.Deadline = s.now.Add(3 * time.Second)
		s.submit(op)
		s.open(100)
		first := s.next()
		second, _ := s.until(2 * time.Second)
		require.Equal(t, first.Request.Seq, second.Request.Seq)
		aborted := second
		if late {
			aborted = first
		}
		s.code(aborted, kvpb.Code_ABORTED)
		again, _ := s.until(time.Second)
		require.Equal(t, []uint64{100, 2, 1}, []uint64{again.Request.Session, again.Request.Seq, again.Request.Acked})
		s.code(again, kvpb.Code_UNAVAILABLE)
		s.cancel(s.c.ops.slots[0].id)
		s.ended(Failed, ReasonCanceled)
	}
}

// reading is a batch of Gets of two partitions, with helpers that respond to its rounds.
type reading struct {
	*script
	round int
}

func newReading(t *testing.T) *reading {
	r := &reading{script: shardScript(t, 3, 3, nil)}
	r.submit(across(3, Get, Get))
	return r
}

// answers responds to both reads of a round. The first key has this version, or 0 if it is absent.
// No key of its partition was deleted after the index lastDelete.
func (r *reading) answers(version, index, lastDelete uint64) {
	r.t.Helper()
	r.round++
	require.Len(r.t, r.sent, 2, "both reads of round %d", r.round)
	one, two := r.next(), r.next()
	require.Equal(r.t, []kvpb.RequestKind{kvpb.RequestKind_READ, kvpb.RequestKind_READ}, []kvpb.RequestKind{one.Request.Kind, two.Request.Kind})
	r.answer(two, &kvpb.Response{Code: kvpb.Code_OK, Index: 50, Results: []*kvpb.OpResult{{Found: true, Version: 5, Value: []byte("v")}}})
	require.Empty(r.t, r.sent, "a round begins when the one before has ended")
	r.answer(one, &kvpb.Response{Code: kvpb.Code_OK, Index: index, Erased: lastDelete, Results: []*kvpb.OpResult{{Found: version > 0, Version: version}}})
}

// CORE-26: a batch of Gets that spans partitions ends when two rounds agree. For an absent key, its
// partition must also have had no delete in between.
func TestBatchOfGetsEndsWhenNothingChanged(t *testing.T) {
	type round struct{ version, index, lastDelete uint64 }
	for _, c := range []struct {
		name   string
		rounds []round
	}{
		{"unchanged", []round{{7, 40, 45}, {7, 60, 55}}},
		{"changed once", []round{{7, 40, 1}, {8, 60, 1}, {8, 60, 1}}},
		{"absent", []round{{0, 40, 1}, {0, 60, 40}}},
		{"absent, with an erasure", []round{{0, 40, 1}, {0, 60, 41}, {0, 60, 41}}},
		{"absent, erasures unknown", []round{{0, 40, 0}, {0, 40, 0}, {0, 40, 1}}},
		{"lastDelete", []round{{7, 40, 1}, {0, 60, 50}, {0, 60, 50}}},
		{"written", []round{{0, 40, 1}, {41, 41, 1}, {41, 41, 1}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newReading(t)
			for i, round := range c.rounds {
				require.Empty(t, r.done, "round %d", i)
				r.answers(round.version, round.index, round.lastDelete)
			}
			d := r.completion()
			require.Equal(t, OK, d.Outcome)
			last := c.rounds[len(c.rounds)-1].version
			require.Equal(t, []ItemResult{{Found: last > 0, Version: last}, {Found: true, Version: 5, Value: []byte("v")}}, d.Result.Items)
			r.idle()
		})
	}
}

// CORE-26: keys that keep changing are read by a transaction. That is still a read: it may restart
// in another session, and it is Failed if it gets no response.
func TestBusyKeysAreReadByATransaction(t *testing.T) {
	for _, answered := range []bool{true, false} {
		r := newReading(t)
		for i := range uint64(maxRounds) {
			r.answers(i+1, 40+i, 1)
		}
		r.open(100)
		sent := r.next()
		require.Equal(t, kvpb.RequestKind_TXN, sent.Request.Kind)
		require.Equal(t, []uint64{1, 100, 1}, []uint64{sent.Request.Partition, sent.Request.Session, sent.Request.Seq})
		require.Equal(t, kvpb.OpKind_GET, sent.Request.Ops[1].Kind)
		again, _ := r.until(2 * time.Second)
		r.code(again, kvpb.Code_SESSION_UNKNOWN)
		r.open(200)
		sent = r.next()
		require.Equal(t, []uint64{200, 1}, []uint64{sent.Request.Session, sent.Request.Seq})
		if !answered {
			r.cancel(r.c.ops.slots[0].id)
			r.ended(Failed, ReasonCanceled)
			continue
		}
		r.answer(sent, &kvpb.Response{Code: kvpb.Code_OK, Results: []*kvpb.OpResult{{Found: true, Version: 9}, {}}})
		d := r.completion()
		require.Equal(t, OK, d.Outcome)
		require.Equal(t, uint64(9), d.Result.Items[0].Version)
	}
}

// A batch of Gets returns no partial results if one of its parts fails.
func TestBatchOfGetsFailsAsAWhole(t *testing.T) {
	r := newReading(t)
	r.answer(r.next(), found())
	r.answer(r.next(), &kvpb.Response{Code: kvpb.Code_INVALID, Message: "no"})
	d := r.completion()
	require.Equal(t, Failed, d.Outcome)
	require.Equal(t, "batch: failed, not applied: invalid request: no", d.Err.Error())
	require.Empty(t, d.Result.Items)
}

// An invalid transaction is rejected before anything is sent. A node that does not support
// transactions is not mistaken for a node of another cluster.
func TestInvalidAndUnsupportedTransactions(t *testing.T) {
	s := shardScript(t, 3, 3, nil)
	op := across(3, Get, Put)
	op.NoSession = true
	s.submit(op)
	require.Equal(t, "items 0 and 1 are in different partitions (1 and 2): such a batch needs a session", s.done[0].Err.Message)
	s.ended(Failed, ReasonInvalid)
	op = across(3, Get, Get)
	op.Stale = true
	s.submit(op)
	require.Contains(t, s.done[0].Err.Message, "use a multi-get")
	s.ended(Failed, ReasonInvalid)
	s.idle()

	s.c.routes.cluster = 0 // as with nodes that predate cluster IDs
	s.submit(across(3, Put, Put))
	s.open(100)
	s.answer(s.next(), &kvpb.Response{Code: kvpb.Code_INVALID, Message: "key k is in partition 2, not in partition 1: the keys of a request must be of one partition"})
	require.Contains(t, s.done[0].Err.Message, "holdfast cluster upgrade")
	s.ended(Failed, ReasonInvalid)
}
