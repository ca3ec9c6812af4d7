package server

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// hourMs is a TTL or a wait that outlasts any test.
const hourMs = 3_600_000

// storeClient calls the Store service of one node. Its errors are of type *storeError.
type storeClient struct {
	storepb.StoreClient
	t *testing.T
}

// storeError is a gRPC error together with what its trailer says about the outcome.
type storeError struct {
	error
	notApplied bool
}

func (e *storeError) Unwrap() error { return e.error }

type trailerConn struct{ *grpc.ClientConn }

func (c trailerConn) Invoke(ctx context.Context, method string, in, out any, opts ...grpc.CallOption) error {
	var trailer metadata.MD
	if err := c.ClientConn.Invoke(ctx, method, in, out, append(opts, grpc.Trailer(&trailer))...); err != nil {
		return &storeError{err, strings.Join(trailer.Get(grpcio.OutcomeKey), "") == grpcio.OutcomeNotApplied}
	}
	return nil
}

func newStoreClient(t *testing.T, conn *grpc.ClientConn) storeClient {
	return storeClient{storepb.NewStoreClient(trailerConn{conn}), t}
}

// storeCluster starts a cluster whose calls do not time out, and returns a client for each node.
func storeCluster(t *testing.T, nodes int, tune func(*Config)) (*cluster, map[env.NodeID]storeClient) {
	c, clients := newCluster(t, nodes), map[env.NodeID]storeClient{}
	c.tune = func(cfg *Config) {
		cfg.Partitions, cfg.unaryTimeout = 4, hang
		if tune != nil {
			tune(cfg)
		}
	}
	for _, id := range sortedIDs(c.members) {
		c.start(id, true)
		clients[id] = newStoreClient(t, dialNode(t, c.members[id], nil))
	}
	c.awaitLevel()
	return c, clients
}

// must returns the response of a call that cannot fail.
func must[T any](resp T, err error) T {
	if err != nil {
		panic(err)
	}
	return resp
}

// requireRejected checks that a call has failed with a code and a text, and was not applied.
func requireRejected(t *testing.T, err error, code codes.Code, text string) {
	t.Helper()
	require.Equal(t, code, status.Code(err), "%v", err)
	require.ErrorContains(t, err, text)
	require.True(t, err.(*storeError).notApplied, "%v", err)
}

func (s storeClient) get(key string) *storepb.GetResponse {
	return must(s.Get(s.t.Context(), &storepb.GetRequest{Key: []byte(key)}))
}

func (s storeClient) put(key, value, lease string) error {
	return errOf(s.Put(s.t.Context(), &storepb.PutRequest{Key: []byte(key), Value: []byte(value), Lease: lease}))
}

func (s storeClient) ttl(key string) uint64 {
	return must(s.GetTTL(s.t.Context(), &storepb.GetTTLRequest{Key: []byte(key)})).TtlMs
}

func (s storeClient) count(prefix string) int {
	return int(must(s.List(s.t.Context(), &storepb.ListRequest{Prefix: []byte(prefix), CountOnly: true})).Count)
}

func (s storeClient) txn(conditions []*storepb.Condition, ops ...*storepb.Operation) (*storepb.TxnResponse, error) {
	return s.Txn(s.t.Context(), &storepb.TxnRequest{Conditions: conditions, Operations: ops})
}

func putOp(key, value, lease string) *storepb.Operation {
	return &storepb.Operation{Request: &storepb.Operation_Put{Put: &storepb.PutRequest{Key: []byte(key), Value: []byte(value), Lease: lease}}}
}

func getOp(key string) *storepb.Operation {
	return &storepb.Operation{Request: &storepb.Operation_Get{Get: &storepb.GetRequest{Key: []byte(key)}}}
}

func incrementOp(key string) *storepb.Operation {
	return &storepb.Operation{Request: &storepb.Operation_Increment{Increment: &storepb.IncrementRequest{Key: []byte(key), Delta: 1, KeepTtl: true}}}
}

func versionIs(key string, version uint64) []*storepb.Condition {
	return []*storepb.Condition{{Key: []byte(key), Expect: &storepb.Condition_Version{Version: version}}}
}

