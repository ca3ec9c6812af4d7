package store

import (
	"context"
	"math/rand/v2"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
)

// minLeaseTTL leaves enough time for several attempts to renew a lease.
const minLeaseTTL = time.Second

// leaseTag is set in the IDs of this service's leases. It tells them from the leases of the Go
// client when their record is gone.
const leaseTag = 0xffff << 48

// leaseCall describes a call that names no key. It is authorized when the lease is known.
func leaseCall(in proto.Message, kind kvpb.RequestKind, invalid error) call {
	return call{in: in, invalid: invalid, request: &kvpb.Request{Kind: kind}, coordinates: true}
}

// GrantLease implements the Store service.
func (s *Service) GrantLease(ctx context.Context, in *storepb.GrantLeaseRequest) (*storepb.GrantLeaseResponse, error) {
	ttl, invalid := duration("ttl_ms", in.TtlMs, minLeaseTTL, kvop.MaxLeaseTTL)
	return serve(ctx, s, leaseCall(in, kvpb.RequestKind_WRITE, invalid), func(ctx context.Context, x *execution) (*storepb.GrantLeaseResponse, error) {
		l := &lease{id: rand.Uint64() | leaseTag, record: record{TTLMs: in.TtlMs, Owner: x.from.AsLeaseOwner()}}
		if err := x.from.AuthorizeLease(l.Owner, nil); err != nil {
			return nil, err
		}
		layout, err := x.client.Layout(ctx)
		if err != nil {
			return nil, err
		}
		l.Cluster = layout.ClusterID()
		res, err := x.client.Do(ctx, core.Op{Kind: core.Batch, LeaseUser: l.Owner.QuotaUser(), Items: []core.Item{
			{Kind: core.BeginLease, Key: l.key(), Lease: l.id, TTL: ttl},
			{Kind: core.PutIfAbsent, Key: l.key(), Value: l.encode(), Lease: l.id},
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
		lost, err := x.client.RenewLease(ctx, id, append(l.Keys, l.key()))
		if lost { // a lease ends with its first part
			return nil, x.ended(ctx, id)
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
		if _, err := x.findLease(ctx, id); err != nil && err != errLeaseRemains {
			return &storepb.RevokeLeaseResponse{}, unlessEnded(err)
		}
		found, err := s.endLease(ctx, x.client, id)
		if err != nil {
			return nil, failf(codes.Unknown, "the lease may be partly revoked, so repeat the call: %s", describe(err, context.Cause(ctx)))
		}
		return &storepb.RevokeLeaseResponse{Found: found}, nil
	})
}

// unlessEnded returns err, or nil if it only says that the lease has ended.
func unlessEnded(err error) error {
	if err == errNoLease {
		return nil
	}
	return err
}
