package server

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// storeAs returns a client of the Store service of node 1.
func (g *guarded) storeAs(t *testing.T, role secure.Role, name string) storeClient {
	return newStoreClient(t, g.conn(1, role, name))
}

// PLAIN-1, ACCESS-2, ACCESS-3: each call works within the grants, and nowhere else.
func TestStoreChecksEveryKey(t *testing.T) {
	t.Parallel()
	g, ctx := newGuarded(t, 1), t.Context()
	s := g.storeAs(t, secure.User, "app")
	lease := s.grant(hourMs)
	// Each call is made for prefixes with both permissions, only read, only write, and neither.
	for name, x := range map[string]struct {
		allowed string
		call    func(key []byte) error
	}{
		"get":       {"a r", func(k []byte) error { return errOf(s.Get(ctx, &storepb.GetRequest{Key: k})) }},
		"get TTL":   {"a r", func(k []byte) error { return errOf(s.GetTTL(ctx, &storepb.GetTTLRequest{Key: k})) }},
		"list":      {"a r", func(k []byte) error { return errOf(s.List(ctx, &storepb.ListRequest{Prefix: k})) }},
		"condition": {"a r", func(k []byte) error { return errOf(s.txn(versionIs(string(k), 0), putOp("a/x", "", ""))) }},
		"txn get":   {"a r", func(k []byte) error { return errOf(s.txn(nil, putOp("a/x", "", ""), getOp(string(k)))) }},
		"put": {"a w", func(k []byte) error {
			return errOf(s.Put(ctx, &storepb.PutRequest{Key: k, Value: []byte("1"), TtlMs: hourMs}))
		}},
		"txn put":   {"a w", func(k []byte) error { return errOf(s.txn(nil, getOp("a/x"), putOp(string(k), "1", ""))) }},
		"delete":    {"a w", func(k []byte) error { return errOf(s.Delete(ctx, &storepb.DeleteRequest{Key: k})) }},
		"leased":    {"a", func(k []byte) error { return s.put(string(k), "1", lease) }},
		"increment": {"a", func(k []byte) error { return errOf(s.Increment(ctx, &storepb.IncrementRequest{Key: k})) }},
		"set TTL":   {"a", func(k []byte) error { return errOf(s.SetTTL(ctx, &storepb.SetTTLRequest{Key: k})) }},
		"range":     {"a", func(k []byte) error { return errOf(s.DeleteRange(ctx, &storepb.DeleteRangeRequest{Prefix: k})) }},
		"open end":  {"", func(k []byte) error { return errOf(s.DeleteRange(ctx, &storepb.DeleteRangeRequest{Start: k})) }},
		"after":     {"", func(k []byte) error { return errOf(s.List(ctx, &storepb.ListRequest{After: k})) }},
		"lock":      {"a", func(k []byte) error { return errOf(s.lock(ctx, string(k), lease, 0)) }},
		"unlock":    {"a", func(k []byte) error { return errOf(s.unlock(string(k)+"other", lease, 0)) }},
		"holder":    {"a", func(k []byte) error { return errOf(s.GetLock(ctx, &storepb.GetLockRequest{Name: string(k)})) }},
	} {
		t.Run(name, func(t *testing.T) {
			for _, prefix := range []string{"a", "r", "w", "x"} {
				if err := x.call([]byte(prefix + "/")); strings.Contains(x.allowed, prefix) {
					require.NoError(t, err, prefix)
				} else {
					requireRejected(t, err, codes.PermissionDenied, "user app may not")
				}
			}
		})
	}
	watch := must(s.Watch(ctx, &storepb.WatchRequest{Prefix: []byte("w/")}))
	require.Equal(t, codes.PermissionDenied, status.Code(errOf(watch.Recv())))
	requireRejected(t, s.put("_holdfast/lease/"+lease, "", ""), codes.PermissionDenied, "user app may not")
	requireRejected(t, g.storeAs(t, secure.Viewer, "v").put("a/1", "", ""), codes.PermissionDenied, "may not call")
	requireRejected(t, newStoreClient(t, dialNode(t, g.members[1], nil)).put("a/1", "", ""), codes.Unauthenticated, "certificate")
	require.Regexp(t, `"refused a caller" .*caller="user app".* reason=rights`, g.log.String())
}

// ACCESS-7: a lease and its locks belong to the user who created it, and count against that user's
// quota in every partition.
func TestStoreLeasesHaveAnOwner(t *testing.T) { inVirtualTime(t, testStoreLeasesHaveAnOwner) }

func testStoreLeasesHaveAnOwner(t *testing.T) {
	g, ctx := newGuarded(t, 1), t.Context()
	g.grant("twin", "rw", "a/", "lock/{a/")
	g.grant("reader", "r", "")
	app, twin, operator := g.storeAs(t, secure.User, "app"), g.storeAs(t, secure.User, "twin"), g.storeAs(t, secure.Operator, "o")
	lease := app.grant(hourMs)
	must(app.lock(ctx, "a/job", lease, 0))
	require.NoError(t, app.put("a/1", "", lease))
	for _, err := range []error{
		twin.keepAlive(lease), twin.put("a/2", "", lease), errOf(twin.revoke(lease)), errOf(twin.GetLease(ctx, &storepb.GetLeaseRequest{Lease: lease})),
		errOf(twin.lock(ctx, "a/other", lease, 0)), errOf(twin.unlock("a/job", lease, 0)),
	} {
		requireRejected(t, err, codes.PermissionDenied, "another client created it")
	}
	requireRejected(t, errOf(g.storeAs(t, secure.User, "reader").GrantLease(ctx, &storepb.GrantLeaseRequest{TtlMs: hourMs})),
		codes.PermissionDenied, "may not use leases")

	var users []string
	for partition := range uint64(4) {
		resp := must(kvpb.NewKVClient(g.conn(1, secure.Operator, "o")).Do(ctx, &kvpb.Request{Kind: kvpb.RequestKind_LIST_LEASES, Partition: partition + 1}))
		for _, l := range resp.Leases {
			users = append(users, l.User)
		}
	}
	require.NotEmpty(t, users)
	require.Subset(t, []string{"app"}, users)

	g.grant("app", "", "lock/{a/")
	requireRejected(t, app.keepAlive(lease), codes.PermissionDenied, "lock/{a/job}/")
	require.True(t, must(operator.revoke(lease)).Found)
}

// PLAIN-1, ACCESS-4: a client that loses its permission while it waits for a lock leaves the queue
// at once, and a watch reveals no further change.
func TestStoreWaitsEndWithThePermission(t *testing.T) {
	inVirtualTime(t, testStoreWaitsEndWithThePermission)
}

func testStoreWaitsEndWithThePermission(t *testing.T) {
	g, ctx := newGuarded(t, 1), t.Context()
	app, operator := g.storeAs(t, secure.User, "app"), g.storeAs(t, secure.Operator, "o")
	must(operator.lock(ctx, "a/job", operator.grant(hourMs), 0))
	waiting := app.lockLater(ctx, "a/job", app.grant(hourMs))
	watch := must(app.Watch(ctx, &storepb.WatchRequest{Prefix: []byte("r/")}))
	for !must(watch.Recv()).Synced {
	}
	eventually(t, func() bool { return operator.count("lock/") == 2 })
	g.act(kvpb.AccessAction_ACCESS_REVOKE, "user", "app", nil)
	requireRejected(t, errOf(waiting()), codes.PermissionDenied, "user app ")
	require.Equal(t, 1, operator.count("lock/"))
	require.NoError(t, operator.put("r/1", "", ""))
	require.Equal(t, codes.PermissionDenied, status.Code(errOf(watch.Recv())))
}
