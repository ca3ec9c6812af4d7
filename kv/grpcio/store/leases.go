package store

import (
	"context"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// GrantLease implements the Store service.
func (s *Service) GrantLease(ctx context.Context, in *storepb.GrantLeaseRequest) (*storepb.GrantLeaseResponse, error) {
	ttl, invalid := duration("ttl_ms", in.TtlMs, service.MinLeaseTTL, kvop.MaxLeaseTTL)
	return serve(ctx, s, in, kvpb.RequestKind_WRITE, invalid, func(from service.Origin) (*storepb.GrantLeaseResponse, error) {
		id, err := s.service.GrantLease(ctx, from, ttl)
		return &storepb.GrantLeaseResponse{Lease: service.FormatLease(id)}, err
	})
}

// KeepAlive implements the Store service.
func (s *Service) KeepAlive(ctx context.Context, in *storepb.KeepAliveRequest) (*storepb.KeepAliveResponse, error) {
	id, invalid := parseLease(in.Lease)
	return serve(ctx, s, in, kvpb.RequestKind_WRITE, invalid, func(from service.Origin) (*storepb.KeepAliveResponse, error) {
		ttl, err := s.service.KeepAlive(ctx, from, id)
		return &storepb.KeepAliveResponse{TtlMs: milliseconds(ttl)}, err
	})
}

// GetLease implements the Store service.
func (s *Service) GetLease(ctx context.Context, in *storepb.GetLeaseRequest) (*storepb.GetLeaseResponse, error) {
	id, invalid := parseLease(in.Lease)
	return serve(ctx, s, in, kvpb.RequestKind_READ, invalid, func(from service.Origin) (*storepb.GetLeaseResponse, error) {
		ttl, remaining, err := s.service.GetLease(ctx, from, id)
		return &storepb.GetLeaseResponse{Found: ttl != 0, TtlMs: milliseconds(ttl), RemainingMs: milliseconds(remaining)}, err
	})
}

// RevokeLease implements the Store service.
func (s *Service) RevokeLease(ctx context.Context, in *storepb.RevokeLeaseRequest) (*storepb.RevokeLeaseResponse, error) {
	id, invalid := parseLease(in.Lease)
	return serve(ctx, s, in, kvpb.RequestKind_WRITE, invalid, func(from service.Origin) (*storepb.RevokeLeaseResponse, error) {
		found, err := s.service.RevokeLease(ctx, from, id)
		return &storepb.RevokeLeaseResponse{Found: found}, err
	})
}