// The calls on keys work through any node, in sharded and unsharded clusters.
func TestStoreServesKeys(t *testing.T) {
	t.Parallel()
	forPartitions(t, []int{0, 4}, func(t *testing.T, partitions int) {
		_, via := storeCluster(t, 3, func(cfg *Config) { cfg.Partitions = partitions })
		checkStoreTTLs(t, via[1])
		checkStoreTxn(t, via[2])
		checkStoreRanges(t, via[3])
		checkStoreLease(t, via[1], via[2])
	})
}

func checkStoreTTLs(t *testing.T, s storeClient) {
	ctx, key := t.Context(), []byte("n")
	version := must(s.Put(ctx, &storepb.PutRequest{Key: key, Value: []byte("5"), TtlMs: hourMs})).Version
	require.Equal(t, version, s.get("n").Version)
	require.EqualValues(t, -2, must(s.Increment(ctx, &storepb.IncrementRequest{Key: key, Delta: -7, KeepTtl: true})).Value)
	require.InDelta(t, hourMs, s.ttl("n"), hourMs/2)
	set := must(s.SetTTL(ctx, &storepb.SetTTLRequest{Key: key, TtlMs: 1, IfNoTtl: true}))
	require.True(t, set.Found && !set.Changed)
	require.True(t, must(s.SetTTL(ctx, &storepb.SetTTLRequest{Key: key})).Changed)
	require.Zero(t, s.ttl("n"))
	require.True(t, must(s.Delete(ctx, &storepb.DeleteRequest{Key: key})).Found)
	require.False(t, must(s.SetTTL(ctx, &storepb.SetTTLRequest{Key: key, TtlMs: 1})).Found)
	must(s.Put(ctx, &storepb.PutRequest{Key: key, TtlMs: 1}))
	eventually(t, func() bool { return !s.get("n").Found })
}

func checkStoreTxn(t *testing.T, s storeClient) {
	var ops []*storepb.Operation
	for i := range 20 {
		ops = append(ops, putOp(fmt.Sprint("t", i), "text", ""))
	}
	resp := must(s.txn(versionIs("t0", 0), append(ops, incrementOp("sum"), getOp("t7"))...))
	require.True(t, resp.Succeeded)
	require.EqualValues(t, 1, resp.Results[20].GetIncrement().Value)
	require.Equal(t, "text", string(resp.Results[21].GetGet().Value))
	conditions := append(versionIs("t3", resp.Results[3].GetPut().Version),
		&storepb.Condition{Key: []byte("t4"), Expect: &storepb.Condition_Value{Value: []byte("text")}},
		&storepb.Condition{Key: []byte("none"), Expect: &storepb.Condition_Absent{Absent: true}})
	require.True(t, must(s.txn(conditions, incrementOp("sum"))).Succeeded)
	for _, c := range conditions {
		c.Key = []byte("sum")
		require.False(t, must(s.txn([]*storepb.Condition{c}, incrementOp("sum"), putOp("t1", "lost", ""))).Succeeded, "%v", c)
	}
	requireRejected(t, errOf(s.txn(nil, incrementOp("sum"), incrementOp("t2"))), codes.FailedPrecondition, `"t2"`)
	require.Equal(t, "2", string(s.get("sum").Value))
	require.Equal(t, "text", string(s.get("t1").Value))
}

