package clients

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// grpcSession is a session that a program manages itself, with calls of Do on any nodes.
type grpcSession struct {
	grpcFront
	table                 *kvpb.RoutingTable
	partition, id, ticket uint64
}

// call passes a request to Do, and returns an error unless the code of the response is OK.
func (f grpcFront) call(ctx context.Context, req *kvpb.Request) (*kvpb.Response, error) {
	kv, err := f.grpc.to(f.node)
	if err != nil {
		return nil, err
	}
	resp, err := kv.Do(ctx, req)
	if err == nil && resp.Code != kvpb.Code_OK {
		err = fmt.Errorf("node %d: %s: %s", f.node, resp.Code, resp.Message)
	}
	return resp, err
}

// openSession opens a session in the partition of a key.
func (f grpcFront) openSession(ctx context.Context, key []byte) (*grpcSession, error) {
	x := &grpcSession{grpcFront: f}
	if f.run.plan.Sharded() {
		resp, err := f.call(ctx, &kvpb.Request{Kind: kvpb.RequestKind_TABLE})
		if err != nil {
			return nil, err
		}
		x.table = resp.Table
	}
	x.partition = x.partitionOf(key)
	resp, err := f.call(ctx, &kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION, Partition: x.partition})
	x.id, x.ticket = resp.GetSession(), resp.GetTicket()
	return x, err
}

func (x *grpcSession) partitionOf(key []byte) uint64 {
	switch t := x.table; {
	case t.GetPartitions() == 0:
		return 0
	case t.KeyTags:
		return uint64(hashing.TaggedPartition(t.Seed, int(t.Partitions), key))
	default:
		return uint64(hashing.Partition(t.Seed, int(t.Partitions), key))
	}
}

func (x *grpcSession) close(ctx context.Context) {
	// If this fails, the session expires.
	_, _ = x.call(ctx, &kvpb.Request{Kind: kvpb.RequestKind_CLOSE_SESSION, Partition: x.partition, Session: x.id, Ticket: x.ticket})
}

// execute sends an operation under a sequence number, and sends it again through other nodes: after
// an error, and sometimes after a success, whose saved result must then be the same.
func (x *grpcSession) execute(ctx context.Context, s *rand.Rand, op *client.Op, seq uint64) reply {
	const attempts = 3
	req := requestOf(op)
	req.Kind, req.Stale, req.Follower = kvpb.RequestKind_WRITE, false, false
	req.Partition, req.Session, req.Ticket, req.Seq = x.partition, x.id, x.ticket, seq
	if slices.ContainsFunc(req.Ops, func(op *kvpb.Op) bool { return x.partitionOf(op.Key) != x.partition }) {
		req.Kind = kvpb.RequestKind_TXN
	}
	got := x.send(ctx, op, req)
	for i := 1; i < attempts && ctx.Err() == nil && (got.err != nil || s.IntN(3) == 0); i++ {
		switch again := (grpcFront{x.actor, 1 + s.IntN(x.run.plan.Nodes)}).send(ctx, op, req); {
		case got.err == nil && again.err == nil:
			x.run.count("saved results compared", 1)
			if !sameResults(&got, &again) {
				x.run.violate(OracleOutcomes, "saved-result", "client %d repeated a %s under its sequence number, and got other results: first those of entry %d, then of entry %d",
					x.number, op.Kind, got.Index, again.Index)
			}
		case again.err == nil, got.outcome == history.Failed:
			got = again
		}
	}
	return got
}

func sameResults(a, b *reply) bool {
	same := func(a, b client.ItemResult) bool {
		return a.Found == b.Found && a.Version == b.Version && string(a.Value) == string(b.Value)
	}
	return a.ConditionFailed == b.ConditionFailed && same(a.ItemResult, b.ItemResult) && slices.EqualFunc(a.Items, b.Items, same)
}

// inSession executes an operation in a session of its own.
func (f grpcFront) inSession(ctx context.Context, s *rand.Rand, op *client.Op) reply {
	x, err := f.openSession(ctx, itemsOf(op)[0].Key)
	if err != nil {
		return failure(history.Failed, err)
	}
	defer x.close(ctx)
	return x.execute(ctx, s, op, 1)
}
