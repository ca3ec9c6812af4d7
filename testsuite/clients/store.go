package clients

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/keydialog"
)

// storeFront executes operations with the gRPC service Store of one node.
type storeFront struct {
	*actor
	node int
}

// anyStore returns the Store service of any node.
func (a *actor) anyStore(s *rand.Rand) storeFront {
	return storeFront{a, a.run.serving.pick(s, a.run.plan.Nodes)}
}

func (storeFront) name() string { return "Store" }

// storeMethod is a unary method of storepb.StoreClient.
type storeMethod[In, Out any] func(storepb.StoreClient, context.Context, *In, ...grpc.CallOption) (*Out, error)

// callStore makes one call. The reply has only the outcome and the error.
func callStore[In, Out any](ctx context.Context, f storeFront, method storeMethod[In, Out], in *In) (*Out, reply) {
	conn, err := f.grpc.conn(f.node)
	if err != nil {
		return nil, failure(history.Failed, err)
	}
	var trailer metadata.MD
	out, err := method(storepb.NewStoreClient(conn), ctx, in, grpc.Trailer(&trailer))
	if err == nil {
		return out, reply{outcome: history.OK}
	}
	outcome, documented := outcomeOfStoreCall(err, trailer)
	if !documented {
		f.run.violate(OracleOutcomes, "trailer", "client %d: node %d ended a %T with the trailer %v and the error %v", f.number, f.node, in, trailer, err)
	}
	return nil, failure(outcome, fmt.Errorf("node %d: %w", f.node, err))
}

// outcomeOfStoreCall classifies an error by its trailer, as holdfast.proto says (REAL-3), and
// reports whether its code agrees.
func outcomeOfStoreCall(err error, trailer metadata.MD) (outcome history.Outcome, documented bool) {
	code := status.Code(err)
	if keydialog.NotApplied(trailer) {
		return history.Failed, code != codes.Unknown
	}
	return history.Unknown, code != codes.InvalidArgument && code != codes.NotFound && code != codes.FailedPrecondition
}

// supports excludes leases, because Store can use only those that it has granted.
func (storeFront) supports(op *client.Op) bool {
	items, written := itemsOf(op), map[string]bool{}
	for i := range items {
		it := &items[i]
		condition, operations := storeSteps(it)
		switch {
		case condition == nil && operations == nil, it.Lease != 0, it.ExpireIf&^core.IfNoTTL != 0:
			return false
		case written[string(it.Key)] && (condition != nil || op.Kind == client.KindMultiPut):
			return false // the conditions of Store refer to the state before the transaction
		}
		written[string(it.Key)] = written[string(it.Key)] || it.Kind != client.KindGet && operations != nil
	}
	return len(items) > 0 && !op.Stale
}

// do repeats a call on other nodes for as long as it is known not to have been applied.
func (f storeFront) do(ctx context.Context, s *rand.Rand, op *client.Op) reply {
	const attempts = 3
	got := f.once(ctx, s, op)
	for i := 1; i < attempts && got.outcome == history.Failed && ctx.Err() == nil && s.IntN(3) > 0; i++ {
		f.run.count("Store calls repeated on another node", 1)
		got = f.anyStore(s).once(ctx, s, op)
	}
	return got
}

func (f storeFront) once(ctx context.Context, s *rand.Rand, op *client.Op) reply {
	got := f.execute(ctx, s, op)
	if got.ConditionFailed && len(op.Items) == 0 {
		return f.explain(ctx, s, op)
	}
	return got
}

var errConditionHolds = errors.New("the condition failed, but it holds now")

