package store

import (
	"bytes"
	"context"
	"iter"
	"slices"
	"time"
)

// pairOverhead is about the memory that a Pair takes besides its key and value.
const pairOverhead = 64

// SortedScan lists keys in order with plain scans. It is for users who may read a prefix but may
// not take the cluster snapshot that Store.Sorted needs, so its result is not a point-in-time view.
type SortedScan struct {
	Prefix   []byte
	Backward bool
	// Timeout bounds the read of each page.
	Timeout time.Duration
	// Memory is about how many bytes of pairs one pass over the prefix returns. More data takes
	// several passes. A pass holds up to twice as much.
	Memory int
}

// All returns the pairs. It ends after an error.
func (o *SortedScan) All(ctx context.Context, s Store) iter.Seq2[Pair, error] {
	return func(yield func(Pair, error) bool) {
		var after []byte
		for {
			pairs, more, err := o.pass(ctx, s, after)
			if err != nil {
				yield(Pair{}, err)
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

func (o *SortedScan) compare(a, b []byte) int {
	if o.Backward {
		return bytes.Compare(b, a)
	}
	return bytes.Compare(a, b)
}

// pass scans the whole prefix, and returns the first pairs in order after a key, or from the start
// if after is nil. more reports that further pairs did not fit.
func (o *SortedScan) pass(ctx context.Context, s Store, after []byte) (pairs []Pair, more bool, err error) {
	// Once pairs have been dropped, no key after last can be part of the result.
	var cursor, last []byte
	size := 0
	for {
		reading, cancel := context.WithTimeout(ctx, o.Timeout)
		page, err := s.Scan(reading, o.Prefix, cursor, 0, Fresh)
		cancel()
		if err != nil {
			return nil, false, err
		}
		for _, p := range page.Pairs {
			if (after == nil || o.compare(p.Key, after) > 0) && (last == nil || o.compare(p.Key, last) < 0) {
				pairs, size = append(pairs, p), size+p.memory()
			}
		}
		if cursor = page.Next; cursor != nil && size < 2*o.Memory {
			continue
		}
		slices.SortFunc(pairs, func(a, b Pair) int { return o.compare(a.Key, b.Key) })
		if cursor == nil {
			return pairs, last != nil, nil
		}
		keep := len(pairs)
		for ; keep > 1 && size > o.Memory; keep-- {
			size -= pairs[keep-1].memory()
		}
		pairs = slices.Delete(pairs, keep, len(pairs))
		last = pairs[keep-1].Key
	}
}

func (p *Pair) memory() int { return len(p.Key) + len(p.Value) + pairOverhead }
