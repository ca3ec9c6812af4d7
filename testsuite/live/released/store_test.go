package released

import (
	"context"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// A set with a lease of the gRPC service Store has these keys under it, and this lock.
const leasedPrefix, storeLock = "member/", "leader"

// The files with the lease's ID, and with the response to Lock.
const leaseFile, lockFile = "lease", "lock.json"

// isLeaseOrLock reports whether a key is the record of the lease, or its place in the lock.
func isLeaseOrLock(key string) bool {
	return strings.HasPrefix(key, "_holdfast/") || strings.Contains(key, "{"+storeLock+"}")
}

func dialStore(t *testing.T, address string) storepb.StoreClient {
	t.Helper()
	conn, err := grpc.NewClient(address, grpc.WithNoProxy(), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.WaitForReady(true)))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, conn.Close()) })
	return storepb.NewStoreClient(conn)
}

// recordStoreLease leaves a lease with a lock, and with keys in several partitions.
func recordStoreLease(ctx context.Context, t *testing.T, c *site) {
	store := dialStore(t, c.Addresses()[0])
	granted, err := store.GrantLease(ctx, &storepb.GrantLeaseRequest{TtlMs: uint64(longTTL.Milliseconds())})
	require.NoError(t, err)
	for _, name := range strings.Fields("a b c d e f") {
		_, err := store.Put(ctx, &storepb.PutRequest{Key: []byte(leasedPrefix + name), Value: []byte("alive"), Lease: granted.Lease})
		require.NoError(t, err)
	}
	lock, err := store.Lock(ctx, &storepb.LockRequest{Name: storeLock, Lease: granted.Lease, Value: []byte("first")})
	require.NoError(t, err)
	require.True(t, lock.Acquired)
	require.NoError(t, os.WriteFile(c.path(leaseFile), []byte(granted.Lease), 0o600))
	require.NoError(t, os.WriteFile(c.path(lockFile), []byte(protojson.Format(lock)), 0o600))
}

// requireStoreLease checks that the lease that was recorded in dir can be renewed and still has its
// lock, and that revoking it removes its keys and frees the lock.
func requireStoreLease(ctx context.Context, t *testing.T, address, dir string) {
	t.Helper()
	store, files, lock := dialStore(t, address), os.DirFS(dir), &storepb.LockResponse{}
	lease, err := fs.ReadFile(files, leaseFile)
	require.NoError(t, err)
	response, err := fs.ReadFile(files, lockFile)
	require.NoError(t, err)
	require.NoError(t, protojson.Unmarshal(response, lock))
	guarded := func() bool {
		txn, err := store.Txn(ctx, &storepb.TxnRequest{Conditions: []*storepb.Condition{lock.Guard}})
		require.NoError(t, err)
		return txn.Succeeded
	}

	_, err = store.KeepAlive(ctx, &storepb.KeepAliveRequest{Lease: string(lease)})
	require.NoError(t, err)
	holder, err := store.GetLock(ctx, &storepb.GetLockRequest{Name: storeLock})
	require.NoError(t, err)
	require.Equal(t, lock.FencingToken, holder.FencingToken)
	require.True(t, guarded())

	revoked, err := store.RevokeLease(ctx, &storepb.RevokeLeaseRequest{Lease: string(lease)})
	require.NoError(t, err)
	require.True(t, revoked.Found)
	for gone := false; !gone; { // the keys of a lease are deleted in the background
		list, err := store.List(ctx, &storepb.ListRequest{Prefix: []byte(leasedPrefix), CountOnly: true})
		require.NoError(t, err)
		gone = list.Count == 0 && !guarded()
	}
}
