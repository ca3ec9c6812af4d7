package target

import (
	"context"

	"github.com/holdfastdb/holdfast/attack/process"
)

// Powered is a Store whose nodes can lose power, and with it the data that they have not synced.
type Powered interface {
	// CanLosePower returns nil if LosePower works, and otherwise the reason why it does not, such
	// as a kernel without the required features.
	CanLosePower() error
	// LosePower kills those of the nodes that run, all at once. It then takes unsynced data from
	// all the nodes, since a node that was killed earlier may have left some too. Even with an
	// error, the result lists the nodes that were killed.
	LosePower(ctx context.Context, ids ...uint64) ([]PowerLoss, error)
}

// PowerLoss is what a power loss did to one node.
type PowerLoss = process.PowerLoss
