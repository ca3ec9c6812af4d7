package keys

import (
	"bytes"
	"context"
	"iter"
	"slices"

	"github.com/holdfastdb/holdfast/kv/client"
)

// pairOverhead is about the memory that a client.Pair takes besides its key and value.
const pairOverhead = 64

// sortedScan lists keys in order with plain scans. It is for nodes that are too old for List, and
// users who may not take a cluster snapshot instead. Its result is not a point-in-time view.
type sortedScan struct {
	prefix   []byte
	backward bool
	// memory is about how many bytes of pairs one pass over the prefix returns. More data takes
	// several passes. A pass holds up to twice as much.
	memory int
	// pageSize limits the pairs in a page. With 0 the node decides.
	pageSize int
}

// all returns the pairs. It stops after an error.
func (o *sortedScan) all(ctx context.Context, cl *client.Client) iter.Seq2[client.Pair, error] {
	return func(yield func(client.Pair, error) bool) {
		var after []byte
		for {
			pairs, more, err := o.pass(ctx, cl, after)
			if err != nil {
				yield(client.Pair{}, err)
				return
			}
			for _, p := range pairs {
				if !yield(p, nil) {
					return
				}
			}
			if !more {
				return
			}
			after = pairs[len(pairs)-1].Key
		}
	}
}

func (o *sortedScan) compare(a, b []byte) int {
	if o.backward {
		return bytes.Compare(b, a)
	}
	return bytes.Compare(a, b)
}

// pass scans the whole prefix, and returns the first pairs in order after a key, or from the start
// if after is nil. more reports that further pairs did not fit.
func (o *sortedScan) pass(ctx context.Context, cl *client.Client, after []byte) (pairs []client.Pair, more bool, err error) {
	// Once pairs have been dropped, no key after last can be part of the result.
	var cursor, last []byte
	size := 0
	for {
		page, err := cl.ScanPage(ctx, o.prefix, cursor, o.pageSize)
		if err != nil {
			return nil, false, err
		}
		for _, p := range page.Pairs {
			if (after == nil || o.compare(p.Key, after) > 0) && (last == nil || o.compare(p.Key, last) < 0) {
				pairs, size = append(pairs, p), size+pairMemory(&p)
			}
		}
		cursor = page.Next
		if cursor != nil && size < 2*o.memory {
			continue
		}
		slices.SortFunc(pairs, func(a, b client.Pair) int { return o.compare(a.Key, b.Key) })
		if cursor == nil {
			return pairs, last != nil, nil
		}
		keep := len(pairs)
		for ; keep > 1 && size > o.memory; keep-- {
			size -= pairMemory(&pairs[keep-1])
		}
		pairs = slices.Delete(pairs, keep, len(pairs))
		last = pairs[keep-1].Key
	}
}

func pairMemory(p *client.Pair) int { return len(p.Key) + len(p.Value) + pairOverhead }
