package service

import (
	"context"
	"errors"
	"time"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// maxListPairs and maxListBytes bound the result of List. Together with one large value it stays
	// below the 4 MiB that gRPC clients accept by default.
	maxListPairs, maxListBytes = 10_000, 2 << 20
	// maxLists bounds the calls of List that are executed at a time, each of which may hold a few
	// MiB from every node. The others wait for up to maxListWait.
	maxLists, maxListWait = 32, 5 * time.Second
	// maxRangeDeletes bounds the calls of DeleteRange that are executed at a time, each of which
	// may hold a few MiB of keys. The others wait.
	maxRangeDeletes = 16
	// maxRangeDeleteTime bounds a call of DeleteRange.
	maxRangeDeleteTime = 10 * time.Minute
)

func specBytes(spec *client.ListSpec) int { return len(spec.Prefix) + len(spec.From) + len(spec.To) }

// List returns the first keys of a range. It lowers the limits of spec to its own.
func (s *Service) List(ctx context.Context, from Origin, spec client.ListSpec) (res client.Result, err error) {
	if spec.Limit <= 0 || spec.Limit > maxListPairs {
		spec.Limit = maxListPairs
	}
	if spec.MaxBytes <= 0 || spec.MaxBytes > maxListBytes {
		spec.MaxBytes = maxListBytes
	}
	call := Call{
		Request:     Request{Kind: kvpb.RequestKind_RANGE, Bytes: specBytes(&spec)},
		Permissions: func(p *auth.Permit) error { return p.CheckRange(spec.Range(), auth.Read) },
	}
	err = s.executeLogged(ctx, from, call, "List", spec.Range(), func(ctx context.Context, x *Execution) (err error) {
		select {
		case s.lists <- struct{}{}:
			defer s.lists.Release()
		case <-time.After(maxListWait):
			return ErrOverloaded
		case <-ctx.Done():
			return ctx.Err()
		}
		res, err = x.Client.List(ctx, spec)
		for i := range res.Pairs {
			x.Result.Bytes += len(res.Pairs[i].Key) + len(res.Pairs[i].Value)
		}
		return err
	})
	return res, err
}

// DeleteRange deletes the keys of a range, atomically unless inSteps is set, and returns their
// number.
func (s *Service) DeleteRange(ctx context.Context, from Origin, spec client.ListSpec, inSteps bool) (deleted int, err error) {
	call := Call{
		Request:     Request{Kind: kvpb.RequestKind_TXN, Bytes: OpBytes + specBytes(&spec), Wait: maxRangeDeleteTime},
		Permissions: func(p *auth.Permit) error { return CheckRangeDelete(p, spec.Range()) },
	}
	err = s.executeLogged(ctx, from, call, "DeleteRange", spec.Range(), func(ctx context.Context, x *Execution) (err error) {
		if err := s.rangeDeletes.Acquire(ctx); err != nil {
			return err
		}
		defer s.rangeDeletes.Release()
		deleteRange := x.Client.DeleteRange
		if inSteps {
			deleteRange = x.Client.DeleteRangeInSteps
		}
		deleted, err = deleteRange(withoutDeadline{ctx}, spec)
		switch {
		case errors.Is(err, client.ErrRangeTooLarge):
			return Errorf(Impossible, "%s; nothing was deleted: delete narrower ranges, or set in_steps", describe(err, nil))
		case err != nil && deleted > 0:
			return Errorf(Unknown, "at least %d keys were deleted, and others may remain: %s", deleted, describe(err, context.Cause(ctx)))
		}
		return err
	})
	return deleted, err
}