// explain reads the key of a conditional write that has failed, because Store does not return it.
// If the condition holds, the write is tried again. It must not fail between two reads of the same
// version.
func (f storeFront) explain(ctx context.Context, s *rand.Rand, op *client.Op) reply {
	var before uint64
	for range 2 {
		got := f.execute(ctx, s, &client.Op{Kind: client.KindGet, Key: op.Key})
		if got.err != nil {
			return failure(history.Failed, got.err)
		}
		holds := got.Version == op.ExpectVersion
		if op.Kind == client.KindCASValue || op.Kind == client.KindRequireValue {
			holds = got.Found && bytes.Equal(got.Value, op.ExpectValue)
		}
		got.ConditionFailed = !holds
		if !holds {
			return got
		}
		if got.Found && got.Version == before {
			f.run.violate(OracleOutcomes, "condition", "client %d: a %s of %q failed, although version %d satisfies its condition", f.number, op.Kind, op.Key, before)
		}
		before = got.Version
		if got = f.execute(ctx, s, op); !got.ConditionFailed {
			return got
		}
	}
	return failure(history.Failed, errConditionHolds)
}

// execute sends an operation as a transaction, or with the methods that are meant for it.
func (f storeFront) execute(ctx context.Context, s *rand.Rand, op *client.Op) reply {
	items, in := itemsOf(op), &storepb.TxnRequest{}
	counts := make([]int, len(items))
	for i := range items {
		condition, operations := storeSteps(&items[i])
		if condition != nil {
			in.Conditions = append(in.Conditions, condition)
		}
		in.Operations, counts[i] = append(in.Operations, operations...), len(operations)
	}
	var out *storepb.TxnResponse
	var got reply
	if len(op.Items) == 0 && in.Conditions == nil && s.IntN(4) > 0 {
		out, got = f.oneByOne(ctx, in.Operations)
	} else {
		out, got = callStore(ctx, f, storepb.StoreClient.Txn, in)
	}
	switch {
	case got.err != nil:
		return got
	case !out.Succeeded && in.Conditions != nil && out.Results == nil:
		got.ConditionFailed = true
		return got
	case !out.Succeeded || !slices.EqualFunc(in.Operations, out.Results, answers):
		err := fmt.Errorf("node %d responded to %d conditions and %d operations with %.200v", f.node, len(in.Conditions), len(in.Operations), out)
		f.run.violate(OracleOutcomes, "results", "client %d: %v", f.number, err)
		return failure(history.Unknown, err)
	}
	for _, n := range counts {
		got.Items, out.Results = append(got.Items, itemResultOf(out.Results[:n])), out.Results[n:]
	}
	got.ItemResult = got.Items[0]
	if len(op.Items) == 0 {
		got.Items = nil
	}
	return got
}

// oneByOne executes operations without a transaction.
func (f storeFront) oneByOne(ctx context.Context, operations []*storepb.Operation) (*storepb.TxnResponse, reply) {
	out, got := &storepb.TxnResponse{Succeeded: true}, reply{}
	for _, op := range operations {
		res := &storepb.Result{}
		switch in := op.Request.(type) {
		case *storepb.Operation_Get:
			r := &storepb.Result_Get{}
			r.Get, got = callStore(ctx, f, storepb.StoreClient.Get, in.Get)
			res.Response = r
		case *storepb.Operation_GetTtl:
			r := &storepb.Result_GetTtl{}
			r.GetTtl, got = callStore(ctx, f, storepb.StoreClient.GetTTL, in.GetTtl)
			res.Response = r
		case *storepb.Operation_Put:
			r := &storepb.Result_Put{}
			r.Put, got = callStore(ctx, f, storepb.StoreClient.Put, in.Put)
			res.Response = r
		case *storepb.Operation_Delete:
			r := &storepb.Result_Delete{}
			r.Delete, got = callStore(ctx, f, storepb.StoreClient.Delete, in.Delete)
			res.Response = r
		case *storepb.Operation_Increment:
			r := &storepb.Result_Increment{}
			r.Increment, got = callStore(ctx, f, storepb.StoreClient.Increment, in.Increment)
			res.Response = r
		case *storepb.Operation_SetTtl:
			r := &storepb.Result_SetTtl{}
			r.SetTtl, got = callStore(ctx, f, storepb.StoreClient.SetTTL, in.SetTtl)
			res.Response = r
		}
		if got.err != nil {
			break
		}
		out.Results = append(out.Results, res)
	}
	return out, got
}

