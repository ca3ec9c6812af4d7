package client

import (
	"cmp"
	"context"
	"errors"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// deleteStep is the number of keys that DeleteRange deletes at a time.
	deleteStep = 1000
	// defaultMaxBatch is the default of Config.MaxBatch.
	defaultMaxBatch = kvop.PortableOps
)

var errNotAtomic = errors.New("the range cannot be deleted in one transaction")

// DeleteRange deletes the keys that the Prefix, From and To of keys select, and returns their
// number. It needs permission to read and write the range.
//
// From feature level 7 on, fewer than Config.MaxBatch keys are deleted atomically. Otherwise
// DeleteRange works in steps, in ascending order. Other clients may then see a part of the keys
// deleted, and keys that are inserted meanwhile may remain. After an error, call it again to delete
// the rest. If ctx has no deadline, Config.RequestTimeout applies to each step.
func (c *Client) DeleteRange(ctx context.Context, keys ListSpec) (deleted int, err error) {
	keys = ListSpec{Prefix: keys.Prefix, From: keys.From, To: keys.To, KeysOnly: true}
	if deleted, err = c.deleteAtomically(ctx, keys); !errors.Is(err, errNotAtomic) {
		return deleted, err
	}
	return c.deleteInSteps(ctx, keys)
}

// deleteAtomically returns errNotAtomic if there are too many keys, or the cluster is too old.
func (c *Client) deleteAtomically(ctx context.Context, keys ListSpec) (deleted int, err error) {
	// The range itself is one item of the transaction.
	if keys.Limit = cmp.Or(c.cfg.MaxBatch, defaultMaxBatch) - 1; keys.Limit == 0 {
		return 0, errNotAtomic
	}
	ctx, cancel := c.bounded(ctx)
	defer cancel()
	err = c.Txn(ctx, func(tx *Tx) error {
		listed, err := tx.List(keys)
		if listed.More {
			return errNotAtomic
		}
		for _, p := range listed.Pairs {
			tx.Delete(p.Key)
		}
		deleted = listed.Count
		return err
	})
	if failed, ok := errors.AsType[*core.Error](err); ok && failed.Rejection == kvpb.Reason_FEATURE_LEVEL_TOO_LOW || listUnsupported(err) {
		return 0, errNotAtomic
	}
	if err != nil {
		return 0, err
	}
	return deleted, nil
}

func (c *Client) deleteInSteps(ctx context.Context, step ListSpec) (deleted int, err error) {
	step.Limit, step.Relaxed = min(cmp.Or(c.cfg.MaxItems, deleteStep), deleteStep), true
	for {
		listed, err := c.List(ctx, step)
		if err != nil || len(listed.Pairs) == 0 {
			return deleted, err
		}
		items := make([]Item, len(listed.Pairs))
		for i, p := range listed.Pairs {
			items[i] = Item{Kind: KindDelete, Key: p.Key}
		}
		results, err := c.MultiPut(ctx, items)
		for i := range results {
			if results[i].Found {
				deleted++
			}
		}
		if err != nil || !listed.More {
			return deleted, err
		}
		step.From = After(items[len(items)-1].Key)
	}
}
