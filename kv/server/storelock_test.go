package server

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

func (s storeClient) grant(ttlMs uint64) string {
	return must(s.GrantLease(s.t.Context(), &storepb.GrantLeaseRequest{TtlMs: ttlMs})).Lease
}

func (s storeClient) keepAlive(lease string) error {
	return errOf(s.KeepAlive(s.t.Context(), &storepb.KeepAliveRequest{Lease: lease}))
}

func (s storeClient) revoke(lease string) (*storepb.RevokeLeaseResponse, error) {
	return s.RevokeLease(s.t.Context(), &storepb.RevokeLeaseRequest{Lease: lease})
}

func (s storeClient) lock(ctx context.Context, name, lease string, waitMs uint64) (*storepb.LockResponse, error) {
	return s.Lock(ctx, &storepb.LockRequest{Name: name, Lease: lease, WaitMs: waitMs, Value: []byte("plain")})
}

func (s storeClient) unlock(name, lease string, token uint64) (*storepb.UnlockResponse, error) {
	return s.Unlock(s.t.Context(), &storepb.UnlockRequest{Name: name, Lease: lease, FencingToken: token})
}

// lockLater waits for a lock in the background. The function that it returns waits for the result.
func (s storeClient) lockLater(ctx context.Context, name, lease string) func() (*storepb.LockResponse, error) {
	var resp *storepb.LockResponse
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		resp, err = s.lock(ctx, name, lease, hourMs)
	}()
	return func() (*storepb.LockResponse, error) {
		<-done
		return resp, err
	}
}

// claimVersion returns the version of the record with which a lease has claimed its only lock.
func claimVersion(t *testing.T, cl *client.Client, lease string) uint64 {
	return must(cl.List(t.Context(), client.ListSpec{Prefix: []byte(core.LeaseRecordPrefix + lease + "/")})).Pairs[0].Version
}

// PLAIN-3: a lease covers keys in all partitions, whichever nodes the calls use.
func checkStoreLease(t *testing.T, a, b storeClient) {
	ctx, lease := t.Context(), a.grant(hourMs)
	var puts sync.WaitGroup
	errs := make([]error, 24)
	for i := range errs {
		puts.Go(func() { errs[i] = []storeClient{a, b}[i%2].put(fmt.Sprint("l/", i), "v", lease) })
	}
	puts.Wait()
	require.Equal(t, make([]error, len(errs)), errs)
	// A renewal must make up for this much time in every partition.
	const aged = 200
	for i := range errs {
		eventually(t, func() bool { return a.ttl(fmt.Sprint("l/", i)) < hourMs-aged })
	}
	sent := time.Now()
	require.NoError(t, b.keepAlive(lease))
	for i := range errs {
		ttl := a.ttl(fmt.Sprint("l/", i))
		require.Greater(t, int64(ttl), hourMs-time.Since(sent).Milliseconds()-aged)
	}
	state := must(b.GetLease(ctx, &storepb.GetLeaseRequest{Lease: lease}))
	require.EqualValues(t, hourMs, state.TtlMs)
	require.InDelta(t, hourMs, state.RemainingMs, hourMs/2)

	require.True(t, must(b.revoke(lease)).Found)
	require.Zero(t, a.count("l/"))
	require.False(t, must(a.revoke(lease)).Found)
	require.False(t, must(a.GetLease(ctx, &storepb.GetLeaseRequest{Lease: lease})).Found)
	for _, err := range []error{a.keepAlive(lease), a.put("l/0", "", lease), errOf(a.lock(ctx, "job", lease, 0))} {
		requireRejected(t, err, codes.NotFound, "expired or was revoked")
	}
	require.Zero(t, a.count("_holdfast/"))
}

// A lease that is not renewed takes its keys and locks with it, and so does one that has lost a
// part.
func TestStoreLeasesEnd(t *testing.T) { inVirtualTime(t, testStoreLeasesEnd) }