// storeSteps returns the condition and the operations that express an item. Both are nil if Store
// has nothing like it.
func storeSteps(it *client.Item) (condition *storepb.Condition, operations []*storepb.Operation) {
	switch it.Kind {
	case client.KindCASVersion, client.KindRequireVersion:
		condition = &storepb.Condition{Key: it.Key, Expect: &storepb.Condition_Version{Version: it.ExpectVersion}}
	case client.KindCASValue, client.KindRequireValue:
		condition = &storepb.Condition{Key: it.Key, Expect: &storepb.Condition_Value{Value: it.ExpectValue}}
	case client.KindPutIfAbsent, client.KindRequireAbsent:
		condition = &storepb.Condition{Key: it.Key, Expect: &storepb.Condition_Absent{Absent: true}}
	}
	op, ttl := &storepb.Operation{}, uint64(millis(it.TTL))
	switch {
	case slices.Contains([]core.Kind{client.KindPut, client.KindPutIfAbsent, client.KindCASValue, client.KindCASVersion}, it.Kind):
		put := &storepb.PutRequest{Key: it.Key, Value: it.Value, TtlMs: ttl, KeepTtl: it.KeepTTL}
		if it.Lease != 0 {
			put.Lease = leaseName(it.Lease)
		}
		op.Request = &storepb.Operation_Put{Put: put}
	case it.Kind == client.KindGet:
		op.Request = &storepb.Operation_Get{Get: &storepb.GetRequest{Key: it.Key}}
		if it.ReadTTL {
			operations = append(operations, &storepb.Operation{Request: &storepb.Operation_GetTtl{GetTtl: &storepb.GetTTLRequest{Key: it.Key}}})
		}
	case it.Kind == client.KindDelete:
		op.Request = &storepb.Operation_Delete{Delete: &storepb.DeleteRequest{Key: it.Key}}
	case it.Kind == client.KindIncrement:
		op.Request = &storepb.Operation_Increment{Increment: &storepb.IncrementRequest{Key: it.Key, Delta: it.Delta, KeepTtl: it.KeepTTL}}
	case it.Kind == client.KindExpire:
		op.Request = &storepb.Operation_SetTtl{SetTtl: &storepb.SetTTLRequest{Key: it.Key, TtlMs: ttl, IfNoTtl: it.ExpireIf == core.IfNoTTL}}
	default:
		return condition, nil
	}
	return condition, append(operations, op)
}

// leaseName returns the ID of a lease as Store writes it.
func leaseName(id uint64) string { return fmt.Sprintf("%016x", id) }

// answers reports whether a result is of the same kind as an operation.
func answers(op *storepb.Operation, res *storepb.Result) bool {
	in, out := op.ProtoReflect(), res.ProtoReflect()
	kind := out.WhichOneof(out.Descriptor().Oneofs().Get(0))
	return kind != nil && kind.Name() == in.WhichOneof(in.Descriptor().Oneofs().Get(0)).Name()
}

// itemResultOf converts the results of the operations of one item.
func itemResultOf(results []*storepb.Result) client.ItemResult {
	out := client.ItemResult{Outcome: client.OK}
	for _, res := range results {
		switch r := res.Response.(type) {
		case *storepb.Result_GetTtl:
			if !r.GetTtl.Found { // the get that follows may be a separate call
				return out
			}
			out.TTL = time.Duration(r.GetTtl.TtlMs) * time.Millisecond
		case *storepb.Result_Get:
			out.Found, out.Value, out.Version = r.Get.Found, r.Get.Value, r.Get.Version
		case *storepb.Result_Put:
			out.Applied, out.Version = true, r.Put.Version
		case *storepb.Result_Delete:
			out.Found, out.Applied = r.Delete.Found, r.Delete.Found
		case *storepb.Result_Increment:
			out.Applied, out.Value, out.Version = true, strconv.AppendInt(nil, r.Increment.Value, 10), r.Increment.Version
		case *storepb.Result_SetTtl:
			out.Found, out.Applied = r.SetTtl.Found, r.SetTtl.Changed
		}
	}
	return out
}