func checkStoreRanges(t *testing.T, s storeClient) {
	ctx, prefix := t.Context(), []byte("r/")
	watch := must(s.Watch(ctx, &storepb.WatchRequest{Keys: [][]byte{[]byte("r/000")}}))
	for !must(watch.Recv()).Synced {
	}
	for batch := range 3 {
		var ops []*storepb.Operation
		for i := range 100 {
			ops = append(ops, putOp(fmt.Sprintf("r/%d%02d", batch, i), "v", ""))
		}
		must(s.txn(nil, ops...))
	}
	for reverse, ends := range map[bool][2]string{false: {"r/010", "r/299"}, true: {"r/299", "r/010"}} {
		var keys []string
		for req, more := (&storepb.ListRequest{Prefix: prefix, Start: []byte("r/010"), Limit: 128, Reverse: reverse}), true; more; {
			page := must(s.List(ctx, req))
			for _, e := range page.Entries {
				keys, req.After = append(keys, string(e.Key)), e.Key
			}
			more = page.More
		}
		require.Len(t, keys, 290)
		require.Equal(t, ends, [2]string{keys[0], keys[289]})
	}
	require.EqualValues(t, 10, must(s.DeleteRange(ctx, &storepb.DeleteRangeRequest{Prefix: prefix, End: []byte("r/010")})).Deleted)
	require.EqualValues(t, 290, must(s.DeleteRange(ctx, &storepb.DeleteRangeRequest{Prefix: prefix})).Deleted)
	require.Zero(t, s.count("r/"))
	require.True(t, s.get("t1").Found)
	var kinds []storepb.Event_Kind
	for len(kinds) < 2 {
		for _, e := range must(watch.Recv()).Events {
			kinds = append(kinds, e.Kind)
		}
	}
	require.Equal(t, []storepb.Event_Kind{storepb.Event_PUT, storepb.Event_DELETE}, kinds)
}

// PLAIN-2: bad requests are rejected with advice, and are marked as not applied.
func TestStoreRejectsBadRequests(t *testing.T) { inVirtualTime(t, testStoreRejectsBadRequests) }

func testStoreRejectsBadRequests(t *testing.T) {
	_, via := storeCluster(t, 1, nil)
	s, ctx, key := via[1], t.Context(), []byte("k")
	lease, unknown := s.grant(hourMs), putOp("k", "v", "")
	unknown.GetPut().ProtoReflect().SetUnknown([]byte{0xf8, 0x3f, 1})
	var writes []*storepb.Operation
	for i := range 1025 {
		writes = append(writes, putOp(fmt.Sprint("k", i), "", ""))
	}
	for text, err := range map[string]error{
		"the key is empty":           s.put("", "v", ""),
		"split it over several":      s.put("k", strings.Repeat("v", 1<<20+1), ""),
		"8388608":                    s.put("k", strings.Repeat("v", 9<<20), ""),
		"not the ID of a lease":      s.put("k", "v", "7"),
		"at most one of":             errOf(s.Put(ctx, &storepb.PutRequest{Key: key, TtlMs: 1, KeepTtl: true})),
		"ttl_ms must be between 0":   errOf(s.SetTTL(ctx, &storepb.SetTTLRequest{Key: key, TtlMs: 1 << 63})),
		"must be between 1000":       errOf(s.GrantLease(ctx, &storepb.GrantLeaseRequest{})),
		"must have 1 to 4096":        errOf(s.txn(nil)),
		"1024":                       errOf(s.txn(nil, writes...)),
		"condition 0: set version":   errOf(s.txn([]*storepb.Condition{{Key: key}}, writes[0])),
		"operation 1: set one of":    errOf(s.txn(nil, writes[0], &storepb.Operation{})),
		"PutRequest has a field":     errOf(s.txn(nil, unknown)),
		"set all_keys":               errOf(s.DeleteRange(ctx, &storepb.DeleteRangeRequest{})),
		"give the lower key first":   errOf(s.List(ctx, &storepb.ListRequest{Start: []byte("b"), End: []byte("a")})),
		"which is after its end":     errOf(s.DeleteRange(ctx, &storepb.DeleteRangeRequest{Start: []byte("b"), End: []byte("a")})),
		"the name of a lock":         errOf(s.lock(ctx, "", lease, 0)),
		"wait_ms must be between 0 ": errOf(s.lock(ctx, "job", lease, hourMs+1)),
	} {
		requireRejected(t, err, codes.InvalidArgument, text)
	}
	require.Zero(t, s.count("k"))
}

// A call that needs a higher feature level says how to get it, and the other calls work.
func TestStoreNamesTheMissingFeatureLevel(t *testing.T) {
	inVirtualTime(t, testStoreNamesTheMissingFeatureLevel)
}

