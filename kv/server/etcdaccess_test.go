package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// newGuardedKeyspaces is newGuarded with keyspaces. In keyspace a, the user "app" may read and
// write "a/", read "r/" and write "w/". It may do nothing in b.
func newGuardedKeyspaces(t *testing.T) *guarded {
	g := newGuarded(t, 1)
	g.stop(1)
	cfg := g.config(1, false)
	withKeyspaces(&cfg)
	g.startWith(cfg)
	g.grant("app", "rw", "etcd/a/a/")
	g.grant("app", "r", "etcd/a/r/")
	g.grant("app", "w", "etcd/a/w/")
	return g
}

// GATE-1: each call works within the grants, and nowhere else.
func TestEtcdChecksEveryKey(t *testing.T) {
	t.Parallel()
	g := newGuardedKeyspaces(t)
	app, operator := g.etcdClient(1, "a", g.keys.opener(secure.User, "app")), g.etcdClient(1, "a", g.keys.opener(secure.Operator, "o"))
	end := func(k []byte) []byte { return []byte{k[0], '0'} }
	// Each prefix has a lease with one of its keys.
	leaseOf := func(k []byte) int64 { return int64(k[0]) }
	txn := func(compare *etcdpb.Compare, otherwise *etcdpb.RequestOp) proto.Message {
		inner := &etcdpb.TxnRequest{Compare: []*etcdpb.Compare{compare}, Failure: []*etcdpb.RequestOp{otherwise}}
		return &etcdpb.TxnRequest{Failure: []*etcdpb.RequestOp{{RequestTxn: inner}}}
	}
	own, ownPut := &etcdpb.Compare{Key: []byte("a/")}, &etcdpb.RequestOp{RequestPut: putRequest("a/", "")}
	// Each call is made for prefixes with both permissions, only read, only write, and neither.
	calls := []struct {
		name, allowed string
		method        etcdtest.Method
		request       func(k []byte) proto.Message
	}{
		{"get", "a r", etcdtest.Range, func(k []byte) proto.Message { return &etcdpb.RangeRequest{Key: k} }},
		{"range", "a r", etcdtest.Range, func(k []byte) proto.Message { return &etcdpb.RangeRequest{Key: k, RangeEnd: end(k)} }},
		{"open range", "", etcdtest.Range, func(k []byte) proto.Message { return &etcdpb.RangeRequest{Key: k, RangeEnd: []byte{0}} }},
		{"wide range", "", etcdtest.Range, func(k []byte) proto.Message { return &etcdpb.RangeRequest{Key: k, RangeEnd: append(end(k), 0)} }},
		{"put", "a w", etcdtest.Put, func(k []byte) proto.Message { return &etcdpb.PutRequest{Key: k} }},
		{"swap", "a", etcdtest.Put, func(k []byte) proto.Message { return &etcdpb.PutRequest{Key: k, PrevKv: true} }},
		{"delete", "a w", etcdtest.DeleteRange, func(k []byte) proto.Message { return &etcdpb.DeleteRangeRequest{Key: k} }},
		{"take", "a", etcdtest.DeleteRange, func(k []byte) proto.Message { return &etcdpb.DeleteRangeRequest{Key: k, PrevKv: true} }},
		{"open delete", "", etcdtest.DeleteRange, func(k []byte) proto.Message { return &etcdpb.DeleteRangeRequest{Key: k, RangeEnd: []byte{0}} }},
		{"compare", "a r", etcdtest.Txn, func(k []byte) proto.Message { return txn(&etcdpb.Compare{Key: k}, ownPut) }},
		{"other branch", "a w", etcdtest.Txn, func(k []byte) proto.Message {
			return txn(own, &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: k}})
		}},
		{"compact", "", etcdtest.Compact, func([]byte) proto.Message { return &etcdpb.CompactionRequest{Revision: 1} }},
		{"list leases", "", etcdtest.Leases, func([]byte) proto.Message { return &etcdpb.Empty{} }},
		{"lease keys", "a r", etcdtest.TimeToLive, func(k []byte) proto.Message { return &etcdpb.LeaseRequest{ID: leaseOf(k), Keys: true} }},
		{"renew", "a w", etcdtest.KeepAlive, func(k []byte) proto.Message { return &etcdpb.LeaseRequest{ID: leaseOf(k)} }},
		{"attach", "a w", etcdtest.Put, func(k []byte) proto.Message { return &etcdpb.PutRequest{Key: []byte("a/more"), Lease: leaseOf(k)} }},
		{"revoke", "a w", etcdtest.Revoke, func(k []byte) proto.Message { return &etcdpb.LeaseRequest{ID: leaseOf(k)} }},
	}
	bothProtocols(t, func(t *testing.T, json bool) {
		app.JSON = json
		for _, prefix := range []string{"a", "r", "w", "x"} {
			key := []byte(prefix + "/")
			_ = operator.Call(t.Context(), etcdtest.Grant, &etcdpb.LeaseGrantRequest{ID: leaseOf(key), TTL: 1e6}, &etcdpb.Empty{}) // it may exist
			etcdPut(t, operator, &etcdpb.PutRequest{Key: []byte(prefix + "/leased"), Lease: leaseOf(key)})
			for _, c := range calls {
				if err := app.Call(t.Context(), c.method, c.request(key), &etcdpb.Empty{}); strings.Contains(c.allowed, prefix) {
					require.NoError(t, err, "%s %s", c.name, prefix)
				} else {
					require.ErrorContains(t, err, "PermissionDenied desc = etcdserver: permission denied", "%s %s", c.name, prefix)
				}
			}
		}
	})
	other := g.etcdClient(1, "b", g.keys.opener(secure.User, "app"))
	for method, req := range map[etcdtest.Method]proto.Message{
		etcdtest.Put: putRequest("a/", ""), etcdtest.Txn: &etcdpb.TxnRequest{}, etcdtest.Status: &etcdpb.Empty{}, etcdtest.Grant: &etcdpb.LeaseGrantRequest{},
	} {
		requireStatus(t, other.Call(t.Context(), method, req, &etcdpb.Empty{}), codes.PermissionDenied, "permission denied")
	}
	// The requests that carry etcd's API between nodes would bypass all of this.
	g.grant("all", "rw", "")
	require.True(t, g.do(secure.User, "all", &kvpb.Request{Kind: kvpb.RequestKind_KEYSPACE_READ, Partition: 1}).Denied)
}

