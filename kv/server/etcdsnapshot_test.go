package server

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// fillBeyondBuffers writes more than a connection can take of a snapshot that nobody reads.
func fillBeyondBuffers(t *testing.T, c etcdtest.Client) {
	for i := range 20 {
		etcdPut(t, c, putRequest(fmt.Sprint(i), strings.Repeat("v", 1<<20)))
	}
}

// stallSnapshot reads only the first response of a snapshot. finish reads the others.
func stallSnapshot(t *testing.T, c etcdtest.Client) (finish func() error) {
	next := must(c.Open(t.Context(), etcdtest.Snapshot, &etcdpb.Empty{}))
	require.NoError(t, next(&etcdpb.Empty{}))
	return func() (err error) {
		for err == nil {
			err = next(&etcdpb.Empty{})
		}
		return err
	}
}

// GATE-7: clients that stop reading keep neither the disk nor the next backup job waiting.
func TestStalledSnapshotsAreDeleted(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, func(t *testing.T) {
		const disk = 1 << 30
		d := onSmallDisks(t, 1, 2, disk)
		fillBeyondBuffers(t, d.big)
		first, second := stallSnapshot(t, d.big), stallSnapshot(t, d.big)
		began := time.Now()
		require.Len(t, must(etcdtest.ReadSnapshot(must(d.small.SaveSnapshot(t.Context())))), 1)
		require.Less(t, time.Since(began), 10*time.Second, "another keyspace does not wait")
		require.Len(t, must(etcdtest.ReadSnapshot(must(d.big.SaveSnapshot(t.Context())))), 21)
		require.Greater(t, time.Since(began), 30*time.Second, "a keyspace has only two files")
		time.Sleep(10 * time.Second)
		requireStatus(t, first(), codes.DeadlineExceeded, "has not read")
		requireStatus(t, second(), codes.DeadlineExceeded, "has not read")

		third := stallSnapshot(t, d.big)
		d.disks[1].ReportUsage(disk/4+disk/32, disk) // just above the reserve
		time.Sleep(time.Second)
		requireStatus(t, third(), codes.ResourceExhausted, "holdfast export")
		_, err := d.big.SaveSnapshot(t.Context())
		requireStatus(t, err, codes.ResourceExhausted, "holdfast export")
		etcdPut(t, d.big, putRequest("still", "writable"))
	})
}

// GATE-1: a snapshot needs the permission to read the whole keyspace, until its end.
func TestSnapshotNeedsAllKeysOfItsKeyspace(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, func(t *testing.T) {
		g := newGuardedKeyspaces(t)
		g.grant("job", "r", "etcd/a/")
		fillBeyondBuffers(t, g.etcdClient(1, "a", g.keys.opener(secure.Operator, "o")))
		for user, name := range map[string]string{"app": "a", "job": "b"} {
			_, err := g.etcdClient(1, name, g.keys.opener(secure.User, user)).SaveSnapshot(t.Context())
			requireStatus(t, err, codes.PermissionDenied, "permission denied")
		}
		job := g.etcdClient(1, "a", g.keys.opener(secure.User, "job"))
		require.Equal(t, io.EOF, stallSnapshot(t, job)())
		finish := stallSnapshot(t, job)
		g.act(kvpb.AccessAction_ACCESS_REVOKE, "user", "job", nil)
		requireStatus(t, finish(), codes.PermissionDenied, "permission denied")
	})
}

// A snapshot reads only the partition of its keyspace, and starts over if it loses that leader.
func TestExportSurvivesTheLossOfItsSource(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c, _ := storeCluster(t, 3, func(cfg *Config) {
			withKeyspaces(cfg)
			cfg.Partitions = 4
		})
		for i := range 3 {
			etcdPut(t, c.etcdClient(1, "a", nil), putRequest(fmt.Sprint(i), strings.Repeat("v", 1<<20)))
		}
		time.Sleep(time.Minute) // The leaders settle.
		native := c.client(client.Config{Endpoints: slices.Collect(maps.Values(c.members))})
		view := must(native.SnapshotPartition(t.Context(), []byte("a")))
		defer view.Close()
		require.Len(t, view.Parts(), 1)
		var stop sync.Once
		read := 0
		file, err := etcd.Export(t.Context(), native, "a", snapfile.Scratch{}, func(step string, _, _ int64) {
			stop.Do(func() {
				for id, s := range c.servers {
					if s.Addr() == view.Parts()[0].Address {
						c.stop(id)
					}
				}
			})
			if step == "reading" {
				read++
			}
		})
		require.NoError(t, err)
		defer file.Close()
		require.Equal(t, 3, file.Keys)
		require.Greater(t, read, 3, "the export has not started over")
	})
}
