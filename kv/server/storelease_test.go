package server

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
)

func (s storeClient) leaseExists(lease string) bool {
	return must(s.GetLease(s.t.Context(), &storepb.GetLeaseRequest{Lease: lease})).Found
}

// holds reports whether a transaction with a guard succeeds.
func (s storeClient) holds(guard *storepb.Condition) bool {
	return must(s.txn([]*storepb.Condition{guard}, getOp("k"))).Succeeded
}

// fill gives a lease n keys in one transaction.
func (s storeClient) fill(lease, prefix string, n int) error {
	ops := make([]*storepb.Operation, n)
	for i := range ops {
		ops[i] = putOp(fmt.Sprint(prefix, i), "", lease)
	}
	return errOf(s.txn(nil, ops...))
}

// PLAIN-6: whichever call reports the end of a lease, and whichever part has ended first, nothing
// of the lease is left by then.
func TestNothingIsLeftOfAStoreLeaseThatHasEnded(t *testing.T) {
	inVirtualTime(t, testNothingIsLeftOfAStoreLeaseThatHasEnded)
}

func testNothingIsLeftOfAStoreLeaseThatHasEnded(t *testing.T) {
	c, via := storeCluster(t, 1, nil)
	s, ctx, cl := via[1], t.Context(), c.patientClient()
	notFound := func(err error) { requireRejected(t, err, codes.NotFound, "expired or was revoked") }
	for name, report := range map[string]func(lease string){
		"GetLease":    func(lease string) { eventually(t, func() bool { return !s.leaseExists(lease) }) },
		"KeepAlive":   func(lease string) { notFound(s.keepAlive(lease)) },
		"RevokeLease": func(lease string) { must(s.revoke(lease)) },
		"Txn":         func(lease string) { notFound(s.fill(lease, "l/", 40)) },
	} {
		lease := s.grant(hourMs)
		require.NoError(t, s.fill(lease, "l/", 40))
		guard := must(s.lock(ctx, "job", lease, 0)).Guard
		// This is how the part with the record expires.
		must(cl.Do(ctx, client.Op{Kind: client.KindEndLease, Key: []byte(core.LeaseRecordPrefix + lease), Lease: must(strconv.ParseUint(lease, 16, 64))}))
		report(lease)
		require.Zero(t, s.count(""), name)
		require.False(t, s.holds(guard), name)
	}
}

// A client learns that its lease has ended, even if the cleanup takes longer than any of its calls,
// and ends between two of them.
func TestTheCleanupOfALeaseOutlivesItsCall(t *testing.T) {
	inVirtualTime(t, testTheCleanupOfALeaseOutlivesItsCall)
}

func testTheCleanupOfALeaseOutlivesItsCall(t *testing.T) {
	const syncTime = 100 * time.Millisecond
	_, via := storeCluster(t, 1, func(cfg *Config) {
		disk := memfs.NewDisk(1)
		disk.AddHook(func(op memfs.Op, name string) error {
			if op == memfs.OpSync && strings.Contains(name, "wal") {
				time.Sleep(syncTime)
			}
			return nil
		})
		cfg.FS = storage.Files(disk.Mount())
	})
	s := via[1]
	for name, learnsOfEnd := range map[string]func(ctx context.Context, lease string) bool{
		"KeepAlive": func(ctx context.Context, lease string) bool {
			return status.Code(errOf(s.KeepAlive(ctx, &storepb.KeepAliveRequest{Lease: lease}))) == codes.NotFound
		},
		"RevokeLease": func(ctx context.Context, lease string) bool {
			return errOf(s.RevokeLease(ctx, &storepb.RevokeLeaseRequest{Lease: lease})) == nil
		},
	} {
		lease := s.grant(hourMs)
		must(s.revoke(lease))
		// A cleanup takes two writes, one after the other.
		call := func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 3*syncTime/2)
			defer cancel()
			return learnsOfEnd(ctx, lease)
		}
		time.Sleep(time.Second)
		require.False(t, call(), name)
		time.Sleep(time.Second)
		require.True(t, call(), name)
	}
}

// Keys that are attached late go with the lease, and not one TTL later, even if nobody asks.
func TestLateKeysOfAStoreLeaseEndWithIt(t *testing.T) {
	inVirtualTime(t, testLateKeysOfAStoreLeaseEndWithIt)
}

func testLateKeysOfAStoreLeaseEndWithIt(t *testing.T) {
	c, via := storeCluster(t, 1, nil)
	s, ctx, cl := via[1], t.Context(), c.patientClient()
	eventually(t, func() bool { // on a busy machine the lease may expire too soon
		// The record says that the lease is granted for an hour, and has a second left.
		lease := s.grant(hourMs)
		id := must(strconv.ParseUint(lease, 16, 64))
		must(cl.Do(ctx, client.Op{Kind: client.KindBeginLease, Key: []byte(core.LeaseRecordPrefix + lease), Lease: id, TTL: time.Second}))
		return s.fill(lease, "l/", 40) == nil
	})
	eventually(t, func() bool { return s.count("") == 0 })
}

// The calls of the service leave the leases of the Go client alone, and Lease.Close waits for the
// keys too.
func TestClosingALeaseDeletesItsKeys(t *testing.T) { inVirtualTime(t, testClosingALeaseDeletesItsKeys) }

