package clients

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// grpcConns are the gRPC connections of a client, by node.
type grpcConns struct {
	actor *actor
	mu    sync.Mutex
	conns map[int]*grpc.ClientConn
}

// to returns the KV service of a node.
func (g *grpcConns) to(node int) (kvpb.KVClient, error) {
	conn, err := g.conn(node)
	return kvpb.NewKVClient(conn), err
}

func (g *grpcConns) conn(node int) (*grpc.ClientConn, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.actor.run
	if r.ctx.Err() != nil {
		return nil, errStopped
	}
	if g.conns[node] == nil {
		conn, err := r.cfg.DialGRPC(g.actor.number, node)
		if err != nil {
			return nil, err
		}
		if g.conns == nil {
			g.conns = map[int]*grpc.ClientConn{}
		}
		g.conns[node] = conn
	}
	return g.conns[node], nil
}

func (g *grpcConns) disconnect() {
	g.mu.Lock()
	conns := g.conns
	g.conns = nil
	g.mu.Unlock()
	for _, conn := range conns {
		_ = conn.Close() // it fails only if the connection is closed already
	}
}

// grpcFront executes operations with the unary gRPC calls of one node, as a program in another
// language does.
type grpcFront struct {
	*actor
	node int
}

func (grpcFront) name() string { return "gRPC" }

func (grpcFront) supports(op *client.Op) bool {
	return op.Kind != client.KindMultiGet && op.Kind != client.KindMultiPut && op.Kind != client.KindScan
}

// do uses a session for some writes, and for batches that may span partitions.
func (f grpcFront) do(ctx context.Context, s *rand.Rand, op *client.Op) reply {
	otherKey := func(it client.Item) bool { return string(it.Key) != string(op.Items[0].Key) }
	if f.run.plan.Sharded() && slices.ContainsFunc(op.Items, otherKey) || writes(op) && !op.NoSession && s.IntN(6) == 0 {
		return f.inSession(ctx, s, op)
	}
	kv, err := f.grpc.to(f.node)
	if err != nil {
		return failure(history.Failed, err)
	}
	if plain := op.TTL == 0 && op.Lease == 0 && !op.KeepTTL && !op.ReadTTL && !op.Follower; plain && s.IntN(3) != 0 {
		if got, called := callUnary(ctx, kv, op); called {
			return got
		}
	}
	return f.send(ctx, op, requestOf(op))
}

// send executes an operation by passing its request to Do.
func (f grpcFront) send(ctx context.Context, op *client.Op, req *kvpb.Request) reply {
	kv, err := f.grpc.to(f.node)
	if err != nil {
		return failure(history.Failed, err)
	}
	resp, err := kv.Do(ctx, req)
	if err != nil {
		return failure(outcomeOfStatus(err), err)
	}
	return f.replyOf(op, resp)
}

// callUnary executes an operation with the call that is meant for it, if there is one.
func callUnary(ctx context.Context, kv kvpb.KVClient, op *client.Op) (got reply, called bool) {
	var err error
	switch op.Kind {
	case client.KindGet:
		var out *kvpb.GetResponse
		out, err = kv.Get(ctx, &kvpb.GetRequest{Key: op.Key, Stale: op.Stale})
		got.Found, got.Value, got.Version = out.GetFound(), out.GetValue(), out.GetVersion()
	case client.KindDelete:
		var out *kvpb.EraseResponse
		out, err = kv.Erase(ctx, &kvpb.EraseRequest{Key: op.Key})
		got.Found, got.Applied = out.GetFound(), out.GetFound()
	case client.KindPut, client.KindPutIfAbsent:
		var out *kvpb.PutResponse
		out, err = kv.Put(ctx, &kvpb.PutRequest{Key: op.Key, Value: op.Value, IfAbsent: op.Kind == client.KindPutIfAbsent})
		got.Applied, got.Value, got.Version = out.GetApplied(), out.GetActualValue(), out.GetVersion()
		got.Found, got.ConditionFailed = !got.Applied, !got.Applied
	case client.KindCASVersion, client.KindCASValue:
		in := &kvpb.CompareAndSetRequest{Key: op.Key, Value: op.Value, ExpectVersion: &op.ExpectVersion}
		if op.Kind == client.KindCASValue {
			in.ExpectVersion, in.ExpectValue = nil, append([]byte{}, op.ExpectValue...)
		}
		var out *kvpb.CompareAndSetResponse
		out, err = kv.CompareAndSet(ctx, in)
		got.Applied, got.ConditionFailed = out.GetSwapped(), !out.GetSwapped()
		got.Found, got.Value, got.Version = out.GetFound(), out.GetActualValue(), out.GetVersion()
	default:
		return got, false
	}
	got.outcome = history.OK
	if err != nil {
		got = failure(outcomeOfStatus(err), err)
	}
	return got, true
}

// outcomeOfStatus implements "Outcomes over gRPC" in docs/reference/guarantees.md (REAL-3).
func outcomeOfStatus(err error) history.Outcome {
	st := status.Convert(err)
	for _, detail := range st.Details() {
		if resp, ok := detail.(*kvpb.Response); ok {
			return outcomeOfRejection(resp)
		}
	}
	if st.Code() == codes.InvalidArgument {
		return history.Failed
	}
	return history.Unknown
}

