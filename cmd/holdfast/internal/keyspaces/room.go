package keyspaces

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// StoredSize returns about how much disk space a loaded record takes before compression. A key is
// stored in its head and in its change.
func StoredSize(r *etcdpb.Record) int64 {
	const overhead = 32
	return overhead + int64(2*len(r.GetKv().GetKey())+len(r.GetKv().GetValue()))
}

// CheckRoom returns an error if a load would fail halfway, because no majority of the keyspace's
// replicas has room for its StoredSize. replace is as in Loader. The load itself reports whatever
// keeps the nodes from responding.
func CheckRoom(ctx context.Context, streams *style.Streams, conn *connect.Options, name string, size int64, replace bool) error {
	ctx, err := connect.WithTLS(ctx, conn.TLSDir, conn.TokenFile, false)
	if err != nil {
		return err
	}
	reports := nodestatus.QueryAll(ctx, conn.Endpoints)
	level := nodestatus.Level(reports)
	if level < feature.LevelKeyspaces {
		return nil
	}
	s := &commands{Options: *conn}
	var current listed
	if found, _ := s.list(ctx, name); len(found) > 0 {
		current = found[0]
	}
	replaces := replace && current.Keys+current.Leases > 0 && !current.Loading
	if replaces && level < feature.LevelReplacement {
		streams.Talk("warning: below feature level %d, keyspace %s loses its keys when the command begins, even if it then fails", feature.LevelReplacement, name)
	}
	// The load begins by deleting what an unfinished one has left.
	size -= current.ReplacementBytes
	if current.Loading {
		size -= current.Bytes
	}
	var partition uint64
	err = conn.WithCluster(ctx, "find the keyspace", func(c *connect.Cluster) error {
		if c.Table.GetPartitions() > 0 {
			partition = uint64(core.PartitionOf(c.Table, []byte(name)))
		}
		return nil
	})
	if err != nil {
		return nil
	}
	short := lackingRoom(nodestatus.WithUsage(ctx, reports), partition, size)
	if len(short) == 0 {
		return nil
	}
	next := "free some space on these disks, or enlarge them"
	if replaces {
		next = fmt.Sprintf("the current keys (%s) stay until the new ones are complete, so there must be room for both: %s; or give up the current keys "+
			"with `holdfast keyspace drop %s`, and repeat the command a minute later", style.Size(current.Bytes+current.HistoryBytes), next, name)
	}
	return exit.With(exit.Denied, fmt.Errorf("keyspace %s needs about %s, but above the disk reserve %s (nothing was written)",
		name, style.Size(size), strings.Join(short, ", and ")), next)
}

// lackingRoom describes the replicas of a partition that cannot grow by size, unless the others are
// a majority. Partition 0 stands for an unsharded cluster.
func lackingRoom(reports []nodestatus.Report, partition uint64, size int64) (short []string) {
	holds := func(g *kvpb.GroupStatus) bool { return partition == 0 || g.Group == partition }
	replicas := 0
	for _, r := range reports {
		if !slices.ContainsFunc(r.Status.GetGroups(), holds) {
			continue
		}
		replicas++
		disk := r.Status.GetDisk()
		room := max(int64(disk.GetFree())-int64(disk.GetReserve()), 0)
		if disk.GetSize() != 0 && room < size {
			short = append(short, fmt.Sprintf("node %d has %s free", r.Status.Node, style.Size(room)))
		}
	}
	if 2*len(short) < replicas {
		return nil
	}
	return short
}