// GATE-1: a watch needs the permission for its whole range, and for as long as it lasts.
func TestEtcdWatchesNeedPermission(t *testing.T) { inVirtualTime(t, testEtcdWatchesNeedPermission) }

func testEtcdWatchesNeedPermission(t *testing.T) {
	g := newGuardedKeyspaces(t)
	app, operator := g.etcdClient(1, "a", g.keys.opener(secure.User, "app")), g.etcdClient(1, "a", g.keys.opener(secure.Operator, "o"))
	for _, req := range []*etcdpb.WatchCreateRequest{{Key: []byte("r/"), RangeEnd: []byte{0}}, {Key: []byte("w/")}, {}} {
		resp := must(etcdWatch(t, app, req)())
		require.True(t, resp.Canceled, "%v", req)
		require.Contains(t, resp.CancelReason, "etcdserver: permission denied")
	}
	next := etcdWatch(t, app, &etcdpb.WatchCreateRequest{Key: []byte("r/"), RangeEnd: []byte("r0")})
	require.False(t, must(next()).Canceled)
	etcdPut(t, operator, putRequest("r/1", ""))
	require.NotEmpty(t, must(next()).Events)
	g.grant("app", "", "etcd/a/r/")
	etcdPut(t, operator, putRequest("r/2", "secret"))
	resp := must(next())
	for len(resp.Events) > 0 && string(resp.Events[0].Kv.Key) == "r/1" { // a repeated put
		resp = must(next())
	}
	require.True(t, resp.Canceled && len(resp.Events) == 0, "%v", resp)
}

// Goal: a client without a certificate logs in with its token, and gets etcd's errors until then.
func TestEtcdClientsLogInWithTheirToken(t *testing.T) {
	t.Parallel()
	g := newGuardedKeyspaces(t)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(g.keys.ca.Certificate)
	c := g.etcdClient(1, "a", func(ctx context.Context, address string) (net.Conn, error) {
		return (&tls.Dialer{Config: &tls.Config{RootCAs: roots}}).DialContext(ctx, "tcp", address)
	})
	token := g.token()
	bothProtocols(t, func(t *testing.T, json bool) {
		c.JSON, c.Token = json, ""
		put := func() error { return c.Call(t.Context(), etcdtest.Put, putRequest("a/", ""), &etcdpb.PutResponse{}) }
		requireStatus(t, put(), codes.InvalidArgument, "etcdserver: user name is empty")
		g.retry(func(ctx context.Context) error {
			return c.Call(ctx, etcdtest.MemberList, &etcdpb.Empty{}, &etcdpb.MemberListResponse{})
		})
		resp := &etcdpb.AuthenticateResponse{}
		for _, wrong := range []*etcdpb.AuthenticateRequest{{Name: "other", Password: token}, {Name: "app", Password: secure.NewToken("test")}} {
			requireStatus(t, c.Call(t.Context(), etcdtest.Authenticate, wrong, resp), codes.InvalidArgument, "authentication failed")
		}
		require.NoError(t, c.Call(t.Context(), etcdtest.Authenticate, &etcdpb.AuthenticateRequest{Name: "app", Password: token}, resp))
		c.Token = "wrong"
		requireStatus(t, put(), codes.Unauthenticated, "etcdserver: invalid auth token")
		c.Token = resp.Token
		etcdPut(t, c, putRequest("a/", ""))

		plain := g.etcdClient(1, "a", nil)
		plain.JSON, plain.Token = json, token
		requireStatus(t, plain.Call(t.Context(), etcdtest.MemberList, &etcdpb.Empty{}, resp), codes.FailedPrecondition, "requires TLS")
	})
}
