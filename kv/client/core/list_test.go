package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// rangePage is the response of a node that has read all partitions of a request at index 7.
func rangePage(to Send, keys ...string) *kvpb.Response {
	resp := &kvpb.Response{Code: kvpb.Code_OK, Range: &kvpb.RangeResult{Count: uint64(len(keys))}}
	for range to.Request.Range.Partitions {
		resp.Range.Indexes = append(resp.Range.Indexes, 7)
	}
	for _, key := range keys {
		resp.Pairs = append(resp.Pairs, &kvpb.Pair{Key: []byte(key), Version: 1})
	}
	return resp
}

func continued(resp *kvpb.Response) *kvpb.Response {
	resp.More, resp.Range.Cut, resp.Range.Last = true, 9, resp.Pairs[len(resp.Pairs)-1].Key
	return resp
}

// expectRange returns the next request, which must have this kind and these partitions.
func (s *script) expectRange(kind kvpb.RequestKind, partitions ...uint64) Send {
	s.t.Helper()
	sent := s.next()
	require.Equal(s.t, kind, sent.Request.Kind)
	require.Equal(s.t, partitions, sent.Request.Range.Partitions)
	return sent
}

func (s *script) checked(to Send, code kvpb.Code) {
	s.answer(to, &kvpb.Response{Code: code, Range: &kvpb.RangeResult{}})
}

func (s *script) listed(more bool, keys ...string) {
	s.t.Helper()
	done := s.completion()
	require.Equal(s.t, OK, done.Outcome, "%v", done.Err)
	var got []string
	for _, p := range done.Result.Pairs {
		got = append(got, string(p.Key))
	}
	require.Equal(s.t, keys, got)
	require.Equal(s.t, more, done.Result.More)
	s.idle()
}

// CORE-28: one leader of all partitions needs one request, unless its result is tentative.
func TestListOfOneLeaderTakesOneRequest(t *testing.T) {
	s := shardScript(t, 1, 3, nil)
	s.submit(Op{Kind: List, List: &ListSpec{}})
	read := s.expectRange(kvpb.RequestKind_RANGE, 1, 2, 3)
	s.answer(read, rangePage(read, "a", "b"))
	s.listed(false, "a", "b")

	s.submit(Op{Kind: List, List: &ListSpec{Relaxed: true}})
	read = s.next()
	tentative := rangePage(read, "a")
	tentative.Range.Tentative = true
	s.answer(read, tentative)
	s.checked(s.expectRange(kvpb.RequestKind_RANGE_CHECK, 1, 2, 3), kvpb.Code_OK)
	s.listed(false, "a")
}

// CORE-28: the pages of several leaders are validated up to the limit, and after two conflicts the
// List reserves its range until the check.
func TestListOfSeveralLeadersIsValidatedAndThenReserved(t *testing.T) {
	s := shardScript(t, 2, 4, nil)
	s.submit(Op{Kind: List, List: &ListSpec{Limit: 2}})
	for round, code := range []kvpb.Code{kvpb.Code_CONDITION_FAILED, kvpb.Code_CONDITION_FAILED, kvpb.Code_OK} {
		one, two := s.expectRange(kvpb.RequestKind_RANGE, 1, 3), s.expectRange(kvpb.RequestKind_RANGE, 2, 4)
		reservation := one.Request.Reservation
		require.Equal(t, round == optimisticRounds, reservation != 0)
		s.answer(one, rangePage(one, "a", "d"))
		s.idle()
		s.answer(two, rangePage(two, "b", "c"))
		one, two = s.expectRange(kvpb.RequestKind_RANGE_CHECK, 1, 3), s.expectRange(kvpb.RequestKind_RANGE_CHECK, 2, 4)
		require.Equal(t, "c\x00", string(one.Request.Range.To))
		require.Equal(t, []uint64{7, 7}, two.Request.Range.Indexes)
		require.Equal(t, reservation, two.Request.Reservation)
		require.Equal(t, reservation != 0, two.Request.ReservationRelease)
		s.checked(one, code)
		s.checked(two, kvpb.Code_OK)
	}
	s.listed(true, "a", "b")
}

