package client

import (
	"context"
	"iter"
	"slices"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// MultiGet reads several keys, in any partitions, and returns the results in the order of the keys.
// Each read is linearizable unless WithStale is given, but the reads are NOT atomic as a whole; use
// Batch for that. MultiGet also accepts WithFollower.
//
// If the error is not nil, the Outcome and Err of each result report whether that key was read.
func (c *Client) MultiGet(ctx context.Context, keys [][]byte, opts ...Option) ([]ItemResult, error) {
	items := make([]Item, len(keys))
	for i, key := range keys {
		items[i] = Item{Kind: core.Get, Key: key}
	}
	return c.multi(ctx, &Op{Kind: core.MultiGet, Items: items}, opts)
}

// MultiPut executes puts and deletes (KindPut, KindDelete) of distinct keys, in any partitions, and
// returns the results in the order of the items. It is NOT atomic: some items may be applied while
// others are not, and readers may see them at different times. Use Batch for atomic changes. Each
// item is applied at most once.
//
// If the error is not nil, the Outcome and Err of each result report whether that item succeeded,
// failed or has an unknown outcome. The error's own Outcome is Failed only if every item failed.
func (c *Client) MultiPut(ctx context.Context, items []Item, opts ...Option) ([]ItemResult, error) {
	return c.multi(ctx, &Op{Kind: core.MultiPut, Items: items}, opts)
}

func (c *Client) multi(ctx context.Context, op *Op, opts []Option) ([]ItemResult, error) {
	n := len(op.Items)
	res, err := c.do(ctx, op, opts)
	if e, ok := err.(*Error); ok && res.Items == nil {
		// The operation ended before it was split, so all items have the same outcome.
		res.Items = make([]ItemResult, n)
		for i := range res.Items {
			res.Items[i] = ItemResult{Outcome: e.Outcome, Err: e}
		}
	}
	return res.Items, err
}

// Page is one page of a scan.
type Page struct {
	// Pairs are in ascending key order. A page may be empty even though another page follows.
	Pairs []Pair
	// Next is the cursor of the next page, or nil after the last page. It can be stored and used by
	// other clients of the same cluster. It contains keys in plain text.
	Next []byte
	// Partition and Index are the log position at which the page was read.
	Partition, Index uint64
}

// ScanPage reads one page of the keys that begin with prefix; an empty prefix selects all keys.
// Pass a nil cursor for the first page, and Page.Next of the previous page after that. limit is the
// maximum number of pairs, or 0 to let the node decide; the node may always return fewer.
//
// Each page is a linearizable read of one partition, unless WithStale is given; WithFollower is
// accepted too. The pages together are NOT a consistent snapshot, so they may or may not reflect
// concurrent writes. A key that exists for the whole scan is returned exactly once, and no key is
// returned twice. Keys are in ascending order only within a partition. In a cluster with key tags,
// a prefix that contains a complete {tag} lies in a single partition.
func (c *Client) ScanPage(ctx context.Context, prefix, cursor []byte, limit int, opts ...Option) (Page, error) {
	res, err := c.do(ctx, &Op{Kind: core.Scan, Prefix: prefix, Cursor: cursor, Limit: limit}, opts)
	if err != nil {
		return Page{}, err
	}
	return Page{Pairs: res.Pairs, Next: res.Cursor, Partition: res.Partition, Index: res.Index}, nil
}

// Scan iterates over all keys that begin with prefix. It reads them page by page, with the
// guarantees of ScanPage, and stops after yielding an error. If ctx has no deadline,
// Config.RequestTimeout applies to each page. Use List for the keys in order.
func (c *Client) Scan(ctx context.Context, prefix []byte, opts ...Option) iter.Seq2[Pair, error] {
	return func(yield func(Pair, error) bool) {
		if len(opts) == 0 {
			pairs, complete, err := c.shortScan(ctx, prefix)
			if err != nil {
				yield(Pair{}, err)
				return
			}
			if complete {
				slices.Values(pairs)(func(p Pair) bool { return yield(p, nil) })
				return
			}
		}
		for cursor, more := []byte(nil), true; more; {
			page, err := c.ScanPage(ctx, prefix, cursor, 0, opts...)
			if err != nil {
				yield(Pair{}, err)
				return
			}
			for _, p := range page.Pairs {
				if !yield(p, nil) {
					return
				}
			}
			cursor, more = page.Next, page.Next != nil
		}
	}
}