func outcomeOfRejection(resp *kvpb.Response) history.Outcome {
	if resp.Code == kvpb.Code_OUTCOME_UNKNOWN {
		return history.Unknown
	}
	return history.Failed
}

// replyOf converts the response of Do.
func (f grpcFront) replyOf(op *client.Op, resp *kvpb.Response) reply {
	if resp.Code != kvpb.Code_OK && resp.Code != kvpb.Code_CONDITION_FAILED {
		return failure(outcomeOfRejection(resp), fmt.Errorf("node %d: %s: %s", f.node, resp.Code, resp.Message))
	}
	if want := len(itemsOf(op)); len(resp.Results) != want {
		err := fmt.Errorf("node %d responded to %d operations with %s and %d results", f.node, want, resp.Code, len(resp.Results))
		f.run.violate(OracleOutcomes, "results", "client %d: %v", f.number, err)
		return failure(history.Unknown, err)
	}
	res := client.Result{
		ConditionFailed: resp.Code == kvpb.Code_CONDITION_FAILED, Message: resp.Message,
		Partition: resp.Partition, Index: resp.Index, Node: resp.Node, Duplicate: resp.Duplicate,
	}
	for _, r := range resp.Results {
		res.Items = append(res.Items, client.ItemResult{
			Found: r.Found, Applied: r.Applied, Version: r.Version, Value: r.Value, TTL: time.Duration(r.TtlMs) * time.Millisecond,
			Outcome: client.OK, Partition: resp.Partition, Index: resp.Index, Node: resp.Node,
		})
	}
	res.ItemResult = res.Items[0]
	if op.Kind != client.KindBatch {
		res.Items = nil
	}
	return reply{Result: res, outcome: history.OK}
}

// requestOf encodes an operation as kvpb.proto describes it, without a session.
func requestOf(op *client.Op) *kvpb.Request {
	req := &kvpb.Request{Kind: kvpb.RequestKind_READ, Stale: op.Stale, Follower: op.Follower}
	for _, it := range itemsOf(op) {
		req.Ops = append(req.Ops, wireOp(&it))
		if it.Kind != client.KindGet {
			req.Kind, req.Stale, req.Follower = kvpb.RequestKind_WRITE, false, false
		}
	}
	return req
}

// wireKinds maps each kind of item to its plain operation and its condition.
var wireKinds = map[core.Kind]struct {
	op   kvpb.OpKind
	cond kvpb.Condition
}{
	client.KindPut:            {op: kvpb.OpKind_PUT},
	client.KindGet:            {op: kvpb.OpKind_GET},
	client.KindDelete:         {op: kvpb.OpKind_ERASE},
	client.KindIncrement:      {op: kvpb.OpKind_INCREMENT},
	client.KindExpire:         {op: kvpb.OpKind_EXPIRE},
	client.KindBeginLease:     {op: kvpb.OpKind_LEASE},
	client.KindKeepLease:      {op: kvpb.OpKind_KEEP_LEASE},
	client.KindEndLease:       {op: kvpb.OpKind_END_LEASE},
	client.KindCASVersion:     {kvpb.OpKind_PUT, kvpb.Condition_VERSION_IS},
	client.KindCASValue:       {kvpb.OpKind_PUT, kvpb.Condition_VALUE_IS},
	client.KindPutIfAbsent:    {kvpb.OpKind_PUT, kvpb.Condition_ABSENT},
	client.KindRequireVersion: {kvpb.OpKind_GET, kvpb.Condition_VERSION_IS},
	client.KindRequireValue:   {kvpb.OpKind_GET, kvpb.Condition_VALUE_IS},
	client.KindRequireAbsent:  {kvpb.OpKind_GET, kvpb.Condition_ABSENT},
}

func wireOp(it *client.Item) *kvpb.Op {
	kind := wireKinds[it.Kind]
	op := &kvpb.Op{
		Kind: kind.op, Key: it.Key, Value: it.Value, Cond: kind.cond, CondVersion: it.ExpectVersion, CondValue: it.ExpectValue,
		Delta: it.Delta, Lease: it.Lease, TtlMs: uint64(millis(it.TTL)), ExpireIf: uint32(it.ExpireIf),
	}
	switch {
	case op.Kind == kvpb.OpKind_PUT && (it.Lease != 0 || it.TTL != 0):
		op.Kind = kvpb.OpKind_LEASED_PUT
	case op.Kind == kvpb.OpKind_PUT && it.KeepTTL:
		op.Kind = kvpb.OpKind_PUT_KEEP_TTL
	case op.Kind == kvpb.OpKind_INCREMENT && it.KeepTTL:
		op.Kind = kvpb.OpKind_INCREMENT_KEEP_TTL
	case op.Kind == kvpb.OpKind_GET && it.ReadTTL:
		op.Kind = kvpb.OpKind_GET_TTL
	}
	return op
}

// millis converts a TTL to milliseconds, rounding up.
func millis(ttl time.Duration) int64 { return int64((ttl + time.Millisecond - 1) / time.Millisecond) }