// CORE-40: on slow links, a List reserves its range for more than a second, and tells a transaction
// that it has had to.
func TestListReservesForTwoRoundsOnSlowLinks(t *testing.T) {
	const roundTrip = 400 * time.Millisecond
	s := shardScript(t, 2, 2, nil)
	s.submit(Op{Kind: List, List: &ListSpec{}})
	var hold uint32
	for _, code := range []kvpb.Code{kvpb.Code_CONDITION_FAILED, kvpb.Code_CONDITION_FAILED, kvpb.Code_OK} {
		one, two := s.next(), s.next()
		hold = one.Request.ReservationHoldMs
		s.now = s.now.Add(roundTrip)
		s.answer(one, rangePage(one))
		s.answer(two, rangePage(two))
		one, two = s.next(), s.next()
		s.now = s.now.Add(roundTrip)
		s.checked(one, code)
		s.checked(two, code)
	}
	require.EqualValues(t, (4 * roundTrip).Milliseconds(), hold)
	require.True(t, s.completion().Result.contended)
}

func TestListFollowsPartitionsThatAreLedElsewhere(t *testing.T) {
	s := shardScript(t, 2, 3, nil)
	s.submit(Op{Kind: List, List: &ListSpec{Relaxed: true}})
	one, two := s.expectRange(kvpb.RequestKind_RANGE, 1, 3), s.expectRange(kvpb.RequestKind_RANGE, 2)
	s.answer(two, rangePage(two, "b"))
	moved := rangePage(one, "c")
	moved.Range.Indexes, moved.Range.Elsewhere = []uint64{7}, []*kvpb.RoutingPartition{{Partition: 3, Leader: 2}}
	s.answer(one, moved)
	three := s.expectRange(kvpb.RequestKind_RANGE, 3)
	require.Equal(t, 1, three.Endpoint)
	s.answer(three, rangePage(three, "a"))
	s.listed(false, "a", "b", "c")
}

// Pages of different states are never combined.
func TestListStartsOverIfItsCutIsGone(t *testing.T) {
	s := shardScript(t, 1, 2, nil)
	s.submit(Op{Kind: List, List: &ListSpec{}})
	read := s.next()
	s.answer(read, continued(rangePage(read, "a")))
	s.code(s.expectRange(kvpb.RequestKind_RANGE_NEXT), kvpb.Code_SNAPSHOT_GONE)
	read = s.expectRange(kvpb.RequestKind_RANGE, 1, 2)
	s.answer(read, continued(rangePage(read, "b")))
	next := s.next()
	require.Equal(t, "b", string(next.Request.Range.After))
	s.answer(next, rangePage(next, "c"))
	s.listed(false, "b", "c")
}

func TestListRejectsMalformedPages(t *testing.T) {
	for name, spoil := range map[string]func(*kvpb.Response){
		"no range":        func(r *kvpb.Response) { r.Range = nil },
		"out of order":    func(r *kvpb.Response) { r.Pairs[1].Key = r.Pairs[0].Key },
		"outside":         func(r *kvpb.Response) { r.Pairs[1].Key = []byte("z") },
		"missing index":   func(r *kvpb.Response) { r.Range.Indexes = nil },
		"no continuation": func(r *kvpb.Response) { r.More = true },
		"own partition":   func(r *kvpb.Response) { r.Range.Elsewhere = []*kvpb.RoutingPartition{{Partition: 1}} },
	} {
		t.Run(name, func(t *testing.T) {
			s := shardScript(t, 1, 2, nil)
			s.submit(Op{Kind: List, List: &ListSpec{Prefix: []byte("k")}})
			read := s.next()
			resp := rangePage(read, "k1", "k2")
			spoil(resp)
			s.answer(read, resp)
			s.ended(Failed, ReasonBadAnswer)
		})
	}
}

// With room for one request, a List has both a part in flight and a part that waits.
func TestCanceledListEndsOnce(t *testing.T) {
	s := shardScript(t, 2, 2, func(cfg *Config) { cfg.MaxOutstanding = 1 })
	id := s.submit(Op{Kind: List, List: &ListSpec{}})
	read := s.next()
	s.cancel(id)
	s.ended(Failed, ReasonCanceled)
	s.answer(read, rangePage(read, "a"))
	s.idle()
}
