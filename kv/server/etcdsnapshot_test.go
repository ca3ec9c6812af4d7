package server

import (
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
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

// GATE-7: clients that stop reading do not keep the next backup job waiting.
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
		require.Greater(t, time.Since(began), 30*time.Second, "a keyspace has only two snapshots")
		time.Sleep(10 * time.Second)
		requireStatus(t, first(), codes.DeadlineExceeded, "has not read")
		requireStatus(t, second(), codes.DeadlineExceeded, "has not read")
	})
}

// withoutReplica returns a node of a cluster with one replica that lacks that of the keyspace a,
// and the node that has it.
func (c *cluster) withoutReplica() (other, owner env.NodeID) {
	for _, id := range sortedIDs(c.members) {
		if replica := must(c.servers[id].openKeyspaceReplica(c.t.Context(), []byte("a"))); replica != nil {
			replica.Close()
			owner = id
		} else {
			other = id
		}
	}
	return other, owner
}

// GATE-7: a node with a replica needs no free space. Another one sorts large keyspaces in a file,
// which leaves the reserve alone.
func TestSnapshotsOnNearlyFullDisks(t *testing.T) {
	testsize.Require(t, testsize.Full)
	inVirtualTime(t, func(t *testing.T) {
		const size = 1 << 30
		disks := map[env.NodeID]*memfs.Disk{}
		c, _ := storeCluster(t, 3, func(cfg *Config) {
			withKeyspaces(cfg)
			cfg.Replicas = 1
			disks[cfg.Node] = memfs.NewDisk(1)
			disks[cfg.Node].SetCapacity(size)
			cfg.FS = storage.Files(disks[cfg.Node].Mount())
			cfg.Tuning.NoWriteStalls = true
		})
		fillBeyondBuffers(t, c.etcdClient(1, "a", nil))
		time.Sleep(time.Minute) // The replicas settle.
		otherID, ownerID := c.withoutReplica()
		other, owner := c.etcdClient(otherID, "a", nil), c.etcdClient(ownerID, "a", nil)
		require.Len(t, must(etcdtest.ReadSnapshot(must(other.SaveSnapshot(t.Context())))), 21)

		stalled := stallSnapshot(t, other)
		disks[otherID].ReportUsage(size/4+size/32, size) // This is just above the reserve.
		time.Sleep(time.Second)
		requireStatus(t, stalled(), codes.ResourceExhausted, "holdfast export")
		_, err := other.SaveSnapshot(t.Context())
		requireStatus(t, err, codes.ResourceExhausted, "holdfast export")
		etcdPut(t, other, putRequest("still", "writable"))

		disks[ownerID].ReportUsage(size/64, size)
		time.Sleep(time.Second)
		require.Len(t, must(etcdtest.ReadSnapshot(must(owner.SaveSnapshot(t.Context())))), 22)
	})
}

// GATE-7: the last node saves what it has, and says that this may be stale.
func TestSnapshotNeedsNoMajority(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		log := &output.Buffer{}
		c, _ := storeCluster(t, 3, func(cfg *Config) {
			withKeyspaces(cfg)
			cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
		})
		a := c.etcdClient(1, "a", nil)
		revision := etcdPut(t, c.etcdClient(2, "a", nil), putRequest("k", "v"))
		save := func() {
			records := must(etcdtest.ReadSnapshot(must(a.SaveSnapshot(t.Context()))))
			require.Len(t, records, 2)
			require.Equal(t, revision, records[0].Revision)
		}
		save()
		require.NotContains(t, log.String(), "may lack the latest writes")
		c.kill(2)
		c.kill(3)
		save()
		require.Contains(t, log.String(), "may lack the latest writes")
		time.Sleep(time.Minute) // The node now knows that it is cut off.
		a.JSON = true
		save()
	})
}

// etcdctl would repeat the call forever after UNAVAILABLE.
func TestSnapshotWithoutReplicaOrLeaderFails(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c, _ := storeCluster(t, 3, func(cfg *Config) {
			withKeyspaces(cfg)
			cfg.Replicas = 1
		})
		etcdPut(t, c.etcdClient(1, "a", nil), putRequest("k", "v"))
		time.Sleep(time.Minute) // The replicas settle.
		other, owner := c.withoutReplica()
		a := c.etcdClient(other, "a", nil)
		c.kill(owner)
		began := time.Now()
		_, err := a.SaveSnapshot(t.Context())
		requireStatus(t, err, codes.FailedPrecondition, "has no replica")
		require.Less(t, time.Since(began), 10*time.Second)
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
