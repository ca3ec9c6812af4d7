package service

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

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
	// Cluster is the ID of the cluster that granted the lease, or 0 if that is unknown.
	Cluster uint64 `json:"cluster,omitempty"`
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

func recordKey(id uint64) []byte { return []byte(core.LeaseRecordPrefix + FormatLease(id)) }

func (l *lease) key() []byte { return recordKey(l.id) }

func (l *lease) ttl() time.Duration { return time.Duration(l.TTLMs) * time.Millisecond }

func (r *record) encode() []byte {
	data, _ := json.Marshal(r) // all fields can be encoded
	return data
}

// belongsTo reports whether the lease was granted by this cluster. Otherwise the cluster was
// started from old data, which may lack keys and locks that the client relies on, so the lease has
// ended.
func (r *record) belongsTo(layout core.Layout) bool {
	return r.Cluster == 0 || layout.ClusterID() == 0 || r.Cluster == layout.ClusterID()
}

// decode reports whether data is a valid record. Nodes of older versions let clients overwrite one.
func (r *record) decode(data []byte) bool {
	return json.Unmarshal(data, r) == nil && r.TTLMs > 0 && r.TTLMs <= uint64(kvop.MaxLeaseTTL.Milliseconds()) && len(r.Keys) <= placement.MaxPartitions
}

// errLeaseRemains means that a lease has ended, but that some of its keys may still exist.
var errLeaseRemains = errors.New("the lease has ended, and is being deleted")

// findLease reads the record of a lease, and checks that the client may use the lease. If the lease
// has ended, it returns errLeaseRemains or errNoLease.
func (x *Execution) findLease(ctx context.Context, id uint64) (*lease, error) {
	layout, err := x.Client.Layout(ctx)
	if err != nil {
		return nil, err
	}
	l := &lease{id: id}
	res, err := x.Client.TTL(ctx, l.key())
	if err != nil {
		return nil, err
	}
	valid := res.TTL != 0 && l.decode(res.Value)
	if !valid && id&leaseTag != leaseTag {
		return nil, errNoLease
	}
	if err := x.authorizeLease(l.Owner, l.Keys); err != nil {
		return nil, err
	}
	if !valid || !l.belongsTo(layout) {
		return nil, errLeaseRemains
	}
	l.version, l.remaining = res.Version, res.TTL
	return l, nil
}

// readLease is like findLease, but deletes what remains of a lease that has ended, and then returns
// errNoLease (PLAIN-6).
func (x *Execution) readLease(ctx context.Context, id uint64) (*lease, error) {
	l, err := x.findLease(ctx, id)
	if err == errLeaseRemains {
		err = x.ended(ctx, id)
	}
	return l, err
}

// leasedKeys is a lease that a batch uses, with one of its keys for each partition.
type leasedKeys struct {
	id   uint64
	keys [][]byte
}

// leasesOf returns the leases that the items of a batch use.
func (x *Execution) leasesOf(ctx context.Context, items []core.Item) (leases []leasedKeys, err error) {
	if !slices.ContainsFunc(items, func(it core.Item) bool { return it.Lease != 0 }) {
		return nil, nil
	}
	layout, err := x.Client.Layout(ctx)
	if err != nil {
		return nil, err
	}
	type part struct {
		lease     uint64
		partition int
	}
	seen := map[part]bool{}
	for _, it := range items {
		p := part{it.Lease, layout.PartitionOf(it.Key)}
		if it.Lease == 0 || seen[p] {
			continue
		}
		seen[p] = true
		at := slices.IndexFunc(leases, func(l leasedKeys) bool { return l.id == it.Lease })
		if at < 0 {
			at, leases = len(leases), append(leases, leasedKeys{id: it.Lease})
		}
		leases[at].keys = append(leases[at].keys, it.Key)
	}
	return leases, nil
}