func testStoreLeasesEnd(t *testing.T) {
	c, via := storeCluster(t, 1, nil)
	s, ctx := via[1], t.Context()
	eventually(t, func() bool { // on a busy machine the lease may expire too soon
		lease := s.grant(1000)
		resp, _ := s.lock(ctx, "job", lease, 0)
		return resp.GetAcquired() && s.put("short", "", lease) == nil
	})
	lease := s.grant(hourMs)
	require.True(t, must(s.lock(ctx, "job", lease, hourMs)).Acquired)
	eventually(t, func() bool { return !s.get("short").Found })

	cl, key := c.patientClient(), []byte("k")
	for must(cl.Layout(ctx)).SamePartition(key, []byte("_holdfast/lease/"+lease)) {
		key = append(key, 'k')
	}
	require.NoError(t, s.put(string(key), "", lease))
	must(cl.Do(ctx, client.Op{Kind: client.KindEndLease, Key: key, Lease: must(strconv.ParseUint(lease, 16, 64))}))
	requireRejected(t, s.keepAlive(lease), codes.NotFound, "expired or was revoked")
	require.Zero(t, s.count(""))
}

// Locks of the service and of the Go client share one queue, one sequence of tokens, and the value
// of the holder.
func TestStoreLocksShareTheQueueWithTheGoClient(t *testing.T) {
	inVirtualTime(t, testStoreLocksShareTheQueueWithTheGoClient)
}

func testStoreLocksShareTheQueueWithTheGoClient(t *testing.T) {
	c, via := storeCluster(t, 1, nil)
	s, ctx, cl := via[1], t.Context(), c.patientClient()
	first := must(cl.Lock(ctx, "job", client.LockOptions{TTL: time.Hour, Value: []byte("go")}))
	holder := must(s.GetLock(ctx, &storepb.GetLockRequest{Name: "job"}))
	require.Equal(t, []any{true, first.Token(), "go"}, []any{holder.Held, holder.FencingToken, string(holder.Value)})

	lease := s.grant(hourMs)
	require.False(t, must(s.lock(ctx, "job", lease, 0)).Acquired)
	waiting := s.lockLater(ctx, "job", lease)
	require.True(t, core.IsLockKey(queued(t, cl, "job", 2).Key))
	third := lockLater(t, cl, "job", client.LockOptions{TTL: time.Hour})
	queued(t, cl, "job", 3)
	require.NoError(t, first.Unlock(ctx))
	second := must(waiting())
	require.Greater(t, second.FencingToken, first.Token())
	value, token, err := cl.Holder(ctx, "job")
	require.Equal(t, []any{"plain", second.FencingToken, nil}, []any{string(value), token, err})

	require.Equal(t, second.FencingToken, must(s.lock(ctx, "job", lease, 0)).FencingToken)
	guard := []*storepb.Condition{second.Guard}
	require.False(t, must(s.unlock("job", lease, first.Token())).Released)
	require.False(t, must(s.unlock("job", s.grant(hourMs), second.FencingToken)).Released)
	require.True(t, must(s.txn(guard, putOp("k", "", ""))).Succeeded)
	require.Empty(t, third)
	require.True(t, must(s.unlock("job", lease, second.FencingToken)).Released)
	require.Greater(t, (<-third).Token(), second.FencingToken)
	require.False(t, must(s.txn(guard, putOp("k", "", ""))).Succeeded)
	require.NoError(t, s.keepAlive(lease))
}

// PLAIN-4: however a wait ends, it leaves no key in the queue, although the lease lives on. Calls
// that are canceled at any stage never release the lock of the holder.
func TestStoreWaitersLeaveTheQueue(t *testing.T) { inVirtualTime(t, testStoreWaitersLeaveTheQueue) }

