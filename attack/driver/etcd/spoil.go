package etcd

import (
	"context"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/internal/rpc"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// CanSpoil implements driver.Spoiler.
func (c *client) CanSpoil(kind driver.Kind) bool { return kind != driver.Release }

// Spoil implements driver.Spoiler. It puts the write into a transaction that in turn has a false
// condition, a put with a lease that does not exist, or a read of a future revision.
func (c *client) Spoil(ctx context.Context, op driver.Op) error {
	if op.Kind == rpc.Etcd { // The workload has made the request invalid itself.
		_, err := c.Do(ctx, op)
		return err
	}
	request := &etcdpb.TxnRequest{}
	values := visibleEffect(op)
	for _, key := range slices.Sorted(maps.Keys(values)) {
		request.Success = append(request.Success, &etcdpb.RequestOp{RequestPut: putRequest(key, values[key])})
	}
	const otherKey = "never-written"
	c.spoiled++
	switch c.spoiled % 3 {
	case 0:
		request.Compare = append(request.Compare, hasRevision(otherKey, rpc.FutureRevision))
	case 1:
		request.Success = append(request.Success, &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte(otherKey), Lease: rpc.MissingLease}})
	case 2:
		request.Success = append(request.Success, &etcdpb.RequestOp{RequestRange: &etcdpb.RangeRequest{Key: []byte(otherKey), Revision: rpc.FutureRevision}})
	}
	return c.commit(ctx, request)
}

// visibleEffect returns keys and values that a check would notice, if a failed write had put them.
func visibleEffect(op driver.Op) map[string]string {
	values := map[string]string{}
	switch op.Kind {
	case driver.Write:
		values[op.Key] = op.Value
	case driver.Insert, driver.Enqueue:
		values[op.Key+"/"+op.Value] = op.Value
	case driver.Add:
		values[op.Key] = "1000000000" // No counter gets that far.
	}
	for _, step := range op.Steps {
		if step.Kind != driver.StepRead {
			values[step.Key] = step.Value + " "
		}
	}
	return values
}