// attach makes sure that a lease has a part in the partition of each key. It creates a part and
// adds it to the record in one transaction (PLAIN-3).
func (x *Execution) attach(ctx context.Context, id uint64, keys ...[]byte) error {
	layout, err := x.Client.Layout(ctx)
	if err != nil {
		return err
	}
	for {
		l, err := x.readLease(ctx, id)
		if err != nil {
			return err
		}
		hasPart := map[int]bool{}
		for _, key := range l.Keys {
			hasPart[layout.PartitionOf(key)] = true
		}
		missing := slices.IndexFunc(keys, func(key []byte) bool { return !hasPart[layout.PartitionOf(key)] })
		if missing < 0 {
			return nil
		}
		key := keys[missing]
		l.Keys = append(l.Keys, key)
		value := l.encode()
		if len(value) > MaxValue {
			return Errorf(Impossible, "the lease has too many long keys: use another lease for this key")
		}
		items := []core.Item{{Kind: core.CASVersion, Key: l.key(), ExpectVersion: l.version, Value: value, Lease: id}}
		// The part with the record exists already, and to begin it again would renew it.
		isNew := !layout.SamePartition(key, l.key())
		if isNew {
			items = []core.Item{
				{Kind: core.BeginLease, Key: key, Lease: id, TTL: l.ttl()},
				{Kind: core.CASVersion, Key: l.key(), ExpectVersion: l.version, Value: value, KeepTTL: true},
			}
		}
		res, err := x.Client.Do(ctx, core.Op{Kind: core.Batch, LeaseUser: l.Owner.QuotaUser(), Items: items})
		switch {
		case err != nil:
			return notApplied(ctx, err)
		case !res.ConditionFailed:
			if isNew {
				x.service.late.add(l)
			}
			if missing == len(keys)-1 {
				return nil
			}
		case res.Message != "":
			return x.whyNotAttached(ctx, l)
		default: // Another call has changed the record.
		}
	}
}

var errTooManyLeases = Errorf(Overloaded, "the cluster or this user has too many leases: an operator can see them with `holdfast lease list`")

// whyNotAttached returns the error for a part that could not be created. Either the lease is just
// being deleted, or there is no room for another lease.
func (x *Execution) whyNotAttached(ctx context.Context, l *lease) error {
	return cmp.Or[error](x.checkParts(ctx, l.id, [][]byte{l.key()}), errTooManyLeases)
}

// maxParallelProbes bounds the probes that one call has in progress.
const maxParallelProbes = 16

// checkParts returns errNoLease if a lease has ended in the partition of one of the keys. That
// takes a log entry in each, so it is for calls that have already failed.
func (x *Execution) checkParts(ctx context.Context, id uint64, keys [][]byte) error {
	for some := range slices.Chunk(keys, maxParallelProbes) {
		errs := make([]error, len(some))
		var probes sync.WaitGroup
		for i, key := range some {
			probes.Go(func() { errs[i] = x.probePart(ctx, id, key) })
		}
		probes.Wait()
		if slices.Contains(errs, errLeaseRemains) {
			return x.ended(ctx, id)
		}
		if err := cmp.Or(errs...); err != nil {
			return notApplied(ctx, err)
		}
	}
	return nil
}

// probePart returns errLeaseRemains if a lease has ended in the partition of a key. No operation
// only reads a lease, and a renewal would extend it. The probe is therefore a batch that always
// fails: at the put if the lease has ended, and otherwise at the increment, which finds a text.
func (x *Execution) probePart(ctx context.Context, id uint64, key []byte) error {
	layout, err := x.Client.Layout(ctx)
	if err != nil {
		return err
	}
	// Nothing is written, so any key will do, except that reserved keys cannot be incremented.
	probe := layout.Near([]byte("probe/"+FormatLease(id)), key)
	res, err := x.Client.Batch(ctx, []core.Item{
		{Kind: core.Put, Key: probe, Value: []byte("text"), Lease: id},
		{Kind: core.Increment, Key: probe, Delta: 1},
		{Kind: core.Delete, Key: probe}, // Without this, a node with a full disk rejects the put.
	})
	if err == nil && !res.Items[1].Found {
		return errLeaseRemains
	}
	return err
}