func testStoreWaitersLeaveTheQueue(t *testing.T) {
	c, via := storeCluster(t, 1, nil)
	s, ctx, cl := via[1], t.Context(), c.patientClient()
	held, lease := must(s.lock(ctx, "job", s.grant(hourMs), 1)), s.grant(hourMs)
	require.True(t, held.Acquired)

	require.False(t, must(s.lock(ctx, "job", lease, 20)).Acquired)
	require.Equal(t, 1, s.count("lock/"))

	canceled, cancel := context.WithCancel(ctx)
	waiting := s.lockLater(canceled, "job", lease)
	queued(t, cl, "job", 2)
	cancel()
	require.Equal(t, codes.Canceled, status.Code(errOf(waiting())))
	queued(t, cl, "job", 1)

	waiting = s.lockLater(ctx, "job", lease)
	queued(t, cl, "job", 2)
	require.True(t, must(s.unlock("job", lease, 0)).Released)
	requireRejected(t, errOf(waiting()), codes.Aborted, "lost its place")

	waiting = s.lockLater(ctx, "job", lease)
	queued(t, cl, "job", 2)
	must(s.revoke(lease))
	require.Contains(t, []codes.Code{codes.NotFound, codes.Aborted}, status.Code(errOf(waiting())))

	for i := range 40 {
		lease := s.grant(hourMs)
		brief, cancel := context.WithTimeout(ctx, time.Duration(i*i)*20*time.Microsecond)
		resp, _ := s.lock(brief, "job", lease, hourMs)
		cancel()
		require.False(t, resp.GetAcquired())
	}
	require.Equal(t, held.FencingToken, queued(t, cl, "job", 1).Version)
}

// PLAIN-4: a waiter that has lost its connection keeps its place long enough to repeat the call,
// but does not block the queue for the life of its lease.
func TestADisconnectedWaiterKeepsItsPlaceForAWhile(t *testing.T) {
	inVirtualTime(t, testADisconnectedWaiterKeepsItsPlaceForAWhile)
}

func testADisconnectedWaiterKeepsItsPlaceForAWhile(t *testing.T) {
	c, via := storeCluster(t, 1, nil)
	s, ctx, cl := via[1], t.Context(), c.patientClient()
	must(s.lock(ctx, "job", s.grant(hourMs), 0))
	var socket atomic.Pointer[net.Conn]
	conn := dialNode(t, c.members[1], func(ctx context.Context, address string) (net.Conn, error) {
		opened, err := c.env.dial(ctx, address)
		socket.Store(&opened)
		return opened, err
	})
	waiting := newStoreClient(t, conn).lockLater(ctx, "job", s.grant(hourMs))
	queued(t, cl, "job", 2)

	disconnected := time.Now()
	require.NoError(t, (*socket.Load()).Close())
	require.Equal(t, codes.Unavailable, status.Code(errOf(waiting())))
	queued(t, cl, "job", 1)
	require.GreaterOrEqual(t, time.Since(disconnected), 5*time.Second)
}

// PLAIN-3, PLAIN-5: a lock outlives the node that granted it, and a stopping node sends its waiters
// to other nodes instead of waiting for them.
func TestStoreLocksSurviveTheirNode(t *testing.T) { inVirtualTime(t, testStoreLocksSurviveTheirNode) }

func testStoreLocksSurviveTheirNode(t *testing.T) {
	c, via := storeCluster(t, 3, nil)
	c.awaitWhole(5)
	ctx, cl := t.Context(), c.patientClient()
	lease, other := via[2].grant(hourMs), via[2].grant(hourMs)
	held := must(via[2].lock(ctx, "job", lease, 0))
	ghost := via[2].lockLater(ctx, "job", other)
	queued(t, cl, "job", 2)
	c.kill(2)
	require.False(t, errOf(ghost()).(*storeError).notApplied)
	require.NoError(t, via[3].keepAlive(lease))
	require.False(t, must(via[3].lock(ctx, "job", other, 0)).Acquired)
	queued(t, cl, "job", 1)
	c.start(2, false)

	waiting := via[3].lockLater(ctx, "job", other)
	queued(t, cl, "job", 2)
	c.stop(3)
	// On a busy machine the node may stop before the waiter has left.
	if err := errOf(waiting()); err.(*storeError).notApplied {
		requireRejected(t, err, codes.Unavailable, "the node is stopping")
		require.False(t, must(via[1].unlock("job", other, 0)).Released)
	} else {
		must(via[1].unlock("job", other, 0))
	}
	require.True(t, must(via[1].unlock("job", lease, held.FencingToken)).Released)
	require.Greater(t, must(via[1].lock(ctx, "job", other, 0)).FencingToken, held.FencingToken)
}

// PLAIN-4: a repeated call keeps the place and the token of its lease, whatever becomes of the
// earlier calls.
func TestRepeatedLockCallsKeepTheirPlace(t *testing.T) {
	inVirtualTime(t, testRepeatedLockCallsKeepTheirPlace)
}

