package client

import (
	"context"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// TxUsage is the size of an attempt of a transaction.
type TxUsage = core.TxUsage

// Usage returns the size of the attempt so far, so that a function whose work depends on its input
// can stop before it exceeds a limit.
func (tx *Tx) Usage() TxUsage { return tx.state.Usage() }

// Context returns the context that was passed to Txn.
func (tx *Tx) Context() context.Context { return tx.ctx }
