package grpcio

import (
	"context"
	"net"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/grpcio/intake"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// methodLimits returns the limits of each method of one server (GRPC-14). Clients, watches,
// operators, other nodes and the services that need no permission have separate budgets, so that
// none of them can starve another.
//
// The limits on elements are above what released programs send: a batch of 1,024 requests with
// 1,024 watched keys each, and a frame of 8,192 payloads.
//
// The large budgets follow the heap, down to what their largest messages need.
func methodLimits(heap service.Heap) func(fullMethod string) *intake.Limits {
	const (
		kib, mib = 1 << 10, 1 << 20
		// plainCall is the memory of a call with one goroutine, mostly its stack.
		plainCall = 12 * kib
		// leastData has room for the largest message with its elements.
		leastData = 96 * mib
	)
	data := &intake.Budget{Open: max(heap.Scale(256*mib), leastData), Buffered: max(heap.Scale(128*mib), leastData)}
	public := &intake.Budget{Open: 32 * mib, Buffered: 4 * mib}
	small := func(budget *intake.Budget, call, message, elements int) *intake.Limits {
		return &intake.Limits{Budget: budget, Call: call, Message: message, Queued: message, Elements: elements}
	}
	var (
		stream = &intake.Limits{Budget: data, Streaming: true, Call: 4 * plainCall, Message: dial.MaxRequestBytes, Elements: 48 * mib, End: withoutOutcome}
		do     = &intake.Limits{Budget: data, Call: plainCall, Message: dial.MaxRequestBytes, Elements: 8 * mib, Respond: asResponse}
		peer   = &intake.Limits{
			Budget: &intake.Budget{Open: heap.Scale(256 * mib), Buffered: max(heap.Scale(192*mib), leastData)}, Streaming: true,
			Call: 4 * plainCall, Message: dial.MaxRequestBytes, Elements: 4 * mib,
		}
		oneKey     = small(data, plainCall, 8*mib, 4*kib)
		watch      = small(&intake.Budget{Open: max(heap.Scale(256*mib), 48*mib), Buffered: 32 * mib}, 16*kib, 16*mib, 8*mib)
		cluster    = small(&intake.Budget{Open: 64 * mib, Buffered: 16 * mib}, plainCall, 4*mib, mib)
		reflection = small(public, 8*plainCall, 16*kib, 4*kib)
		health     = small(public, plainCall, 4*kib, 4*kib)
	)
	store := storeLimits(data, plainCall, heap)
	return func(method string) *intake.Limits {
		switch {
		case method == kvpb.KV_Stream_FullMethodName:
			return stream
		case method == kvpb.KV_Do_FullMethodName:
			return do
		case method == kvpb.KV_Watch_FullMethodName, method == storepb.Store_Watch_FullMethodName:
			return watch
		case method == kvpb.Peer_Connect_FullMethodName:
			return peer
		case strings.HasPrefix(method, "/holdfast.v1.KV/"):
			return oneKey
		case isStoreMethod(method):
			return store(method)
		case strings.HasPrefix(method, clusterMethods):
			return cluster
		case strings.HasPrefix(method, "/grpc.reflection."):
			return reflection
		}
		return health
	}
}

// storeLimits returns the limits of the unary methods of the Store service. Calls that wait for a
// lock have their own budget, and so do the calls that keep their leases alive or release locks.
func storeLimits(data *intake.Budget, plainCall int, heap service.Heap) func(fullMethod string) *intake.Limits {
	const kib, mib = 1 << 10, 1 << 20
	unary := func(budget *intake.Budget, call, message, elements int) *intake.Limits {
		return &intake.Limits{Budget: budget, Call: call, Message: message, Queued: message, Elements: elements, Failed: reportOutcome}
	}
	var (
		oneKey = unary(data, plainCall, 8*mib, 4*kib)
		txn    = unary(data, plainCall, 16*mib, 2*mib)
		lock   = unary(&intake.Budget{Open: heap.Scale(256 * mib), Buffered: 32 * mib}, 2*plainCall, 2*mib, 4*kib)
		lease  = unary(&intake.Budget{Open: heap.Scale(128 * mib), Buffered: 16 * mib}, plainCall, 16*kib, 4*kib)
	)
	return func(method string) *intake.Limits {
		switch method {
		case storepb.Store_Txn_FullMethodName:
			return txn
		case storepb.Store_Lock_FullMethodName:
			return lock
		case storepb.Store_KeepAlive_FullMethodName, storepb.Store_RevokeLease_FullMethodName, storepb.Store_Unlock_FullMethodName:
			return lease
		}
		return oneKey
	}
}

const clusterMethods = "/holdfast.v1.Cluster/"

// unauthenticated reports whether the client of a connection has not proven who it is.
func unauthenticated(c net.Conn) bool {
	n := connFrom(c.RemoteAddr())
	return n != nil && connKind(n.kind.Load()) == connUnauthenticated
}

// chargeLargeResponses charges the large responses of the Cluster service to their calls, since
// gRPC keeps them for as long as the client does not read. Access is exempt, because it may have
// changed something. Only operators and users who may read all keys can call it.
func chargeLargeResponses(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	resp, err := handler(ctx, req)
	if err != nil || !strings.HasPrefix(info.FullMethod, clusterMethods) {
		return resp, err
	}
	if _, changes := req.(*kvpb.AccessRequest); changes {
		return resp, nil
	}
	if size := proto.Size(resp.(proto.Message)); size >= 4*service.LargeBytes {
		err = intake.Keep(ctx, size)
	}
	return resp, err
}

// asResponse lets Do report a rejection in a Response, like every other outcome.
func asResponse(err error) (any, error) {
	if resp := responseOf(err); resp != nil {
		return resp, nil
	}
	return nil, err
}

// withoutOutcome keeps the error that ends a Stream from claiming that nothing was applied. That is
// only true of the rejected message, and not of earlier requests that have no response yet
// (GRPC-4).
func withoutOutcome(err error) error {
	if resp := responseOf(err); resp != nil {
		return status.Error(codes.ResourceExhausted, resp.Message)
	}
	return err
}
