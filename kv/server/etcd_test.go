package server

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// withKeyspaces lets a node serve the keyspaces a and b.
func withKeyspaces(cfg *Config) {
	cfg.Etcd = []Keyspace{{Name: "a", Address: "127.0.0.1:0"}, {Name: "b", Address: "127.0.0.1:0"}}
}

func etcdCluster(t *testing.T, nodes int) *cluster {
	c, _ := storeCluster(t, nodes, withKeyspaces)
	return c
}

// etcdClient returns a client of a keyspace on a node, once that serves it.
func (c *cluster) etcdClient(id env.NodeID, name string, open dial.Func) etcdtest.Client {
	if open == nil {
		open = c.env.dial
	}
	client := must(etcdtest.Dial(c.servers[id].EtcdAddr(name), open))
	c.t.Cleanup(client.Close)
	c.await("the keyspace is served", func() bool {
		return status.Code(client.Call(context.Background(), etcdtest.Alarm, &etcdpb.Empty{}, &etcdpb.Empty{})) != codes.Unavailable
	})
	return client
}

func bothProtocols(t *testing.T, test func(t *testing.T, json bool)) {
	t.Run("gRPC", func(t *testing.T) { test(t, false) })
	t.Run("JSON", func(t *testing.T) { test(t, true) })
}

// etcdPut repeats a put that a busy machine has let time out, and returns its revision.
func etcdPut(t *testing.T, c etcdtest.Client, req *etcdpb.PutRequest) int64 {
	resp := &etcdpb.PutResponse{}
	var err error
	eventually(t, func() bool {
		err = c.Call(t.Context(), etcdtest.Put, req, resp)
		return status.Code(err) != codes.Unavailable
	}, "the keyspace stays unavailable")
	require.NoError(t, err)
	return resp.Header.Revision
}

func putRequest(key, value string) *etcdpb.PutRequest {
	return &etcdpb.PutRequest{Key: []byte(key), Value: []byte(value)}
}

func everything() *etcdpb.RangeRequest {
	return &etcdpb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}}
}

// etcdWatch starts a watch, and returns the function that receives its next response.
func etcdWatch(t *testing.T, c etcdtest.Client, req *etcdpb.WatchCreateRequest) func() (*etcdpb.WatchResponse, error) {
	next := must(c.Open(t.Context(), etcdtest.Watch, &etcdpb.WatchRequest{CreateRequest: req}))
	return func() (*etcdpb.WatchResponse, error) {
		resp := &etcdpb.WatchResponse{}
		return resp, next(resp)
	}
}

func requireStatus(t *testing.T, err error, code codes.Code, text string) {
	t.Helper()
	require.Equal(t, code, status.Code(err), "%v", err)
	require.ErrorContains(t, err, text)
}

// Goal: keyspaces share nothing with each other or with the native keys, and each lists the nodes
// that serve it.
func TestKeyspacesAreIndependentClusters(t *testing.T) {
	inVirtualTime(t, testKeyspacesAreIndependentClusters)
}

func testKeyspacesAreIndependentClusters(t *testing.T) {
	c := etcdCluster(t, 3)
	a, b := c.etcdClient(1, "a", nil), c.etcdClient(2, "b", nil)
	c.put(1, "k", "native")
	etcdPut(t, a, putRequest("k", "a"))
	inA, inB := &etcdpb.RangeResponse{}, &etcdpb.RangeResponse{}
	c.retry(func(ctx context.Context) error {
		return c.etcdClient(3, "a", nil).Call(ctx, etcdtest.Range, everything(), inA)
	})
	c.retry(func(ctx context.Context) error { return b.Call(ctx, etcdtest.Range, everything(), inB) })
	require.Len(t, inA.Kvs, 1)
	require.Equal(t, "a", string(inA.Kvs[0].Value))
	require.Empty(t, inB.Kvs)
	require.EqualValues(t, 1, inB.Header.Revision)
	require.NotEqual(t, inA.Header.ClusterId, inB.Header.ClusterId)
	require.Equal(t, "native", string(c.get(1, "k").Value))

	list := &etcdpb.MemberListResponse{}
	c.await("all nodes are listed", func() bool {
		return b.Call(t.Context(), etcdtest.MemberList, &etcdpb.Empty{}, list) == nil && len(list.Members) == 3
	})
	for _, m := range list.Members {
		require.Equal(t, []string{"http://" + c.servers[env.NodeID(m.ID)].EtcdAddr("b")}, m.ClientURLs)
		require.Equal(t, []string{"http://" + c.servers[env.NodeID(m.ID)].cfg.Members[env.NodeID(m.ID)]}, m.PeerURLs)
	}
}

