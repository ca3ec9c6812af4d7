package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// PowerLoss is what a power loss did to one node.
type PowerLoss struct {
	Node uint64
	// Killed is set if the node was running.
	Killed bool
	// Writes and Syncs count the calls on the node's files since its previous power loss. Writes is
	// 0 if nothing shows that the tracking worked.
	Writes, Syncs int64
	// LostBytes were rolled back in LostFiles, which are relative to the node's data directory.
	LostBytes int64
	LostFiles []string
	// Site is the call before which the node was stopped, or "" if it was stopped between calls.
	Site string
	// Undone has a sentence for each file and name that has not survived as the node left it.
	Undone []string
	// TookOld is as in disk.Loss.
	TookOld bool
}

// Powered is a node that can lose power.
type Powered struct {
	ID uint64
	// Group is nil if the node is down.
	Group *Group
	Disk  *disk.Disk
}

// pointPoll is the time between two looks at the disks of nodes that are about to crash.
const pointPoll = 2 * time.Millisecond

// AwaitCrashPoint arms the disks of running nodes, unless they are armed, and waits until one of
// them has stopped its node, or has waited long enough. It returns the site, or "".
func AwaitCrashPoint(ctx context.Context, aim disk.Aim, nodes ...Powered) (site string) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n Powered) bool { return n.Disk == nil || !n.running() })
	for _, n := range nodes {
		n.Disk.Arm(aim)
	}
	for due := len(nodes) == 0; !due; due = due || !sleep.For(ctx, pointPoll) {
		for _, n := range nodes {
			reached, ready := n.Disk.Due()
			site, due = cmp.Or(site, reached), due || ready || !n.running()
		}
	}
	return site
}

func (n Powered) running() bool { return n.Group != nil && !n.Group.Ended() }

// LosePower waits for a crash point, stalls the syncs of the nodes, kills them all at once, and
// leaves their files as a power loss may (GROUP-4). The end of the context only shortens the waits.
// Unless a node has no Disk, the result has an entry for each node, even with an error.
func LosePower(ctx context.Context, nodes ...Powered) ([]PowerLoss, error) {
	for _, n := range nodes {
		if n.Disk == nil {
			return nil, fmt.Errorf("node %d cannot lose power, because its syncs are not tracked", n.ID)
		}
	}
	AwaitCrashPoint(ctx, disk.PowerLoss, nodes...)
	running, sites := make([]bool, len(nodes)), make([]string, len(nodes))
	var groups []*Group
	var stall time.Duration
	for i, n := range nodes {
		if running[i] = n.running(); running[i] {
			stall, groups = max(stall, n.Disk.Stall()), append(groups, n.Group)
			sites[i], _ = n.Disk.Due()
		}
	}
	sleep.For(ctx, stall)
	errs := []error{Kill(groups...)}
	losses := make([]PowerLoss, len(nodes))
	for i, n := range nodes {
		loss, err := n.Disk.PowerLoss()
		if err != nil {
			errs = append(errs, fmt.Errorf("power loss of node %d: %w", n.ID, err))
		}
		losses[i] = PowerLoss{
			Node: n.ID, Killed: running[i] && n.Group.Killed(),
			Writes: loss.Writes, Syncs: loss.Syncs, LostBytes: loss.Bytes, LostFiles: loss.Files,
			Site: sites[i], Undone: loss.Undone, TookOld: loss.TookOld,
		}
	}
	return losses, errors.Join(errs...)
}
