package server

import (
	"context"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

const etcdLockName = "a/lock"

// locker is a client of one lock or election, in virtual time.
type locker struct {
	etcdtest.Client
	t *testing.T
}

// lockCall is a call of Lock or Campaign in progress.
type lockCall struct {
	done   chan error
	cancel func()
}

func lockKeyOf(lease int64) []byte { return fmt.Appendf(nil, "%s/%x", etcdLockName, lease) }

// settleLocks gives the cluster the time to do all that it can.
func settleLocks() { time.Sleep(100 * time.Millisecond) }

func (l locker) do(m etcdtest.Method, req proto.Message) {
	l.t.Helper()
	require.NoError(l.t, l.Call(l.t.Context(), m, req, &etcdpb.Empty{}))
}

// begin starts a call of Lock or Campaign, whose requests have the same first fields.
func (l locker) begin(m etcdtest.Method, lease int64) lockCall {
	_ = l.Call(l.t.Context(), etcdtest.Grant, &etcdpb.LeaseGrantRequest{ID: lease, TTL: 1e6}, &etcdpb.Empty{}) // It may exist.
	ctx, cancel := context.WithCancel(l.t.Context())
	call := lockCall{done: make(chan error, 1), cancel: cancel}
	go func() {
		call.done <- l.Call(ctx, m, &etcdpb.LockRequest{Name: []byte(etcdLockName), Lease: lease}, &etcdpb.Empty{})
	}()
	settleLocks()
	return call
}

func (l locker) lock(lease int64) lockCall { return l.begin(etcdtest.Lock, lease) }

func (l locker) unlock(lease int64) {
	l.do(etcdtest.Unlock, &etcdpb.UnlockRequest{Key: lockKeyOf(lease)})
}

func (c lockCall) result() error {
	select {
	case err := <-c.done:
		return err
	case <-time.After(time.Minute):
		return context.DeadlineExceeded
	}
}

// requireQueue compares the leases of all keys, the oldest first.
func (l locker) requireQueue(want ...int64) {
	l.t.Helper()
	settleLocks()
	req := everything()
	req.SortTarget = etcdpb.RangeRequest_CREATE
	resp := &etcdpb.RangeResponse{}
	require.NoError(l.t, l.Call(l.t.Context(), etcdtest.Range, req, resp))
	var got []int64
	for _, kv := range resp.Kvs {
		got = append(got, kv.Lease)
	}
	require.Equal(l.t, want, got)
}

func (l locker) observe() func() (*etcdpb.KeyValue, error) {
	ctx, cancel := context.WithTimeout(l.t.Context(), 5*time.Minute)
	l.t.Cleanup(cancel)
	next := must(l.Open(ctx, etcdtest.Observe, &etcdpb.LeaderRequest{Name: []byte(etcdLockName)}))
	settleLocks()
	return func() (*etcdpb.KeyValue, error) {
		resp := &etcdpb.LeaderResponse{}
		err := next(resp)
		return resp.Kv, err
	}
}

// GATE-8: waiters succeed in order, except those that have given up or lost their keys.
func TestEtcdLockSkipsWaitersThatAreGone(t *testing.T) {
	bothProtocols(t, func(t *testing.T, json bool) {
		inVirtualTime(t, func(t *testing.T) {
			l := locker{etcdCluster(t, 1).etcdClient(1, "a", nil), t}
			l.JSON = json
			require.NoError(t, l.lock(1).result())
			canceled := l.lock(2)
			revoked := l.lock(3)
			deleted := l.begin(etcdtest.Campaign, 4)
			next := l.lock(6)
			last := l.lock(5)
			l.do(etcdtest.Revoke, &etcdpb.LeaseRequest{ID: 3})
			requireStatus(t, revoked.result(), codes.Unknown, "mutex: session is expired")
			canceled.cancel()
			l.requireQueue(1, 4, 6, 5)
			require.Empty(t, deleted.done)

			l.do(etcdtest.DeleteRange, &etcdpb.DeleteRangeRequest{Key: lockKeyOf(1), RangeEnd: lockKeyOf(5)})
			requireStatus(t, deleted.result(), codes.Unknown, "election: not leader")
			require.NoError(t, next.result())
			time.Sleep(35 * time.Second) // This exceeds the timeouts of requests and of HTTP.
			require.Empty(t, last.done)
			l.unlock(6)
			require.NoError(t, last.result())
		})
	})
}

// Goal: the node notices that a client has left, also if the end of its body came separately.
func TestEtcdLockWithAChunkedBodyCanBeCanceled(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 1)
		l := locker{c.etcdClient(1, "a", nil), t}
		require.NoError(t, l.lock(1).result())
		l.do(etcdtest.Grant, &etcdpb.LeaseGrantRequest{ID: 2, TTL: 1e6})
		conn := must(c.env.dial(t.Context(), c.servers[1].EtcdAddr("a")))
		const body = `{"name":"YS9sb2Nr","lease":2}`
		must(fmt.Fprintf(conn, "POST /v3/lock/lock HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n", len(body), body))
		settleLocks()
		must(io.WriteString(conn, "0\r\n\r\n"))
		l.requireQueue(1, 2)
		require.NoError(t, conn.Close())
		l.requireQueue(1)
	})
}

