package keyspaces

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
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
// replicas has room for it. sizes has the StoredSize of each keyspace, reports are those of all
// nodes, and replace is as in Loader. The load itself reports whatever keeps the nodes from
// responding.
func CheckRoom(ctx context.Context, streams *style.Streams, conn *connect.Options, reports []nodestatus.Report, sizes map[string]int64, replace bool) error {
	level := nodestatus.Level(reports)
	if level < feature.LevelKeyspaces {
		return nil
	}
	ctx, err := connect.WithTLS(ctx, conn.TLSDir, conn.TokenFile, false)
	if err != nil {
		return err
	}
	targets, err := describe(ctx, conn, slices.Sorted(maps.Keys(sizes)))
	if err != nil {
		return nil
	}
	reports = nodestatus.WithUsage(ctx, reports)
	for _, k := range targets {
		if k.inUse() && !replace {
			continue // The load refuses to begin, whatever room there is.
		}
		if k.inUse() && level < feature.LevelReplacement {
			streams.Talk("warning: below feature level %d, keyspace %s loses its keys when the command begins, even if it then fails", feature.LevelReplacement, k.Name)
		}
		if err := k.checkRoom(reports, sizes[k.Name]); err != nil {
			return err
		}
	}
	return nil
}

// describe returns the current state of keyspaces, which need not exist.
func describe(ctx context.Context, conn *connect.Options, names []string) (all []listed, err error) {
	err = conn.WithCluster(ctx, listing, func(c *connect.Cluster) error {
		for _, name := range names {
			found, err := listIn(ctx, c, name)
			if err != nil {
				return err
			}
			if len(found) == 0 {
				found = []listed{{Name: name, Partition: partitionOf(c, name)}}
			}
			all = append(all, found...)
		}
		return nil
	})
	return all, err
}

// inUse reports whether a load would replace keys or leases that clients can see.
func (k *listed) inUse() bool { return k.Keys+k.Leases > 0 && !k.Loading }

func (k *listed) checkRoom(reports []nodestatus.Report, size int64) error {
	// The load begins by deleting what an unfinished one has left.
	size -= k.ReplacementBytes
	if k.Loading {
		size -= k.Bytes
	}
	short := lackingRoom(reports, k.Partition, size)
	if len(short) == 0 {
		return nil
	}
	next := "free some space on these disks, or enlarge them"
	if k.inUse() {
		next = fmt.Sprintf("the current keys (%s) stay until the new ones are complete, so there must be room for both: %s; or give up the current keys "+
			"with `holdfast keyspace drop %s`, and repeat the command a minute later", style.Size(k.Bytes+k.HistoryBytes), next, k.Name)
	}
	return exit.With(exit.Denied, fmt.Errorf("keyspace %s needs about %s, but above the disk reserve %s (nothing was written)",
		k.Name, style.Size(size), strings.Join(short, ", and ")), next)
}

// lackingRoom describes the voters of a partition that cannot grow by size, unless a majority is
// known to have room. Partition 0 stands for an unsharded cluster.
func lackingRoom(reports []nodestatus.Report, partition uint64, size int64) (short []string) {
	holds := func(g *kvpb.GroupStatus) bool { return partition == 0 || g.Group == partition }
	voters, withRoom := 0, 0
	for _, r := range reports {
		groups := r.Status.GetGroups()
		i := slices.IndexFunc(groups, holds)
		if i < 0 || !slices.Contains(groups[i].Voters, r.Status.Node) {
			continue
		}
		voters = max(voters, len(groups[i].Voters))
		disk := r.Status.GetDisk()
		room := max(int64(disk.GetFree())-int64(disk.GetReserve()), 0)
		if disk.GetSize() != 0 && room < size {
			short = append(short, fmt.Sprintf("node %d has %s free", r.Status.Node, style.Size(room)))
		} else {
			withRoom++
		}
	}
	if 2*withRoom > voters {
		return nil
	}
	return short
}
