package inprocess

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

const (
	// roomyDisk is far from any shortage, and diskReserve is the least that a node accepts.
	roomyDisk   = 4 << 30
	diskReserve = 16 << 20
	// These keep their distance from the thresholds, because a node adds what its compactions will
	// free, and subtracts what its memtables will take.
	lowSpace      = diskReserve * 7 / 8
	criticalSpace = diskReserve * 3 / 8
	// A node needs a second to believe that more than half of its reserve is gone.
	shortageSettles = 2 * time.Second
)

// fullDisks lets another program take most of the free space of a healed cluster. It checks
// what depends on the placement. The dialogs check which writes are rejected.
type fullDisks struct{ *operated }

func newFullDisks(r *Run) *Activity {
	d := fullDisks{newOperated(r, "full disks")}
	if d.operated == nil {
		return nil
	}
	d.leaveFree(roomyDisk)
	r.Cluster.Configure = append(r.Cluster.Configure, func(_ *Node, cfg *server.Config) { cfg.DiskReserve = diskReserve })
	return d.finale(d.play)
}

func (d fullDisks) leaveFree(bytes uint64) {
	for _, n := range d.run.Cluster.Nodes {
		n.Disk.ReportUsage(bytes, roomyDisk)
	}
}

func (d fullDisks) play(ctx context.Context) error {
	if err := d.fillSome(ctx); err != nil {
		return err
	}
	d.leaveFree(criticalSpace)
	d.mayRestart()
	if err := d.requireAlarm(ctx, true); err != nil {
		return err
	}
	d.leaveFree(roomyDisk)
	return d.requireAlarm(ctx, false)
}

// fillSome fills one or two disks. It requires that they stop the puts to the partitions that have
// no majority without them, and to no others, whichever partition coordinates them. Other nodes
// learn of the shortage and of moved replicas by messages, so each result only has to be right
// eventually.
func (d fullDisks) fillSome(ctx context.Context) error {
	const transactions = 12
	var full []uint64
	for range 2 {
		n := d.anyNode()
		n.Disk.ReportUsage(plan.Pick[uint64](d.random, lowSpace, criticalSpace), roomyDisk)
		full = append(full, uint64(n.Number))
	}
	for i := range transactions {
		key := fmt.Sprint("full/one/", i)
		erase := client.Item{Kind: client.KindDelete, Key: fmt.Append(nil, "full/absent/", i)}
		// The partition with the most writes coordinates the transaction.
		items := []client.Item{erase, erase, {Kind: client.KindPut, Key: []byte(key)}}
		write := attempt(func(ctx context.Context) error { return errorOf(d.native.Batch(ctx, items)) })
		err := persist(ctx, func(ctx context.Context) error {
			fits, err := write.fits(ctx)
			if voters := d.votersOf(key); err == nil && fits != d.canGrow(voters, full) {
				return fmt.Errorf("the nodes %v are full, and a put to a partition with the voters %v was accepted: %t", full, voters, fits)
			}
			return err
		})
		if err != nil {
			return err
		}
		d.run.Count("writes beside one full disk checked", 1)
	}
	return nil
}

// canGrow reports whether a running majority of the voters has room, or no running voter is full.
func (d fullDisks) canGrow(voters, full []uint64) bool {
	var running, roomy int
	for _, id := range voters {
		if d.run.Cluster.Node(int(id)).Server() == nil {
			continue
		}
		running++
		if !slices.Contains(full, id) {
			roomy++
		}
	}
	return roomy > len(voters)/2 || roomy == running
}