// GATE-9: a retry keeps its place when the first call ends, and cleans up if it is canceled too.
func TestEtcdLockSurvivesTheEndOfAnEarlierCall(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 3)
		l := locker{c.etcdClient(1, "a", nil), t}
		other := locker{c.etcdClient(2, "a", nil), t}
		require.NoError(t, l.lock(1).result())
		first := l.lock(2)
		abandoned := l.lock(3)
		retry := other.lock(2)
		abandonedRetry := other.lock(3)
		first.cancel()
		abandoned.cancel()
		l.requireQueue(1, 2, 3)
		abandonedRetry.cancel()
		l.requireQueue(1, 2)

		twin := l.lock(2)
		l.unlock(1)
		require.NoError(t, retry.result())
		require.NoError(t, twin.result())
		require.NoError(t, l.lock(2).result())
		l.requireQueue(2)
	})
}

// Goal: waits and clean-ups outlast an outage, and a node that stops takes its waiters' keys along.
func TestEtcdLockOutlastsAnOutage(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 3)
		l := locker{c.etcdClient(1, "a", nil), t}
		leaders := l.observe()
		l.RequireLeader = true
		require.NoError(t, l.lock(1).result())
		require.EqualValues(t, 1, must(leaders()).Lease)
		canceled := l.lock(2)
		patient := l.lock(3)
		c.kill(2)
		c.kill(3)
		time.Sleep(5 * time.Second)
		canceled.cancel()
		time.Sleep(15 * time.Second)
		c.start(2, false)
		c.start(3, false)
		other := locker{c.etcdClient(2, "a", nil), t}
		time.Sleep(10 * time.Second)
		other.requireQueue(1, 3)
		other.unlock(1)
		require.NoError(t, patient.result())
		require.EqualValues(t, 3, must(leaders()).Lease)

		stopped := l.lock(4)
		c.stop(1)
		requireStatus(t, stopped.result(), codes.Unavailable, "server stopped")
		other.requireQueue(3)

		stopped = other.lock(5)
		c.kill(3)
		began := time.Now()
		c.stop(2)
		requireStatus(t, stopped.result(), codes.Unavailable, "server stopped")
		require.Less(t, time.Since(began), 5*time.Second)
	})
}

// Goal: a canceled call releases its watches, even if its key cannot be deleted for a long time.
func TestEtcdLockHoldsNoWatchesDuringItsCleanUp(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 3)
		l := locker{c.etcdClient(1, "a", nil), t}
		require.NoError(t, l.lock(1).result())
		waiting := l.lock(2)
		require.Positive(t, c.servers[1].etcd.HeldBytes())
		c.kill(2)
		c.kill(3)
		waiting.cancel()
		time.Sleep(time.Minute)
		require.Zero(t, c.servers[1].etcd.HeldBytes())
	})
}

// GATE-8: a restore and a drop change keys without events.
func TestEtcdLockNoticesARestoreAndADrop(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 1)
		l := locker{c.etcdClient(1, "a", nil), t}
		operator := c.connect()
		send := func(command *etcdpb.Command) {
			require.Zero(t, must(etcd.Send(t.Context(), operator, "a", command)).Failure)
			time.Sleep(2 * time.Second)
		}
		leaders := l.observe()
		require.NoError(t, l.lock(1).result())
		lost := l.lock(2)
		kept := l.lock(3)
		dropped := l.lock(4)
		saved := &etcdpb.RangeResponse{}
		require.NoError(t, l.Call(t.Context(), etcdtest.Range, everything(), saved))
		l.do(etcdtest.Compact, &etcdpb.CompactionRequest{Revision: saved.Header.Revision})

		records := []*etcdpb.Record{{Revision: 1000}}
		for _, kv := range saved.Kvs[2:] {
			records = append(records, &etcdpb.Record{Lease: &etcdpb.LeaseGrantRequest{ID: kv.Lease, TTL: 1e6}}, &etcdpb.Record{Kv: kv})
		}
		send(&etcdpb.Command{Load: &etcdpb.Load{Id: 1, Step: etcdpb.Load_REPLACE}})
		send(&etcdpb.Command{Load: &etcdpb.Load{Id: 1, Records: records}})
		send(&etcdpb.Command{Load: &etcdpb.Load{Id: 1, Step: etcdpb.Load_FINISH}})
		requireStatus(t, lost.result(), codes.Unknown, "session is expired")
		require.NoError(t, kept.result())
		require.Empty(t, dropped.done)
		require.EqualValues(t, 1, must(leaders()).Lease)
		_, err := leaders()
		requireStatus(t, err, codes.Unavailable, "has been restored")
		leaders = l.observe()
		require.EqualValues(t, 3, must(leaders()).Lease)

		send(&etcdpb.Command{Drop: true})
		requireStatus(t, dropped.result(), codes.Unknown, "session is expired")
		require.NoError(t, l.lock(5).result())
		_, err = leaders()
		requireStatus(t, err, codes.Unavailable, "or dropped")
		require.EqualValues(t, 5, must(l.observe()()).Lease)
	})
}

