package store

import (
	"cmp"
	"context"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// Lock implements the Store service.
func (s *Service) Lock(ctx context.Context, in *storepb.LockRequest) (*storepb.LockResponse, error) {
	id, invalidLease := parseLease(in.Lease)
	wait, invalidWait := duration("wait_ms", in.WaitMs, 0, service.MaxLockWait)
	return serve(ctx, s, in, kvpb.RequestKind_WRITE, cmp.Or(invalidLease, invalidWait), func(from service.Origin) (*storepb.LockResponse, error) {
		key, token, err := s.service.Lock(ctx, from, service.LockRequest{Name: in.Name, Lease: id, Value: in.Value, Wait: wait})
		if token == 0 {
			return &storepb.LockResponse{}, err
		}
		guard := &storepb.Condition{Key: key, Expect: &storepb.Condition_Version{Version: token}}
		return &storepb.LockResponse{Acquired: true, FencingToken: token, Guard: guard}, err
	})
}

// Unlock implements the Store service.
func (s *Service) Unlock(ctx context.Context, in *storepb.UnlockRequest) (*storepb.UnlockResponse, error) {
	id, invalid := parseLease(in.Lease)
	return serve(ctx, s, in, kvpb.RequestKind_WRITE, invalid, func(from service.Origin) (*storepb.UnlockResponse, error) {
		released, err := s.service.Unlock(ctx, from, in.Name, id, in.FencingToken)
		return &storepb.UnlockResponse{Released: released}, err
	})
}

// GetLock implements the Store service.
func (s *Service) GetLock(ctx context.Context, in *storepb.GetLockRequest) (*storepb.GetLockResponse, error) {
	return serve(ctx, s, in, kvpb.RequestKind_SCAN, nil, func(from service.Origin) (*storepb.GetLockResponse, error) {
		value, token, err := s.service.GetLock(ctx, from, in.Name)
		return &storepb.GetLockResponse{Held: token != 0, FencingToken: token, Value: value}, err
	})
}