// Goal: a cluster below the feature level says what to do.
func TestKeyspacesNeedTheirFeatureLevel(t *testing.T) {
	inVirtualTime(t, testKeyspacesNeedTheirFeatureLevel)
}

func testKeyspacesNeedTheirFeatureLevel(t *testing.T) {
	c := startCluster(t, 1, func(cfg *Config) {
		withKeyspaces(cfg)
		cfg.Tuning.MaxLevel = feature.LevelBounds
	})
	a := c.etcdClient(1, "a", nil)
	for method, req := range map[etcdtest.Method]proto.Message{etcdtest.Put: putRequest("k", ""), etcdtest.Range: everything()} {
		var err error
		c.await("the node responds", func() bool {
			err = a.Call(t.Context(), method, req, &etcdpb.Empty{})
			return status.Code(err) != codes.Unavailable
		})
		requireStatus(t, err, codes.FailedPrecondition, "holdfast cluster upgrade")
	}
}

// Goal: bad input gets a clear error over both protocols, and changes nothing.
func TestEtcdRejectsBadInput(t *testing.T) {
	t.Parallel()
	c := etcdCluster(t, 1)
	a := c.etcdClient(1, "a", nil)
	nested := func(depth int) *etcdpb.TxnRequest {
		txn := &etcdpb.TxnRequest{Success: []*etcdpb.RequestOp{{RequestRange: everything()}}}
		for range depth - 1 {
			txn = &etcdpb.TxnRequest{Success: []*etcdpb.RequestOp{{RequestTxn: txn}}}
		}
		return txn
	}
	bothProtocols(t, func(t *testing.T, json bool) {
		a.JSON = json
		call := func(m etcdtest.Method, req proto.Message) error {
			return a.Call(t.Context(), m, req, &etcdpb.TxnResponse{})
		}
		requireStatus(t, call(etcdtest.Put, putRequest("", "")), codes.InvalidArgument, "etcdserver: key is not provided")
		requireStatus(t, call(etcdtest.Put, putRequest(strings.Repeat("k", keyspace.MaxKey+1), "")), codes.InvalidArgument, "4096 bytes")
		for _, size := range []int{keyspace.DefaultRequest, 5 << 20} {
			err := call(etcdtest.Put, putRequest("k", strings.Repeat("v", size)))
			requireStatus(t, err, codes.InvalidArgument, "etcdserver: request is too large")
		}
		require.NoError(t, call(etcdtest.Txn, nested(15)))
		require.Equal(t, codes.InvalidArgument, status.Code(call(etcdtest.Txn, nested(16))))
		requireStatus(t, call(etcdtest.Method{Name: "Cluster/MemberRemove", Path: "cluster/member/remove"}, &etcdpb.Empty{}), codes.Unimplemented, "holdfast cluster remove")
		requireStatus(t, call(etcdtest.Method{Name: "Auth/RoleAdd", Path: "auth/role/add"}, &etcdpb.Empty{}), codes.Unimplemented, "holdfast access")
		requireStatus(t, call(etcdtest.Authenticate, &etcdpb.AuthenticateRequest{Name: "a"}), codes.FailedPrecondition, "authentication is not enabled")
	})
	post := func(body, origin string) (int, string) {
		req := must(http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+c.servers[1].EtcdAddr("a")+"/v3/kv/put", strings.NewReader(body)))
		req.Header.Set("Origin", origin)
		req.Close = true
		resp := must(http.DefaultClient.Do(req))
		defer resp.Body.Close()
		return resp.StatusCode, string(must(io.ReadAll(resp.Body)))
	}
	for _, body := range []string{"", "{", "[]", `{"key":"not base64"}`, `{"key":"aw==","lease":"x"}`, strings.Repeat("[", 100_000)} {
		code, text := post(body, "")
		require.Equal(t, http.StatusBadRequest, code, text)
	}
	code, _ := post(`{"key":"aw=="}`, "http://example.com")
	require.Equal(t, http.StatusForbidden, code)

	// Unknown fields are ignored, and the largest request fits.
	code, text := post(`{"key":"aw==","future":[1]}`, "")
	require.Equal(t, http.StatusOK, code)
	require.Contains(t, text, `"revision":"2"`)
	largest := putRequest("k", strings.Repeat("v", keyspace.DefaultRequest-32))
	largest.ProtoReflect().SetUnknown(protowire.AppendBytes(protowire.AppendTag(nil, 99, protowire.BytesType), make([]byte, 100)))
	a.JSON = false
	etcdPut(t, a, largest)
}