func testRepeatedLockCallsKeepTheirPlace(t *testing.T) {
	c, via := storeCluster(t, 1, nil)
	s, ctx, cl := via[1], t.Context(), c.patientClient()
	holder, lease := s.grant(hourMs), s.grant(hourMs)
	must(s.lock(ctx, "job", holder, 0))
	repeat := func() func() (*storepb.LockResponse, error) {
		before, waiting := claimVersion(t, cl, lease), s.lockLater(ctx, "job", lease)
		eventually(t, func() bool { return claimVersion(t, cl, lease) != before })
		return waiting
	}
	canceled, cancel := context.WithCancel(ctx)
	first := s.lockLater(canceled, "job", lease)
	place := queued(t, cl, "job", 2).Version
	behind := s.lockLater(ctx, "job", s.grant(hourMs))
	queued(t, cl, "job", 3)

	second := repeat()
	cancel()
	require.Error(t, errOf(first()))
	third := repeat()
	must(s.unlock("job", holder, 0))
	require.Equal(t, place, must(second()).FencingToken)
	require.Equal(t, place, must(third()).FencingToken)

	// A repeated call that is canceled at any stage does not release the lock.
	for i := range 20 {
		brief, cancel := context.WithTimeout(ctx, time.Duration(i*i)*50*time.Microsecond)
		_, _ = s.lock(brief, "job", lease, hourMs)
		cancel()
	}
	require.Equal(t, place, must(s.lock(ctx, "job", lease, 0)).FencingToken)
	require.True(t, must(s.unlock("job", lease, place)).Released)
	require.True(t, must(behind()).Acquired)

	// Calls that begin together get one place.
	var calls []func() (*storepb.LockResponse, error)
	for range 8 {
		calls = append(calls, s.lockLater(ctx, "other", lease))
	}
	for _, call := range calls {
		require.Equal(t, queued(t, cl, "other", 1).Version, must(call()).FencingToken)
	}
}

// Clients of different nodes that change a counter under a lock lose no update.
func TestStoreLocksExcludeEachOther(t *testing.T) { inVirtualTime(t, testStoreLocksExcludeEachOther) }

func testStoreLocksExcludeEachOther(t *testing.T) {
	_, via := storeCluster(t, 3, nil)
	const perNode, rounds = 3, 4
	var workers sync.WaitGroup
	for _, s := range via {
		for range perNode {
			workers.Go(func() {
				lease := s.grant(hourMs)
				for range rounds {
					token := must(s.lock(t.Context(), "job", lease, hourMs)).FencingToken
					must(0, s.put("log", string(s.get("log").Value)+"x", ""))
					must(s.unlock("job", lease, token))
				}
			})
		}
	}
	workers.Wait()
	require.Len(t, via[1].get("log").Value, len(via)*perNode*rounds)
}

// PLAIN-4: a call that has taken a place over, and then runs out of time, has an unknown outcome,
// because no earlier call can give the place up any more.
func TestInterruptedTakeoverOfAPlaceIsUnknown(t *testing.T) {
	inVirtualTime(t, testInterruptedTakeoverOfAPlaceIsUnknown)
}

func testInterruptedTakeoverOfAPlaceIsUnknown(t *testing.T) {
	// The client is so near that the node's error arrives before the deadline.
	near := environmentOf(t).distantDialer(time.Microsecond)
	c, _ := storeCluster(t, 3, nil)
	s, ctx, cl := newStoreClient(t, dialNode(t, c.members[1], near)), t.Context(), c.patientClient()
	lease := s.grant(hourMs)
	must(s.lock(ctx, "job", lease, 0))
	unknown := 0
	for timeout := time.Millisecond; ; timeout += time.Millisecond / 2 {
		before := claimVersion(t, cl, lease)
		brief, cancel := context.WithTimeout(ctx, timeout)
		_, err := s.lock(brief, "job", lease, 0)
		cancel()
		if err == nil {
			break
		}
		time.Sleep(100 * time.Millisecond) // until its write is applied, if it has begun one
		switch status.Code(err) {
		case codes.Unknown:
			unknown++
		case codes.Unavailable:
			require.Equal(t, before, claimVersion(t, cl, lease), "%v", err)
		}
	}
	require.Positive(t, unknown)
}
