package process

import (
	"context"
	"errors"
	"fmt"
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
}

// Powered is a node that can lose power.
type Powered struct {
	ID uint64
	// Group is nil if the node is down.
	Group *Group
	Disk  *disk.Disk
}

// stallTime is how long syncs hang before the power fails. A sync takes so little time that a power
// loss would otherwise rarely find a write that was acknowledged before its sync had returned. It
// is shorter than the usual election timeouts, and long enough for several operations.
const stallTime = 150 * time.Millisecond

// LosePower stalls the syncs of the nodes, kills them all at once, and rolls their files back to
// the last sync (GROUP-4). The end of the context only shortens the stall. Unless a node has no
// Disk, the result has an entry for each node, even with an error.
func LosePower(ctx context.Context, nodes ...Powered) ([]PowerLoss, error) {
	running := make([]bool, len(nodes))
	for i, n := range nodes {
		if n.Disk == nil {
			return nil, fmt.Errorf("node %d cannot lose power, because its syncs are not tracked", n.ID)
		}
		running[i] = n.Group != nil && !n.Group.Ended()
	}
	var groups []*Group
	for i, n := range nodes {
		if running[i] {
			n.Disk.Stall()
			groups = append(groups, n.Group)
		}
	}
	if len(groups) > 0 {
		sleep.For(ctx, stallTime)
	}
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
		}
	}
	return losses, errors.Join(errs...)
}
