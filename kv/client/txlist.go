package client

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// MaxTxnListKeys is the most keys that the lists of one transaction may cover in total.
const MaxTxnListKeys = core.MaxTxnListKeys

// List is Client.List within a transaction. It sees the transaction's own writes, which have
// version 0, and it ignores ListSpec.Relaxed.
//
// The transaction commits only if no key in the range was inserted, changed or deleted meanwhile,
// so there are no phantoms. If a limit cuts the list short, only the keys up to the first omitted
// one count. A range counts as one item against Config.MaxBatch, and Get needs no further read or
// item for a key whose value or absence a list has shown.
//
// A commit locks the range briefly in every partition, unless the range lies within one key tag. It
// requires feature level 7. List fails with ErrInvalid if the transaction's lists would cover more
// than MaxTxnListKeys keys, or if it would have to return a value that Increment has changed.
func (tx *Tx) List(spec ListSpec) (Result, error) {
	if err := tx.beforeRead(); err != nil {
		return Result{}, err
	}
	for {
		res, known, err := tx.state.List(&spec)
		if invalid, ok := errors.AsType[*core.Error](err); ok {
			return Result{}, tx.client.errorOf(invalid, nil)
		}
		if known {
			return res, nil
		}
		step := tx.run.List(&spec)
		switch err := tx.fetch(&step); {
		case listUnsupported(err):
			return Result{}, fmt.Errorf("%w (a node is too old for lists in transactions: upgrade all nodes)", err)
		case err != nil:
			return Result{}, err
		}
	}
}
