package service

import (
	"context"
	"slices"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// MaxKey and MaxValue are the default limits of keys and values, in the Go client and in the nodes.
const MaxKey, MaxValue = 4 << 10, 1 << 20

// CheckSizes returns an error if the key or a value of an item has an invalid size.
func CheckSizes(item *core.Item) error {
	op := kvop.Op{Key: item.Key, Value: item.Value, CondValue: item.ExpectValue}
	return op.CheckKeyAndValue(kvop.Limits{MaxKey: MaxKey, MaxValue: MaxValue})
}

// BatchKind returns the kind of request as which a batch is counted.
func BatchKind(items []core.Item) kvpb.RequestKind {
	switch {
	case !slices.ContainsFunc(items, func(it core.Item) bool { return it.Kind != core.Get }):
		return kvpb.RequestKind_READ
	case len(items) == 1:
		return kvpb.RequestKind_WRITE
	}
	return kvpb.RequestKind_TXN
}

// Batch executes items atomically. They may use the leases of this package. ConditionFailed is set
// if a condition does not hold. A lease that has ended and an impossible increment are errors.
func (s *Service) Batch(ctx context.Context, from Origin, items []core.Item) (res client.Result, err error) {
	ops := core.WireOps(items)
	call := Call{Request: Request{Kind: BatchKind(items)}, Permissions: func(p *auth.Permit) error { return p.CheckOps(ops) }}
	for _, op := range ops {
		call.Bytes += OpBytes + op.SizeVT()
	}
	var first kvop.Range
	if len(ops) > 0 {
		first.From = ops[0].Key
	}
	err = s.executeLogged(ctx, from, call, call.Kind.String(), first, func(ctx context.Context, x *Execution) error {
		if err := checkNotReserved(ops); err != nil {
			return err
		}
		leases, err := x.leasesOf(ctx, items)
		if err != nil {
			return err
		}
		for _, l := range leases {
			if err := x.attach(ctx, l.id, l.keys...); err != nil {
				return err
			}
		}
		res, err = x.Client.Batch(x.LimitReads(ctx), items)
		switch {
		case err != nil:
			return err
		case res.ConditionFailed && res.Message == "" && slices.ContainsFunc(ops, hasCondition):
			x.Result.Code = kvpb.Code_CONDITION_FAILED
			return nil
		case res.ConditionFailed:
			return x.whyImpossible(ctx, leases, res.Message)
		}
		for i := range items {
			if items[i].Kind == core.Get && !items[i].ReadTTL {
				x.Result.Bytes += len(res.Items[i].Value)
			}
		}
		return nil
	})
	return res, err
}

func hasCondition(op *kvpb.Op) bool { return op.Cond != kvpb.Condition_NONE }

// whyImpossible returns the error for a batch that has failed because of a lease or an increment.
// The node's message is only for people, so the leases are checked.
func (x *Execution) whyImpossible(ctx context.Context, leases []leasedKeys, message string) error {
	for _, l := range leases {
		if err := x.checkParts(ctx, l.id, l.keys); err != nil {
			return err
		}
	}
	return &Error{Code: Impossible, Message: message}
}

// checkNotReserved rejects writes of the store's own records, which would break a lease or a lock.
func checkNotReserved(ops []*kvpb.Op) error {
	for _, op := range ops {
		if kind, _ := kvop.KindOf(op.Kind); kind.Writes() && kvop.IsReserved(op.Key) {
			return Errorf(Invalid, "the key %.100q is the store's own record of a lease or a lock, and cannot be written or deleted: "+
				"leave it out, or call Unlock or RevokeLease", op.Key)
		}
	}
	return nil
}