// Goal: a client that is still sending gets its error at once, and no reset of its connection.
// Method: the rest of the body is more than the buffers of a connection hold.
func TestEtcdErrorsReachAClientThatIsStillSending(t *testing.T) {
	t.Parallel()
	c := etcdCluster(t, 1)
	rest := make([]byte, 32<<20)
	for _, header := range []string{"Connection: close", "Connection: keep-alive"} {
		conn := must(net.Dial("tcp", c.servers[1].EtcdAddr("a")))
		defer conn.Close()
		must(fmt.Fprintf(conn, "POST /v3/kv/put HTTP/1.1\r\nHost: a\r\n%s\r\nContent-Length: %d\r\n\r\n?", header, 1+len(rest)))
		resp := must(http.ReadResponse(bufio.NewReader(conn), nil))
		require.Equal(t, http.StatusBadRequest, resp.StatusCode, header)
		require.Contains(t, string(must(io.ReadAll(resp.Body))), `"code":3`, header)
		_, err := conn.Write(rest)
		require.NoError(t, err, header)
	}
}

// Goal: a range of many pages is complete, in one response and as a stream, and a watch that does
// not read costs little memory and misses nothing (STREAM-6).
func TestEtcdServesMoreThanItHolds(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, testEtcdServesMoreThanItHolds)
}

func testEtcdServesMoreThanItHolds(t *testing.T) {
	const keys, size = 96, 256 << 10
	c := etcdCluster(t, 1)
	a := c.etcdClient(1, "a", nil)
	var watches []func() (*etcdpb.WatchResponse, error)
	for _, a.JSON = range []bool{true, false} {
		next := etcdWatch(t, a, &etcdpb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}})
		require.True(t, must(next()).Created)
		watches = append(watches, next)
	}
	var last int64
	for i := range keys {
		last = etcdPut(t, a, &etcdpb.PutRequest{Key: fmt.Appendf(nil, "%03d", i), Value: bytes.Repeat([]byte{byte(i)}, size)})
	}
	require.Less(t, c.servers[1].etcd.HeldBytes(), int64(keys*size/2), "each watch has left %d bytes unread", keys*size)
	for _, next := range watches {
		for revision := int64(2); revision <= last; {
			for _, e := range must(next()).Events {
				require.Equal(t, revision, e.Kv.ModRevision)
				revision++
			}
		}
	}

	req, whole, streamed := everything(), &etcdpb.RangeResponse{}, &etcdpb.RangeResponse{}
	req.Limit = keys - 1
	c.retry(func(ctx context.Context) error { return a.Call(ctx, etcdtest.Range, req, whole) })
	require.True(t, whole.More && whole.Count == keys && len(whole.Kvs) == keys-1)
	next, parts := must(a.Open(t.Context(), etcdtest.RangeStream, req)), 0
	for part := (&etcdpb.RangeStreamResponse{}); next(part) == nil; parts++ {
		proto.Merge(streamed, part.RangeResponse)
	}
	require.Greater(t, parts, keys*size>>21)
	require.True(t, proto.Equal(whole, streamed))
}

// Goal: an idle watch gets periodic progress, and a lease that is not renewed takes its key along.
func TestEtcdWatchSeesProgressAndExpiry(t *testing.T) {
	inVirtualTime(t, testEtcdWatchSeesProgressAndExpiry)
}

