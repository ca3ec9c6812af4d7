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
	// MaxDeleteRangeKeys is the most keys that DeleteRange deletes.
	MaxDeleteRangeKeys = kvop.MaxDeletedKeys
	// deleteStep is the number of keys that DeleteRangeInSteps deletes at a time.
	deleteStep = 1000
)

// ErrRangeTooLarge means that DeleteRange has deleted nothing, because the range is too large to
// delete atomically. Such an error also matches ErrInvalid.
var ErrRangeTooLarge = errors.New("the range is too large to delete atomically")

// rangeTooLarge is a node's explanation of ErrRangeTooLarge.
type rangeTooLarge string

func (e rangeTooLarge) Error() string { return string(e) }

func (rangeTooLarge) Is(target error) bool { return target == ErrRangeTooLarge }

// DeleteRange atomically deletes the keys that the Prefix, From and To of keys select, and returns
// their number. It needs permission to read and write the range. The store's own records of leases
// and locks are never deleted.
//
// It fails with ErrRangeTooLarge if there are more than MaxDeleteRangeKeys keys, or if one
// partition has more than 64 MiB of these keys or 512 MiB of their values.
//
// A cluster below feature level 8 can delete only 127 keys atomically, and none below level 7. For
// larger ranges, DeleteRange then works like DeleteRangeInSteps.
func (c *Client) DeleteRange(ctx context.Context, keys ListSpec) (deleted int, err error) {
	keys = ListSpec{Prefix: keys.Prefix, From: keys.From, To: keys.To}
	res, err := c.Do(ctx, Op{Kind: core.DeleteRange, List: &keys})
	switch {
	case errors.Is(err, ErrInvalid), listUnsupported(err) && !errors.Is(err, ErrOutcomeUnknown):
		// Older nodes reject the operation in various ways. All nodes reject a range that is empty
		// or invalid, and a list tells the two apart.
		return c.deleteListed(ctx, keys)
	case err == nil && res.ConditionFailed:
		return 0, &Error{
			Outcome: Failed, Op: core.DeleteRange.String(), Cause: rangeTooLarge(res.Message),
			Hint: "nothing was deleted: delete narrower ranges, or use DeleteRangeInSteps", reason: core.ReasonInvalid,
		}
	}
	return res.Count, err
}

var errNotAtomic = errors.New("the range cannot be deleted in one transaction")

// deleteListed is DeleteRange for clusters below feature level 8.
func (c *Client) deleteListed(ctx context.Context, keys ListSpec) (deleted int, err error) {
	// The range itself is one item of the transaction.
	keys.KeysOnly, keys.Limit = true, min(cmp.Or(c.cfg.MaxBatch, kvop.PortableOps), kvop.PortableOps)-1
	if keys.Limit == 0 {
		return c.DeleteRangeInSteps(ctx, keys)
	}
	bounded, cancel := c.bounded(ctx)
	defer cancel()
	err = c.Txn(bounded, func(tx *Tx) error {
		listed, err := tx.List(keys)
		if listed.More {
			return errNotAtomic
		}
		items := DeleteItems(listed.Pairs)
		for _, it := range items {
			tx.Delete(it.Key)
		}
		deleted = len(items)
		return err
	})
	failed, ok := errors.AsType[*core.Error](err)
	switch {
	case errors.Is(err, errNotAtomic), ok && failed.Rejection == kvpb.Reason_FEATURE_LEVEL_TOO_LOW, listUnsupported(err):
		return c.DeleteRangeInSteps(ctx, keys)
	case err != nil:
		return 0, err
	}
	return deleted, nil
}

// DeleteRangeInSteps is DeleteRange for a range of any size. It is not atomic: it deletes 1,000
// keys at a time, in ascending order. Other clients may see a part of the keys deleted, and keys
// that are inserted meanwhile may remain. After an error, call it again to delete the rest. If ctx
// has no deadline, Config.RequestTimeout applies to each step.
func (c *Client) DeleteRangeInSteps(ctx context.Context, keys ListSpec) (deleted int, err error) {
	step := ListSpec{Prefix: keys.Prefix, From: keys.From, To: keys.To, KeysOnly: true, Relaxed: true}
	step.Limit = min(cmp.Or(c.cfg.MaxItems, deleteStep), deleteStep)
	for {
		listed, err := c.List(ctx, step)
		if items := DeleteItems(listed.Pairs); err == nil && len(items) > 0 {
			var results []ItemResult
			results, err = c.MultiPut(ctx, items)
			for i := range results {
				if results[i].Found {
					deleted++
				}
			}
		}
		if err != nil || !listed.More {
			return deleted, err
		}
		step.From = After(listed.Pairs[len(listed.Pairs)-1].Key)
	}
}

// DeleteItems returns the items that delete listed keys. It leaves out the store's own records of
// leases and locks, because deleting one could give a lock a second holder.
func DeleteItems(listed []Pair) (items []Item) {
	for i := range listed {
		if key := listed[i].Key; !kvop.IsReserved(key) {
			items = append(items, Item{Kind: KindDelete, Key: key})
		}
	}
	return items
}
