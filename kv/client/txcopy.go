package client

import "github.com/holdfastdb/holdfast/kv/client/core"

// beforeRead returns an error unless the transaction's function is running. It also takes the copy
// on which the retry of a read-only transaction runs.
func (tx *Tx) beforeRead() error {
	if tx.run == nil {
		return errTxFinished
	}
	reads := tx.run.ToCopy()
	if reads == nil {
		return nil
	}
	var state *core.Tx
	err := tx.client.runTxn(tx.ctx, false, func(copying *Tx) error {
		state = copying.state
		return copying.repeat(reads)
	})
	if err == nil { // otherwise the function reads from the cluster, and gets its own errors
		tx.run.UseCopy(state)
	}
	return nil
}

func (tx *Tx) repeat(reads *core.ReadSet) error {
	for _, spec := range reads.Lists {
		if _, err := tx.List(spec); err != nil {
			return err
		}
	}
	if err := tx.PrefetchWithTTL(reads.KeysWithTTL); err != nil {
		return err
	}
	_, err := tx.MultiGet(reads.Keys)
	return err
}
