package client

import (
	"context"
	"iter"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// MultiGet reads many keys, in any partitions. Each read is linearizable unless WithStale is given
// (also WithFollower), but together they are NOT atomic. The results are in the order of the keys.
// If err is not nil, the Outcome and Err of each result tell whether that key was read.
func (c *Client) MultiGet(ctx context.Context, keys [][]byte, opts ...Option) ([]ItemResult, error) {
	items := make([]Item, len(keys))
	for i, key := range keys {
		items[i] = Item{Kind: core.Get, Key: key}
	}
	return c.multi(ctx, &Op{Kind: core.MultiGet, Items: items}, opts)
}

// MultiPut executes puts and erases (KindPut, KindDelete) of distinct keys, in any partitions. It
// is NOT atomic: some may be applied and others not, and others see them at different times; use
// Batch for atomic changes. Each item is applied at most once. The results are in the order of the
// items. If err is not nil, the Outcome and Err of each result tell whether that item is ok, failed
// or unknown; err is Failed only if all are.
func (c *Client) MultiPut(ctx context.Context, items []Item, opts ...Option) ([]ItemResult, error) {
	return c.multi(ctx, &Op{Kind: core.MultiPut, Items: items}, opts)
}

func (c *Client) multi(ctx context.Context, op *Op, opts []Option) ([]ItemResult, error) {
	n := len(op.Items)
	res, err := c.do(ctx, op, opts)
	if e, ok := err.(*Error); ok && res.Items == nil {
		// It ended before it was split, so all items have the same outcome.
		res.Items = make([]ItemResult, n)
		for i := range res.Items {
			res.Items[i] = ItemResult{Outcome: e.Outcome, Err: e}
		}
	}
	return res.Items, err
}

// Page is a part of a scan.
type Page struct {
	// Pairs ascend by key. They may be empty though there is a next page.
	Pairs []Pair
	// Next is the cursor of the next page, nil if this is the last one. It can be stored, and used
	// by other clients of the cluster. It contains keys in plain text.
	Next []byte
	// Partition and Index are the position in the log that the page was read at.
	Partition, Index uint64
}

// ScanPage reads a page of the keys with a prefix; an empty one selects all keys. cursor is nil for
// the first page, then Page.Next of the previous one. limit bounds the pairs of the page; with 0
// the node decides, and it may always return fewer.
//
// Each page is one linearizable read of one partition (unless WithStale; also WithFollower). The
// pages together are NOT a snapshot: concurrent writes may be seen or not. A key that exists from
// the first page to the last is returned exactly once, no key twice. Keys ascend only within a
// partition. In a cluster with key tags, a prefix with a whole {tag} is in one partition.
func (c *Client) ScanPage(ctx context.Context, prefix, cursor []byte, limit int, opts ...Option) (Page, error) {
	res, err := c.do(ctx, &Op{Kind: core.Scan, Prefix: prefix, Cursor: cursor, Limit: limit}, opts)
	if err != nil {
		return Page{}, err
	}
	return Page{Pairs: res.Pairs, Next: res.Cursor, Partition: res.Partition, Index: res.Index}, nil
}

// Scan reads all keys with a prefix, page by page, with the guarantees of ScanPage. It ends after
// an error, which is the last value. If ctx has no deadline, each page has Config.RequestTimeout.
func (c *Client) Scan(ctx context.Context, prefix []byte, opts ...Option) iter.Seq2[Pair, error] {
	return func(yield func(Pair, error) bool) {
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