func testClosingALeaseDeletesItsKeys(t *testing.T) {
	c, via := storeCluster(t, 1, nil)
	s, ctx, cl := via[1], t.Context(), c.patientClient()
	lease := must(cl.Lease(time.Hour))
	for i := range 40 {
		must(lease.Put(ctx, fmt.Append(nil, "l/", i), nil))
	}
	pairs, _ := backupOf(ctx, t, cl)
	require.False(t, must(s.revoke(fmt.Sprintf("%016x", pairs[0].Lease))).Found)
	require.Equal(t, 40, s.count(""))
	require.NoError(t, lease.Close(ctx))
	require.Zero(t, s.count(""))
}

func TestOrdinaryWritesSpareLeasesAndLocks(t *testing.T) {
	inVirtualTime(t, testOrdinaryWritesSpareLeasesAndLocks)
}

func testOrdinaryWritesSpareLeasesAndLocks(t *testing.T) {
	c, via := storeCluster(t, 1, nil)
	s, ctx, cl := via[1], t.Context(), c.patientClient()
	lease := s.grant(hourMs)
	guard := must(s.lock(ctx, "job", lease, 0)).Guard
	records := must(cl.List(ctx, client.ListSpec{})).Pairs
	require.Len(t, records, 3)
	for _, p := range records {
		for _, err := range []error{
			s.put(string(p.Key), "", ""), s.put(string(p.Key), "", lease),
			errOf(s.Delete(ctx, &storepb.DeleteRequest{Key: p.Key})),
			errOf(s.SetTTL(ctx, &storepb.SetTTLRequest{Key: p.Key, TtlMs: 1})),
			errOf(s.txn(nil, putOp("k", "", ""), incrementOp(string(p.Key)))),
		} {
			requireRejected(t, err, codes.InvalidArgument, "the store's own record")
		}
		if core.IsLockKey(p.Key) { // the Go client may evict a holder
			continue
		}
		for _, kind := range []core.Kind{client.KindPut, client.KindDelete, client.KindIncrement, client.KindExpire} {
			item := client.Item{Kind: kind, Key: p.Key}
			require.ErrorIs(t, errOf(cl.Batch(ctx, []client.Item{item})), client.ErrInvalid)
			require.ErrorIs(t, errOf(cl.Batch(ctx, []client.Item{{Kind: client.KindPut, Key: []byte("k")}, item})), client.ErrInvalid)
		}
	}
	require.Equal(t, records, must(cl.List(ctx, client.ListSpec{})).Pairs)
	require.NoError(t, s.keepAlive(lease))
	require.True(t, s.holds(guard))
}

// In a restored cluster all locks are free, and no former guard holds. A lease keeps its keys until
// it is revoked, or its client learns that it has ended.
func TestRestoredLocksAreFreeAndRestoredLeasesEnd(t *testing.T) {
	inVirtualTime(t, testRestoredLocksAreFreeAndRestoredLeasesEnd)
}

func testRestoredLocksAreFreeAndRestoredLeasesEnd(t *testing.T) {
	c, via := storeCluster(t, 1, nil)
	old, ctx, oldClient := via[1], t.Context(), c.patientClient()
	revoked, renewed := old.grant(hourMs), old.grant(hourMs)
	require.NoError(t, old.fill(revoked, "revoked/", 20))
	require.NoError(t, old.fill(renewed, "renewed/", 20))
	var guards []*storepb.Condition
	for i := range 4 {
		guards = append(guards, must(old.lock(ctx, fmt.Sprint("job", 2*i), renewed, 0)).Guard)
		guard := must(oldClient.Lock(ctx, fmt.Sprint("job", 2*i+1), client.LockOptions{TTL: time.Hour})).Guard()
		guards = append(guards, versionIs(string(guard.Key), guard.ExpectVersion)...)
	}
	backup, base := backupOf(ctx, t, oldClient)

	c, via = storeCluster(t, 1, func(cfg *Config) { cfg.Partitions = 3 })
	s := via[1]
	restoreInto(ctx, t, c.patientClient(), backup, base)
	require.Equal(t, 40, s.count(""))
	next := s.grant(hourMs)
	for i, guard := range guards {
		require.False(t, s.holds(guard))
		require.Greater(t, must(s.lock(ctx, fmt.Sprint("job", i), next, 0)).FencingToken, guard.GetVersion())
	}
	require.True(t, must(s.revoke(revoked)).Found)
	require.Equal(t, []int{0, 20}, []int{s.count("revoked/"), s.count("renewed/")})
	requireRejected(t, s.keepAlive(renewed), codes.NotFound, "expired or was revoked")
	require.Zero(t, s.count("renewed/"))
}

// A client that can hold fewer operations than a lease has partitions can still close the lease.
func TestASmallClientClosesALeaseInManyPartitions(t *testing.T) {
	inVirtualTime(t, testASmallClientClosesALeaseInManyPartitions)
}

func testASmallClientClosesALeaseInManyPartitions(t *testing.T) {
	c, via := storeCluster(t, 1, func(cfg *Config) { cfg.Partitions = 8 })
	lease := must(c.client(client.Config{RequestTimeout: hang, MaxOutstanding: 2, MaxQueued: 1}).Lease(time.Hour))
	for i := range 40 {
		must(lease.Put(t.Context(), fmt.Appendf(nil, "k/%d", i), nil))
	}
	require.NoError(t, lease.Close(t.Context()))
	require.Zero(t, via[1].count("k/"))
}
