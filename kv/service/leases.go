package service

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// MinLeaseTTL leaves enough time for several attempts to renew a lease.
const MinLeaseTTL = time.Second

// leaseTag is set in the IDs of this package's leases. It tells them from the leases of the Go
// client when their record is gone.
const leaseTag = 0xffff << 48

var errNoLease = Errorf(NotFound, "the lease has expired or was revoked: grant a new one")

// FormatLease returns the text of a lease's ID, as it appears in keys.
func FormatLease(id uint64) string { return fmt.Sprintf("%016x", id) }

// leaseCall describes a call that names no key. It is authorized when the lease is known.
func leaseCall(kind kvpb.RequestKind) Call {
	return Call{Request: Request{Kind: kind}, Permissions: func(*auth.Permit) error { return nil }, Coordinates: true}
}

// authorizeLease checks that the client may currently use a lease (ACCESS-7), to which the given
// keys were attached.
func (x *Execution) authorizeLease(owner auth.LeaseOwner, keys [][]byte) error {
	if denied := x.from.Caller.Authorize(func(p *auth.Permit) error { return p.CheckLease(owner, keys) }); denied != nil {
		return denied
	}
	return nil
}

// GrantLease creates a lease that belongs to the caller, and returns its ID. ttl is a number of
// milliseconds between MinLeaseTTL and kvop.MaxLeaseTTL.
func (s *Service) GrantLease(ctx context.Context, from Origin, ttl time.Duration) (id uint64, err error) {
	who := from.Caller.Identity()
	l := &lease{id: rand.Uint64() | leaseTag, record: record{TTLMs: uint64(ttl.Milliseconds()), Owner: auth.LeaseOwner{Role: who.Role, Name: who.Name}}}
	return l.id, s.Execute(ctx, from, leaseCall(kvpb.RequestKind_WRITE), func(ctx context.Context, x *Execution) error {
		if err := x.authorizeLease(l.Owner, nil); err != nil {
			return err
		}
		layout, err := x.Client.Layout(ctx)
		if err != nil {
			return err
		}
		l.Cluster = layout.ClusterID()
		res, err := x.Client.Do(ctx, core.Op{Kind: core.Batch, LeaseUser: l.Owner.QuotaUser(), Items: []core.Item{
			{Kind: core.BeginLease, Key: l.key(), Lease: l.id, TTL: ttl},
			{Kind: core.PutIfAbsent, Key: l.key(), Value: l.encode(), Lease: l.id},
			// This fails at a feature level at which the other calls could not use the lease.
			{Kind: core.Get, Key: l.key(), ReadTTL: true},
		}})
		if err == nil && res.ConditionFailed {
			return errTooManyLeases
		}
		return err
	})
}

// KeepAlive renews a lease, and returns its TTL.
func (s *Service) KeepAlive(ctx context.Context, from Origin, id uint64) (ttl time.Duration, err error) {
	err = s.Execute(ctx, from, leaseCall(kvpb.RequestKind_WRITE), func(ctx context.Context, x *Execution) error {
		l, err := x.readLease(ctx, id)
		if err != nil {
			return err
		}
		ttl = l.ttl()
		return x.renew(ctx, id, append(l.Keys, l.key()))
	})
	return ttl, err
}

// GetLease returns the TTL of a lease and what remains of it. Both are 0 if the lease has ended.
func (s *Service) GetLease(ctx context.Context, from Origin, id uint64) (ttl, remaining time.Duration, err error) {
	err = s.Execute(ctx, from, leaseCall(kvpb.RequestKind_READ), func(ctx context.Context, x *Execution) error {
		l, err := x.readLease(ctx, id)
		if err == nil {
			ttl, remaining = l.ttl(), l.remaining
		}
		return unlessEnded(err)
	})
	return ttl, remaining, err
}

// RevokeLease ends a lease, and deletes its keys. found is set if anything was left of it.
func (s *Service) RevokeLease(ctx context.Context, from Origin, id uint64) (found bool, err error) {
	err = s.Execute(ctx, from, leaseCall(kvpb.RequestKind_WRITE), func(ctx context.Context, x *Execution) error {
		_, err := x.findLease(ctx, id)
		switch err {
		case nil:
			found, err = s.endLease(ctx, x.Client, id)
		case errLeaseRemains:
			found, err = x.awaitCleanup(ctx, id)
		default:
			return unlessEnded(err)
		}
		if err != nil {
			return Errorf(Unknown, "the lease may be partly revoked, so repeat the call: %s", describe(err, context.Cause(ctx)))
		}
		return nil
	})
	return found, err
}

// renew renews a lease in the partitions of the keys. A lease ends with its first part, so renew
// returns errNoLease if one of them is gone.
func (x *Execution) renew(ctx context.Context, id uint64, keys [][]byte) error {
	lost, err := x.Client.RenewLease(ctx, id, keys)
	if lost {
		return x.ended(ctx, id)
	}
	return err
}

// unlessEnded returns err, or nil if it only says that the lease has ended.
func unlessEnded(err error) error {
	if err == errNoLease {
		return nil
	}
	return err
}
