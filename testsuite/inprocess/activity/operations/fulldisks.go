package operations

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// fullDisks lets another program take most of the free space of a healed cluster. It checks
// what depends on the placement. The dialogs check which writes are rejected.
type fullDisks struct{ *operated }

// NewFullDisks fills the disks of a healed cluster.
func NewFullDisks(r *inprocess.Run) *inprocess.Activity {
	d := fullDisks{newOperated(r, "full disks")}
	if d.operated == nil {
		return nil
	}
	d.run.Cluster.LeaveFree(inprocess.RoomyDisk)
	r.Cluster.Configure = append(r.Cluster.Configure, func(_ *inprocess.Node, cfg *server.Config) { cfg.DiskReserve = inprocess.DiskReserve })
	return d.finale(d.play)
}

func (d fullDisks) play(ctx context.Context) error {
	if err := d.fillSome(ctx); err != nil {
		return err
	}
	d.run.Cluster.LeaveFree(inprocess.CriticalSpace)
	d.mayRestart()
	if err := d.requireAlarm(ctx, true); err != nil {
		return err
	}
	d.run.Cluster.LeaveFree(inprocess.RoomyDisk)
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
		n.Disk.ReportUsage(plan.Pick[uint64](d.random, inprocess.LowSpace, inprocess.CriticalSpace), inprocess.RoomyDisk)
		full = append(full, uint64(n.Number))
	}
	for i := range transactions {
		key := fmt.Sprint("full/one/", i)
		erase := client.Item{Kind: client.KindDelete, Key: fmt.Append(nil, "full/absent/", i)}
		// The partition with the most writes coordinates the transaction.
		items := []client.Item{erase, erase, {Kind: client.KindPut, Key: []byte(key)}}
		write := attempt(func(ctx context.Context) error { return inprocess.ErrorOf(d.native.Batch(ctx, items)) })
		err := inprocess.Persist(ctx, func(ctx context.Context) error {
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
