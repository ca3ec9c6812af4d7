package server

import (
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// releasedClient uses snapshots like the releases up to c365d486, which do not say whether they
// know keyspaces.
type releasedClient struct {
	*cluster
	codec    encoding.CodecV2
	snapshot uint64
}

func (r *releasedClient) do(address string, req *kvpb.Request) (*kvpb.Response, error) {
	conn := must(dial.Node(address, r.env.dial))
	defer conn.Close()
	return kvpb.NewKVClient(conn).Do(r.t.Context(), req, grpc.ForceCodecV2(r.codec))
}

// take makes one attempt to take a snapshot, and returns nil if that fails.
func (r *releasedClient) take() []core.SnapshotPart {
	r.snapshot++
	address := r.servers[1].Addr()
	table := must(r.do(address, &kvpb.Request{Kind: kvpb.RequestKind_TABLE})).Table
	coordinator := core.NewSnapshotCoordinator(r.snapshot, table, []string{address})
	for {
		for _, call := range coordinator.Calls() {
			resp, _ := r.do(call.Address, call.Request) // an error counts as a lost response
			coordinator.Answered(&call, resp)
		}
		if parts, _, done := coordinator.Done(); done {
			return parts
		}
	}
}

// read takes a snapshot, and reads a page of each partition. Only backups set no limit.
func (r *releasedClient) read(limit uint32) error {
	var parts []core.SnapshotPart
	r.await("a snapshot is taken", func() bool {
		parts = r.take()
		return parts != nil
	})
	for _, p := range parts {
		resp, err := r.do(p.Address, &kvpb.Request{Kind: kvpb.RequestKind_SNAPSHOT_SCAN, Snapshot: r.snapshot, Partition: p.Partition, ScanLimit: limit})
		if err != nil {
			return err
		}
		require.Equal(r.t, kvpb.Code_OK, resp.Code)
	}
	return nil
}

// GRPC-17. Goal: only backups are refused, only those of programs that do not know keyspaces, and
// only once a keyspace has data. Method: gRPC's own codec skips the probe, as such a program does.
func TestBackupsThatWouldLackKeyspacesAreRefused(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := etcdCluster(t, 3)
		a := c.etcdClient(1, "a", nil)
		older := releasedClient{cluster: c, codec: encoding.GetCodecV2(grpcproto.Name)}
		require.NoError(t, older.read(0))

		etcdPut(t, a, putRequest("k", "v"))
		require.ErrorContains(t, older.read(0), "too old to back up")
		require.NoError(t, older.read(1000))
		knowing := releasedClient{cluster: c, codec: dial.Codec{}, snapshot: 1 << 32}
		require.NoError(t, knowing.read(0))
	})
}
