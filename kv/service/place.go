package service

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

// place is the place of a lease in the queue of a lock, as one call of Lock sees it.
//
// Several calls can have the same place, because a client repeats a call whose response it has
// lost. The place belongs to the call that has last written the claim, a second key in the queue's
// partition. Only that call may give the place up (PLAIN-4).
type place struct {
	layout       core.Layout
	lease        uint64
	queue, claim []byte
	// call identifies this call in the claim.
	call []byte
	// key is the lease's key in the queue, or nil if this call has certainly written nothing. token
	// is its version.
	key   []byte
	token uint64
	// adopted is set if an earlier call has written key.
	adopted bool
}

func newPlace(layout core.Layout, name string, lease uint64) *place {
	// The name could be too long for the claim, or have a key tag.
	queue, digest := core.QueueOf(name), sha256.Sum256([]byte(name))
	claim := layout.Near(fmt.Appendf(recordKey(lease), "/%x", digest[:12]), queue)
	return &place{layout: layout, lease: lease, queue: queue, claim: claim, call: strconv.AppendUint(nil, rand.Uint64(), 36)}
}

// mayHaveTakenOver reports whether this call may have claimed the place of an earlier one. p is nil
// if the call has not got so far as to look for a place.
func (p *place) mayHaveTakenOver() bool { return p != nil && p.adopted && p.key != nil }

// prefix returns the prefix of the lease's keys in the queue.
func (p *place) prefix() []byte { return []byte(string(p.queue) + FormatLease(p.lease) + ".") }

// newKey returns a key for the queue that no other call uses. It has the form that core.IsLockKey
// recognizes.
func (p *place) newKey() []byte {
	for prefix := p.prefix(); ; {
		if key := strconv.AppendUint(prefix, rand.Uint64(), 36); p.layout.SamePartition(key, p.queue) {
			return key
		}
	}
}

// claimItems returns the batch that makes this call the owner of an existing place.
func (p *place) claimItems() []core.Item {
	return []core.Item{
		{Kind: core.Put, Key: p.claim, Value: p.call, Lease: p.lease},
		{Kind: core.RequireVersion, Key: p.key, ExpectVersion: p.token},
	}
}

// leaveItems returns the batch that gives the place up, unless it belongs to another call.
func (p *place) leaveItems() []core.Item {
	return []core.Item{
		{Kind: core.RequireValue, Key: p.claim, ExpectValue: p.call},
		{Kind: core.Delete, Key: p.key},
		{Kind: core.Delete, Key: p.claim},
	}
}

// entries returns the keys that the lease has in the queue, the earliest first. There is at most
// one, unless nodes of an older version have written them.
func (x *Execution) entries(ctx context.Context, p *place) (entries []core.Pair, err error) {
	const page, most = 16, 32
	for op := (core.Op{Kind: core.Scan, Prefix: p.prefix(), Key: p.queue, Limit: page}); ; {
		res, err := x.Client.Do(ctx, op)
		if err != nil {
			return nil, err
		}
		for _, pair := range res.Pairs {
			if core.InQueue(p.queue, pair.Key) {
				entries = append(entries, core.Pair{Key: pair.Key, Version: pair.Version})
			}
		}
		op.Cursor = res.Cursor
		if op.Cursor == nil || len(entries) >= most {
			slices.SortFunc(entries, func(a, b core.Pair) int { return cmp.Compare(a.Version, b.Version) })
			return entries, nil
		}
	}
}

// join takes over the place that the lease already has, or else adds it to the end of the queue.
func (x *Execution) join(ctx context.Context, p *place, value []byte) error {
	// The condition on the claim keeps concurrent calls from adding two places. A claim can exist
	// without a place, if somebody has deleted the key in the queue.
	claim := core.Item{Kind: core.PutIfAbsent, Key: p.claim, Value: p.call, Lease: p.lease}
	for {
		entries, err := x.entries(ctx, p)
		if err != nil {
			return err
		}
		var items []core.Item
		p.adopted = len(entries) > 0
		if p.adopted {
			p.key, p.token = entries[0].Key, entries[0].Version
			items = p.claimItems()
		} else {
			p.key = p.newKey()
			items = []core.Item{claim, {Kind: core.PutIfAbsent, Key: p.key, Value: core.QueueValue(p.lease, value), Lease: p.lease}}
		}
		res, err := x.Client.Batch(ctx, items)
		switch {
		case err != nil:
			if !errors.Is(err, client.ErrOutcomeUnknown) {
				p.key = nil
			}
			return err
		case !res.ConditionFailed:
			if !p.adopted {
				p.token = res.Items[1].Version
			}
			return nil
		}
		p.key = nil
		if res.Message != "" {
			return x.ended(ctx, p.lease)
		}
		claim.Kind, claim.ExpectVersion = core.PutIfAbsent, res.Items[0].Version
		if claim.ExpectVersion != 0 {
			claim.Kind = core.CASVersion
		}
	}
}

// confirm makes sure that a place at the front of the queue belongs to this call, and reports
// whether it still exists. A later call that has taken it over may not know that it is at the
// front, and could give it up.
func (x *Execution) confirm(ctx context.Context, p *place) (exists bool, err error) {
	res, err := x.Client.Get(ctx, p.claim)
	if err != nil || bytes.Equal(res.Value, p.call) {
		return err == nil, err
	}
	// The other call may have returned the lock already.
	p.adopted = true
	res, err = x.Client.Batch(ctx, p.claimItems())
	return err == nil && !res.ConditionFailed, err
}
