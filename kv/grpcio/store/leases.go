package store

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// minLeaseTTL leaves enough time for several attempts to renew a lease.
const minLeaseTTL = time.Second

// leaseCall describes a call that names no key. It is authorized when the lease is known.
func leaseCall(in proto.Message, kind kvpb.RequestKind, invalid error) call {
	return call{in: in, invalid: invalid, request: &kvpb.Request{Kind: kind}, coordinates: true}
}

// GrantLease implements the Store service.
func (s *Service) GrantLease(ctx context.Context, in *storepb.GrantLeaseRequest) (*storepb.GrantLeaseResponse, error) {
	ttl, invalid := duration("ttl_ms", in.TtlMs, minLeaseTTL, kvop.MaxLeaseTTL)
	return serve(ctx, s, leaseCall(in, kvpb.RequestKind_WRITE, invalid), func(ctx context.Context, x *execution) (*storepb.GrantLeaseResponse, error) {
		l := &lease{id: rand.Uint64() | kvop.LeaseBit, record: record{TTLMs: in.TtlMs, Owner: x.from.AsLeaseOwner()}}
		if err := x.from.AuthorizeLease(l.Owner, nil); err != nil {
			return nil, err
		}
		res, err := x.client.Do(ctx, core.Op{Kind: core.Batch, LeaseUser: l.Owner.QuotaUser(), Items: []core.Item{
			{Kind: core.BeginLease, Key: l.key(), Lease: l.id, TTL: ttl},
			{Kind: core.Put, Key: l.key(), Value: l.encode(), Lease: l.id},
			// This fails at a feature level at which the other calls could not use the lease.
			{Kind: core.Get, Key: l.key(), ReadTTL: true},
		}})
		switch {
		case err != nil:
			return nil, err
		case res.ConditionFailed:
			return nil, errTooManyLeases
		}
		return &storepb.GrantLeaseResponse{Lease: formatLease(l.id)}, nil
	})
}

// KeepAlive implements the Store service.
func (s *Service) KeepAlive(ctx context.Context, in *storepb.KeepAliveRequest) (*storepb.KeepAliveResponse, error) {
	id, invalid := parseLease(in.Lease)
	return serve(ctx, s, leaseCall(in, kvpb.RequestKind_WRITE, invalid), func(ctx context.Context, x *execution) (*storepb.KeepAliveResponse, error) {
		l, err := x.readLease(ctx, id)
		if err != nil {
			return nil, err
		}
		lost, err := x.forParts(ctx, core.KeepLease, id, append(l.Keys, l.key()))
		if lost {
			// A lease ends with its first part. If this fails, the other parts expire later.
			_ = x.revoke(ctx, l)
			return nil, errNoLease
		}
		return &storepb.KeepAliveResponse{TtlMs: l.TTLMs}, err
	})
}

// GetLease implements the Store service.
func (s *Service) GetLease(ctx context.Context, in *storepb.GetLeaseRequest) (*storepb.GetLeaseResponse, error) {
	id, invalid := parseLease(in.Lease)
	return serve(ctx, s, leaseCall(in, kvpb.RequestKind_READ, invalid), func(ctx context.Context, x *execution) (*storepb.GetLeaseResponse, error) {
		l, err := x.readLease(ctx, id)
		if err != nil {
			return &storepb.GetLeaseResponse{}, unlessEnded(err)
		}
		return &storepb.GetLeaseResponse{Found: true, TtlMs: l.TTLMs, RemainingMs: milliseconds(l.remaining)}, nil
	})
}

// RevokeLease implements the Store service.
func (s *Service) RevokeLease(ctx context.Context, in *storepb.RevokeLeaseRequest) (*storepb.RevokeLeaseResponse, error) {
	id, invalid := parseLease(in.Lease)
	return serve(ctx, s, leaseCall(in, kvpb.RequestKind_WRITE, invalid), func(ctx context.Context, x *execution) (*storepb.RevokeLeaseResponse, error) {
		l, err := x.readLease(ctx, id)
		if err != nil {
			return &storepb.RevokeLeaseResponse{}, unlessEnded(err)
		}
		if err := x.revoke(ctx, l); err != nil {
			return nil, failf(codes.Unknown, "the lease may be partly revoked, so repeat the call: %s", describe(err, context.Cause(ctx)))
		}
		return &storepb.RevokeLeaseResponse{Found: true}, nil
	})
}

// unlessEnded returns err, or nil if it only says that the lease has ended.
func unlessEnded(err error) error {
	if err == errNoLease {
		return nil
	}
	return err
}

// revoke ends all parts of a lease. It deletes the record last, so that a call that fails can be
// repeated.
func (x *execution) revoke(ctx context.Context, l *lease) error {
	for {
		if _, err := x.forParts(ctx, core.EndLease, l.id, l.Keys); err != nil {
			return err
		}
		res, err := x.client.Batch(ctx, []core.Item{
			{Kind: core.RequireVersion, Key: l.key(), ExpectVersion: l.version},
			{Kind: core.Delete, Key: l.key()},
			{Kind: core.EndLease, Key: l.key(), Lease: l.id},
		})
		if err != nil || !res.ConditionFailed {
			return err
		}
		// Another call has added a part, or the record has expired.
		if l, err = x.readLease(ctx, l.id); err != nil {
			return unlessEnded(err)
		}
	}
}

// maxParallelParts bounds the operations that one call has in progress.
const maxParallelParts = 32

// forParts renews or ends a lease in the partitions of the keys. lost is set if one of these parts
// no longer exists.
func (x *execution) forParts(ctx context.Context, kind core.Kind, id uint64, keys [][]byte) (lost bool, err error) {
	var mu sync.Mutex
	var running sync.WaitGroup
	workers := min(len(keys), maxParallelParts)
	for first := range workers {
		running.Go(func() {
			for i := first; i < len(keys); i += workers {
				res, failed := x.client.Do(ctx, core.Op{Kind: kind, Key: keys[i], Lease: id})
				mu.Lock()
				if lost = lost || res.ConditionFailed; errors.Is(failed, client.ErrOutcomeUnknown) {
					err = failed
				}
				err = cmp.Or(err, failed)
				mu.Unlock()
			}
		})
	}
	running.Wait()
	return lost, err
}
