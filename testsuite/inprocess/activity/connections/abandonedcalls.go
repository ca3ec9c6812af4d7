package connections

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// abandonCalls lets a client give up on large responses of each API, and calls check while its
// connections are still open. It ignores errors, since other checks cover those.
func abandonCalls(ctx context.Context, r *inprocess.Run, s *rand.Rand, check func(*inprocess.Node)) {
	// A response is larger than the window, so the node still has a part of it.
	const reads, valueBytes, window = 100, 2 << 10, 64 << 10
	key := []byte("abandoned")
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	machine := r.Cluster.NewClient(secure.Operator, "impatient")
	c, err := machine.DialUnlimited(ctx)
	if err != nil {
		return
	}
	put, err := c.Put(ctx, key, make([]byte, valueBytes))
	if c.Close() != nil || err != nil {
		return
	}
	n := r.Cluster.Node(int(put.Node))
	conns := dial.Pool{New: func(address string) (*grpc.ClientConn, error) {
		return grpc.NewClient("passthrough:///"+address, grpc.WithContextDialer(machine.Dial), grpc.WithStaticStreamWindowSize(window),
			grpc.WithTransportCredentials(insecure.NewCredentials()))
	}}
	defer conns.Close()
	abandon := func(address, method string, req proto.Message) {
		if conn, err := conns.Get(address); err == nil && abandonCall(ctx, s, conn, method, req) {
			r.Count("calls abandoned on open connections", 1)
		}
	}

	read := &kvpb.Request{Id: 1, Kind: kvpb.RequestKind_READ, Partition: put.Partition, Ops: slices.Repeat([]*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: key}}, reads)}
	get := &storepb.Operation{Request: &storepb.Operation_Get{Get: &storepb.GetRequest{Key: key}}}
	abandon(n.Address(), storepb.Store_Watch_FullMethodName, &storepb.WatchRequest{Keys: [][]byte{key}, InitialState: true})
	abandon(n.Address(), kvpb.KV_Do_FullMethodName, read)
	abandon(n.Address(), kvpb.KV_Stream_FullMethodName, &kvpb.RequestBatch{Requests: []*kvpb.Request{read}})
	abandon(n.Address(), storepb.Store_Txn_FullMethodName, &storepb.TxnRequest{Operations: slices.Repeat([]*storepb.Operation{get}, reads)})

	// With HTTP/1.1 and Redis, a client that keeps its connection has to read and discard.
	gateway, err := etcdtest.Dial(n.EtcdAddress(), machine.Dial)
	if err != nil {
		return
	}
	defer gateway.Close()
	gateway.JSON = true
	var written etcdpb.PutResponse
	if gateway.Call(ctx, etcdtest.Put, &etcdpb.PutRequest{Key: key, Value: make([]byte, 2*window)}, &written) == nil {
		list := &etcdpb.RangeRequest{Key: key}
		watch := &etcdpb.WatchCreateRequest{Key: key, StartRevision: written.Header.Revision}
		_ = gateway.Call(ctx, etcdtest.Range, list, &etcdpb.RangeResponse{})
		abandon(n.EtcdAddress(), "/etcdserverpb.KV/Range", list)
		abandon(n.EtcdAddress(), "/etcdserverpb.KV/RangeStream", list)
		abandon(n.EtcdAddress(), "/etcdserverpb.Watch/Watch", &etcdpb.WatchRequest{CreateRequest: watch})
		abandon(n.EtcdAddress(), "/etcdserverpb.KV/DeleteRange", &etcdpb.DeleteRangeRequest{Key: key, PrevKv: true})
	}
	redis, err := machine.Dial(ctx, n.RedisAddress())
	if err != nil {
		return
	}
	defer redis.Close()
	_, _ = redis.Write(bytes.Repeat([]byte("GET abandoned\r\n"), reads))
	sleep.For(ctx, abandonAfter)
	go func() { _, _ = io.Copy(io.Discard, redis) }()
	check(n)
	requireServed(ctx, n, &conns, n.Address(), storepb.Store_Get_FullMethodName, get.GetGet())
	requireServed(ctx, n, &conns, n.EtcdAddress(), "/etcdserverpb.KV/Range", &etcdpb.RangeRequest{Key: key, KeysOnly: true})
}

// requireServed requires that an idle node does not keep rejecting a read as overloaded on a
// connection whose responses were abandoned.
func requireServed(ctx context.Context, n *inprocess.Node, conns *dial.Pool, address, method string, req proto.Message) {
	const attempts = 10
	conn, err := conns.Get(address)
	if err != nil {
		return
	}
	for range attempts {
		attempt, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		err = conn.Invoke(attempt, method, req, &etcdpb.Empty{})
		cancel()
		if status.Code(err) != codes.ResourceExhausted {
			return
		}
		time.Sleep(time.Second)
	}
	n.Violate(inprocess.OracleLeaks, "connection", "holds no memory for its clients, but rejects %s after abandoned calls: %v", method, err)
}

// abandonAfter is enough time for most responses to begin.
const abandonAfter = 100 * time.Millisecond

// abandonCall makes a call, and then cancels it, lets it time out, or refuses its response as too
// large. It reports whether the response had begun.
func abandonCall(ctx context.Context, s *rand.Rand, conn *grpc.ClientConn, method string, req proto.Message) bool {
	ctx, cancel := context.WithTimeout(ctx, abandonAfter)
	defer cancel()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method, grpc.MaxCallRecvMsgSize(1<<10))
	if err != nil || stream.SendMsg(req) != nil {
		return false
	}
	header, _ := stream.Header() // nil after an error
	switch plan.Pick(s, "cancel", "time out", "refuse") {
	case "time out":
		<-ctx.Done()
	case "refuse":
		for stream.RecvMsg(&etcdpb.Empty{}) == nil {
		}
	}
	return header != nil
}