// GATE-10: waiters are bounded, and leave room for Unlock.
func TestEtcdLockWaitersAreBounded(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const waiters = 200
		c, _ := storeCluster(t, 1, func(cfg *Config) {
			cfg.Etcd = []Keyspace{{Name: "a", Address: "127.0.0.1:0"}}
			cfg.Tuning.Etcd.Waiters = waiters
		})
		l := locker{c.etcdClient(1, "a", nil), t}
		var calls []lockCall
		for i := range int64(1 + waiters) {
			calls = append(calls, l.lock(1+i))
		}
		requireStatus(t, l.lock(1000).result(), codes.ResourceExhausted, "too many requests")
		for _, call := range calls[waiters/2:] {
			call.cancel()
		}
		settleLocks()
		for i, call := range calls[:waiters/2] {
			require.NoError(t, call.result())
			l.unlock(int64(1 + i))
		}
		l.requireQueue()
		require.NoError(t, l.lock(1000).result())
	})
}

// GATE-1: these services work below a granted prefix, and for as long as it is granted.
func TestEtcdLocksNeedPermission(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		g := newGuardedKeyspaces(t)
		app := locker{g.etcdClient(1, "a", g.keys.opener(secure.User, "app")), t}
		operator := locker{g.etcdClient(1, "a", g.keys.opener(secure.Operator, "o")), t}
		deny := func(m etcdtest.Method, req proto.Message) {
			requireStatus(t, app.Call(t.Context(), m, req, &etcdpb.Empty{}), codes.PermissionDenied, "permission denied")
		}
		for _, name := range [][]byte{[]byte("r/x"), []byte("w/x"), nil} {
			deny(etcdtest.Lock, &etcdpb.LockRequest{Name: name})
			deny(etcdtest.Campaign, &etcdpb.CampaignRequest{Name: name})
		}
		readOnly := &etcdpb.LeaderKey{Name: []byte(etcdLockName), Key: []byte("r/x/1")}
		deny(etcdtest.Unlock, &etcdpb.UnlockRequest{Key: readOnly.Key})
		deny(etcdtest.Proclaim, &etcdpb.ProclaimRequest{Leader: readOnly})
		deny(etcdtest.Resign, &etcdpb.ResignRequest{Leader: readOnly})
		deny(etcdtest.Leader, &etcdpb.LeaderRequest{Name: []byte("w/x")})
		deny(etcdtest.Observe, &etcdpb.LeaderRequest{Name: []byte("w/x")})

		require.NoError(t, app.lock(1).result())
		waiting := app.lock(2)
		leaders := app.observe()
		must(leaders())
		g.grant("app", "", "etcd/a/a/")
		requireStatus(t, waiting.result(), codes.PermissionDenied, "permission denied")
		_, err := leaders()
		requireStatus(t, err, codes.PermissionDenied, "permission denied")
		operator.requireQueue(1)
	})
}

// Goal: as in etcd, leases that were granted together are listed in that order.
func TestEtcdListsLeasesInTheOrderOfTheirGrants(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := etcdCluster(t, 1).etcdClient(1, "a", nil)
		var granted, listed []int64
		for range 10 {
			lease := &etcdpb.LeaseResponse{}
			require.NoError(t, a.Call(t.Context(), etcdtest.Grant, &etcdpb.LeaseGrantRequest{TTL: 60}, lease))
			granted = append(granted, lease.ID)
		}
		list := &etcdpb.LeaseLeasesResponse{}
		require.NoError(t, a.Call(t.Context(), etcdtest.Leases, &etcdpb.Empty{}, list))
		for _, lease := range list.Leases {
			listed = append(listed, lease.ID)
		}
		require.Equal(t, granted, listed)
	})
}