func testEtcdWatchSeesProgressAndExpiry(t *testing.T) {
	c, _ := storeCluster(t, 1, func(cfg *Config) {
		withKeyspaces(cfg)
		cfg.EtcdProgressInterval = 100 * time.Millisecond
	})
	a := c.etcdClient(1, "a", nil)
	idle := etcdWatch(t, a, &etcdpb.WatchCreateRequest{Key: []byte("idle"), ProgressNotify: true})
	leased := etcdWatch(t, a, &etcdpb.WatchCreateRequest{Key: []byte("k"), Filters: []etcdpb.WatchCreateRequest_FilterType{etcdpb.WatchCreateRequest_NOPUT}})
	require.True(t, must(idle()).Created && must(leased()).Created)
	c.retry(func(ctx context.Context) error {
		lease := &etcdpb.LeaseResponse{}
		if err := a.Call(ctx, etcdtest.Grant, &etcdpb.LeaseGrantRequest{TTL: 1}, lease); err != nil {
			return err
		}
		return a.Call(ctx, etcdtest.Put, &etcdpb.PutRequest{Key: []byte("k"), Lease: lease.ID}, &etcdpb.PutResponse{})
	})
	deleted := must(leased()).Events[0]
	require.Equal(t, etcdpb.Event_DELETE, deleted.Type)
	for must(idle()).Header.Revision < deleted.Kv.ModRevision {
	}
}

// GATE-2, GATE-3. Method: one node is stopped, and another is killed.
func TestEtcdClientsAreSentElsewhere(t *testing.T) { inVirtualTime(t, testEtcdClientsAreSentElsewhere) }

func testEtcdClientsAreSentElsewhere(t *testing.T) {
	c := etcdCluster(t, 3)
	var watches [2][]func() (*etcdpb.WatchResponse, error)
	for id := range env.NodeID(2) {
		a := c.etcdClient(id+1, "a", nil)
		a.RequireLeader = true
		for _, a.JSON = range []bool{true, false} {
			next := etcdWatch(t, a, &etcdpb.WatchCreateRequest{Key: []byte("k")})
			require.True(t, must(next()).Created)
			watches[id] = append(watches[id], next)
		}
	}
	survivor := c.etcdClient(1, "a", nil)
	c.stop(2)
	c.kill(3)
	// Go clients resume after any other error than "no leader".
	for i, text := range []string{"no leader", "server stopped"} {
		for _, next := range watches[i] {
			_, err := next()
			requireStatus(t, err, codes.Unavailable, text)
		}
	}
	survivor.JSON = true
	requireStatus(t, survivor.Call(t.Context(), etcdtest.Range, everything(), &etcdpb.Empty{}), codes.Unavailable, "etcdserver: no leader")
}

// Goal: a full keyspace has etcd's error and alarm, stays ready, and recovers by itself.
func TestQuotaRaisesEtcdsAlarm(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 1)
		a := c.etcdClient(1, "a", nil)
		must(etcd.Send(t.Context(), c.connect(), "a", &etcdpb.Command{Quota: new(int64(5000))}))
		alarms := func() []*etcdpb.AlarmMember {
			resp := &etcdpb.AlarmResponse{}
			require.NoError(t, a.Call(t.Context(), etcdtest.Alarm, &etcdpb.AlarmRequest{}, resp))
			return resp.Alarms
		}
		for _, a.JSON = range []bool{false, true} {
			etcdPut(t, a, putRequest("k", strings.Repeat("v", 5000)))
			err := a.Call(t.Context(), etcdtest.Put, putRequest("more", ""), &etcdpb.PutResponse{})
			requireStatus(t, err, codes.ResourceExhausted, "etcdserver: mvcc: database space exceeded")
			require.Equal(t, etcdpb.AlarmMember_NOSPACE, alarms()[0].Alarm)
			require.Contains(t, etcdPage(t, a, "/health", http.StatusServiceUnavailable), "ALARM NOSPACE")
			etcdPage(t, a, "/health?exclude=NOSPACE", http.StatusOK)
			etcdPage(t, a, "/readyz", http.StatusOK)
			require.Contains(t, etcdPage(t, a, "/metrics", http.StatusOK), "\netcd_server_quota_backend_bytes 5000\n")
			etcdPut(t, c.etcdClient(1, "b", nil), putRequest("k", ""))

			require.NoError(t, a.Call(t.Context(), etcdtest.DeleteRange, &etcdpb.DeleteRangeRequest{Key: []byte("k")}, &etcdpb.Empty{}))
			c.await("the alarm ends", func() bool { return len(alarms()) == 0 })
		}
	})
}
