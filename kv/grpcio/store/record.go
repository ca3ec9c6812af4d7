package store

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// record is the stored description of a lease (PLAIN-3), in JSON. Nodes of all versions share this
// format.
type record struct {
	TTLMs uint64          `json:"ttl_ms"`
	Owner auth.LeaseOwner `json:"owner,omitzero"`
	// Keys has the first key that was attached in each partition. It routes the operations on that
	// part of the lease, and the client needs permission for it. The key itself may be gone.
	Keys [][]byte `json:"keys,omitempty"`
}

// lease is a lease whose record has been read.
type lease struct {
	record
	id uint64
	// version and remaining are the version and the remaining TTL of the record.
	version   uint64
	remaining time.Duration
}

func (l *lease) key() []byte { return []byte(core.LeaseRecordPrefix + formatLease(l.id)) }

func (l *lease) ttl() time.Duration { return time.Duration(l.TTLMs) * time.Millisecond }

func (r *record) encode() []byte {
	data, _ := json.Marshal(r) // all fields can be encoded
	return data
}

// decode reports whether data is a valid record. Clients that may write all keys can overwrite one.
func (r *record) decode(data []byte) bool {
	return json.Unmarshal(data, r) == nil && r.TTLMs > 0 && r.TTLMs <= milliseconds(kvop.MaxLeaseTTL) && len(r.Keys) <= placement.MaxPartitions
}

// readLease reads the record of a lease, and checks that the client may use the lease. It returns
// errNoLease if the lease has ended.
func (x *execution) readLease(ctx context.Context, id uint64) (*lease, error) {
	l := &lease{id: id}
	res, err := x.client.TTL(ctx, l.key())
	if err != nil {
		return nil, err
	}
	if !res.Found || res.TTL == 0 || !l.decode(res.Value) {
		return nil, errNoLease
	}
	l.version, l.remaining = res.Version, res.TTL
	if err := x.from.AuthorizeLease(l.Owner, l.Keys); err != nil {
		return nil, err
	}
	return l, nil
}

// attachAll prepares the leases that the items of a batch use.
func (x *execution) attachAll(ctx context.Context, items []core.Item) error {
	first := slices.IndexFunc(items, func(it core.Item) bool { return it.Lease != 0 })
	if first < 0 {
		return nil
	}
	layout, err := x.client.Layout(ctx)
	if err != nil {
		return err
	}
	key, ids := items[first].Key, []uint64{}
	for _, it := range items[first:] {
		if it.Lease != 0 && !layout.SamePartition(key, it.Key) {
			return invalidf("keys %.100q and %.100q both use a lease, but are in different partitions: "+
				"put them in separate calls or, in a cluster with key tags, give them the same {tag}", key, it.Key)
		}
		if it.Lease != 0 && !slices.Contains(ids, it.Lease) {
			ids = append(ids, it.Lease)
		}
	}
	for _, id := range ids {
		if err := x.attach(ctx, layout, id, key); err != nil {
			return err
		}
	}
	return nil
}

// attach makes sure that a lease has a part in the partition of key. It creates the part and adds
// it to the record in one transaction (PLAIN-3).
func (x *execution) attach(ctx context.Context, layout core.Layout, id uint64, key []byte) error {
	for {
		l, err := x.readLease(ctx, id)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(l.Keys, func(other []byte) bool { return layout.SamePartition(key, other) }) {
			return nil
		}
		l.Keys = append(l.Keys, key)
		value := l.encode()
		if len(value) > limits.MaxValue {
			return failf(codes.FailedPrecondition, "the lease has too many long keys: use another lease for this key")
		}
		res, err := x.client.Do(ctx, core.Op{Kind: core.Batch, LeaseUser: l.Owner.QuotaUser(), Items: []core.Item{
			{Kind: core.BeginLease, Key: key, Lease: id, TTL: l.ttl()},
			{Kind: core.CASVersion, Key: l.key(), ExpectVersion: l.version, Value: value, KeepTTL: true},
		}})
		switch {
		case err != nil:
			return notApplied(ctx, err)
		case !res.ConditionFailed:
			return nil
		case res.Message != "":
			return x.whyNotAttached(ctx, l)
		}
		// Another call has changed the record.
	}
}

var errTooManyLeases = failf(codes.ResourceExhausted, "the cluster or this user has too many leases: an operator can see them with `holdfast lease list`")

// whyNotAttached returns the error for a part that could not be created. Either the lease is just
// being deleted, or there is no room for another lease.
func (x *execution) whyNotAttached(ctx context.Context, l *lease) error {
	res, err := x.client.Do(ctx, core.Op{Kind: core.KeepLease, Key: l.key(), Lease: l.id})
	switch {
	case err != nil:
		return notApplied(ctx, err)
	case res.ConditionFailed:
		return errNoLease
	}
	return errTooManyLeases
}
