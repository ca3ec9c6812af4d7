package server_test

import (
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/kv/server/servertest"
)

// Goal: the allocations for a put and a get do not grow unnoticed, from the client through gRPC to
// the engine. Method: count those of the whole process during single operations. Timers and other
// background work only add to a count, so a low quantile does not depend on the load. The test
// must not be parallel.
func TestOperationsStayWithinTheirAllocations(t *testing.T) {
	if race.Enabled {
		t.Skip("the race detector changes what is allocated, so the test runs without it: make test")
	}
	endpoint := servertest.Start(t, 1, func(cfg *server.Config) { cfg.Partitions, cfg.Replicas = 4, 1 }).Endpoints()[0]
	c := servertest.Dial(t, endpoint)
	conn, err := dial.Node(endpoint, nil)
	require.NoError(t, err)
	defer conn.Close()
	store, ctx, key, value := storepb.NewStoreClient(conn), t.Context(), []byte("key"), make([]byte, 256)

	for _, op := range []struct {
		name           string
		objects, bytes uint64
		do             func() error
	}{
		{"put", 58, 5800, func() error { return errorOf(c.Put(ctx, key, value)) }},
		{"get", 57, 5200, func() error { return errorOf(c.Get(ctx, key)) }},
		{"Store.Put", 240, 18600, func() error { return errorOf(store.Put(ctx, &storepb.PutRequest{Key: key, Value: value})) }},
		{"Store.Get", 239, 17900, func() error { return errorOf(store.Get(ctx, &storepb.GetRequest{Key: key})) }},
	} {
		objects, bytes := allocations(t, op.do)
		t.Logf("%s: %d objects, %d bytes", op.name, objects, bytes)
		if objects > op.objects || bytes > op.bytes {
			t.Errorf("%s allocates %d objects with %d bytes, and its budget is %d with %d", op.name, objects, bytes, op.objects, op.bytes)
		}
	}
}

func errorOf[R any](_ R, err error) error { return err }

// allocations returns the lower quartile of what the process allocates from one call to the next.
func allocations(t *testing.T, do func() error) (objects, bytes uint64) {
	const calls = 200
	var counts, sizes [calls]uint64
	var before, after runtime.MemStats
	for i := range calls {
		err := do()
		runtime.ReadMemStats(&after)
		counts[i], sizes[i], before = after.Mallocs-before.Mallocs, after.TotalAlloc-before.TotalAlloc, after
		require.NoError(t, err)
	}
	slices.Sort(counts[:])
	slices.Sort(sizes[:])
	return counts[calls/4], sizes[calls/4]
}