func testStoreNamesTheMissingFeatureLevel(t *testing.T) {
	_, via := storeCluster(t, 1, func(cfg *Config) { cfg.Tuning.MaxLevel = feature.LevelRestore })
	s, ctx, key := via[1], t.Context(), []byte("k")
	require.NoError(t, s.put("k", "1", ""))
	// Each cluster hashes keys differently, so a few keys could all be in one partition.
	var puts []*storepb.Operation
	for _, key := range numberedKeys("spread", 32) {
		puts = append(puts, putOp(string(key), "", ""))
	}
	for i, err := range []error{
		errOf(s.Increment(ctx, &storepb.IncrementRequest{Key: key})),
		errOf(s.GetTTL(ctx, &storepb.GetTTLRequest{Key: key})),
		errOf(s.txn(nil, puts...)),
		errOf(s.GrantLease(ctx, &storepb.GrantLeaseRequest{TtlMs: hourMs})),
		errOf(s.lock(ctx, "job", "8000000000000001", 0)),
	} {
		require.Error(t, err, "call %d", i)
		requireRejected(t, err, codes.FailedPrecondition, "holdfast cluster upgrade")
	}
	require.EqualValues(t, 1, must(s.DeleteRange(ctx, &storepb.DeleteRangeRequest{AllKeys: true})).Deleted)
}

// PLAIN-2, PLAIN-5: without a majority, calls without a deadline end. A write that is marked as not
// applied never appears, and any other write is reported as unknown.
func TestStoreReportsOutcomesWithoutAMajority(t *testing.T) {
	inVirtualTime(t, testStoreReportsOutcomesWithoutAMajority)
}

func testStoreReportsOutcomesWithoutAMajority(t *testing.T) {
	c, via := storeCluster(t, 3, func(cfg *Config) { cfg.Partitions, cfg.unaryTimeout = 0, time.Second })
	leader := c.leader()
	s := via[leader]
	eventually(t, func() bool { return s.put("session", "", "") == nil })
	for id := range c.members {
		if id != leader {
			c.kill(id)
		}
	}
	var failed []string
	for i := 0; len(failed) == 0; i++ { // until the leader has stepped down
		key := fmt.Sprint("k", i)
		err := s.put(key, "", "")
		require.Error(t, err)
		if err.(*storeError).notApplied {
			requireRejected(t, err, codes.Unavailable, "holdfast status")
			failed = append(failed, key)
			continue
		}
		// A node that has noticed that it is cut off sends the client to another one.
		want := codes.Unknown
		if strings.Contains(err.Error(), service.ErrCutOff.Error()) {
			want = codes.Unavailable
		}
		require.Equal(t, want, status.Code(err), "%v", err)
		require.ErrorContains(t, err, "outcome unknown")
	}
	requireRejected(t, errOf(s.Get(t.Context(), &storepb.GetRequest{Key: []byte("k")})), codes.Unavailable, "not applied")
	for id := range c.members {
		if id != leader {
			c.start(id, false)
		}
	}
	require.False(t, must(c.patientClient().Get(t.Context(), []byte(failed[0]))).Found)
}

// GRPC-10: the values of a transaction count against the node's memory for clients, which is free
// again afterwards.
func TestStoreBoundsItsMemory(t *testing.T) { inVirtualTime(t, testStoreBoundsItsMemory) }

func testStoreBoundsItsMemory(t *testing.T) {
	c, via := storeCluster(t, 1, func(cfg *Config) { cfg.Tuning.MaxHeld = 2 << 20 })
	s := via[1]
	var gets []*storepb.Operation
	for i := range 48 {
		key := fmt.Sprint("k", i)
		require.NoError(t, s.put(key, strings.Repeat("v", 128<<10), ""))
		gets = append(gets, getOp(key))
	}
	require.Len(t, must(s.txn(nil, gets[:4]...)).Results, 4)
	requireRejected(t, errOf(s.txn(nil, gets...)), codes.ResourceExhausted, "too much data")
	eventually(t, func() bool { return c.servers[1].kv.HeldBytes() < 128<<10 })
}
