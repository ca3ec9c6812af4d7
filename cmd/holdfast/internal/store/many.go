package store

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
)

// Mode is who may answer a read, and whether the answer may be stale.
type Mode uint8

// The modes.
const (
	// Fresh: the leader, linearizable.
	Fresh Mode = iota
	// Anywhere: any replica, still linearizable.
	Anywhere
	// Stale: any replica from its local state.
	Stale
)

func (m Mode) options() []client.Option {
	switch m {
	case Anywhere:
		return []client.Option{client.WithFollower()}
	case Stale:
		return []client.Option{client.WithStale()}
	}
	return nil
}

// Pair is a key with its value.
type Pair struct {
	Key, Value []byte
	// Version of the value, where it was read.
	Version uint64
	// TTL is the time until the key expires, or 0. PutMany applies it, and Sorted reports it.
	TTL time.Duration
	// Leased and TTLUnknown are set by Sorted: the key belongs to a lease, or a node is too old to
	// report TTLs.
	Leased, TTLUnknown bool
}

// ReadOne is how the read of one of many keys ended.
type ReadOne struct {
	Read
	Err error
}

// WrittenOne is how one of many puts ended.
type WrittenOne struct {
	Written
	Err error
}

// Page is a part of a scan.
type Page struct {
	// Pairs ascend by key. There may be none though there is a next page.
	Pairs []Pair
	// Next is where the next page begins, nil if this is the last one.
	Next []byte
}

// GetMany implements Store.
func (r *remote) GetMany(ctx context.Context, keys [][]byte, mode Mode) ([]ReadOne, error) {
	items, err := r.client.MultiGet(ctx, keys, mode.options()...)
	out := make([]ReadOne, len(items))
	for i := range items {
		it := &items[i]
		out[i] = ReadOne{Read{Found: it.Found, Value: it.Value, Version: it.Version, Place: placeOf(it)}, r.ended(it.Err)}
	}
	return out, r.ended(err)
}

// PutMany implements Store.
func (r *remote) PutMany(ctx context.Context, pairs []Pair) ([]WrittenOne, error) {
	puts := make([]client.Item, len(pairs))
	for i, p := range pairs {
		puts[i] = client.Item{Kind: client.KindPut, Key: p.Key, Value: p.Value, TTL: p.TTL}
	}
	items, err := r.client.MultiPut(ctx, puts)
	out := make([]WrittenOne, len(items))
	for i := range items {
		it := &items[i]
		out[i] = WrittenOne{Written{Version: it.Version, Place: placeOf(it)}, r.ended(it.Err)}
	}
	return out, r.ended(err)
}

// Scan implements Store.
func (r *remote) Scan(ctx context.Context, prefix, cursor []byte, limit int, mode Mode) (Page, error) {
	page, err := r.client.ScanPage(ctx, prefix, cursor, limit, mode.options()...)
	out := Page{Next: page.Next}
	for _, p := range page.Pairs {
		out.Pairs = append(out.Pairs, Pair{Key: p.Key, Value: p.Value, Version: p.Version})
	}
	return out, r.ended(err)
}

// Sorted implements Store.
func (r *remote) Sorted(ctx context.Context, prefix []byte, backward bool) iter.Seq2[Pair, error] {
	return func(yield func(Pair, error) bool) {
		taking, cancel := context.WithTimeout(ctx, r.timeout)
		s, err := r.client.Snapshot(taking)
		cancel()
		if err != nil {
			yield(Pair{}, r.ended(err))
			return
		}
		defer s.Close()
		for p, err := range s.Scan(ctx, prefix, backward) {
			if err != nil {
				if err = r.ended(err); EndingOf(err) == Unknown {
					err = &Error{Ending: NotApplied, Err: errors.Unwrap(err)} // it only reads
				}
			}
			if !yield(Pair{Key: p.Key, Value: p.Value, Version: p.Version, TTL: p.TTL, Leased: p.Leased, TTLUnknown: !s.HasTTLs()}, err) {
				return
			}
		}
	}
}

// RaiseVersions implements Store.
func (r *remote) RaiseVersions(ctx context.Context, newest uint64) error {
	return r.ended(r.client.RaiseVersions(ctx, newest))
}

func placeOf(it *client.ItemResult) Place {
	return Place{Partition: it.Partition, Index: it.Index, Node: it.Node}
}
