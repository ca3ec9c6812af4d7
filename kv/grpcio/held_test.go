package grpcio

import (
	"context"
	"io"
	"log/slog"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// scans makes a batch of scans with ids from 1 on.
func scans(n int) *kvpb.RequestBatch {
	batch := &kvpb.RequestBatch{}
	for i := range n {
		batch.Requests = append(batch.Requests, &kvpb.Request{Id: uint64(i + 1), Kind: kvpb.RequestKind_SCAN})
	}
	return batch
}

// GRPC-10: many concurrent scans hold no more memory than the limit for a stream, even while their
// client reads nothing. All are answered once it reads.
func TestManyScansAreBounded(t *testing.T) {
	const total, bound = 100, 4 << 20
	page := []*kvpb.Pair{{Key: []byte("k"), Value: make([]byte, 1<<20)}}
	var s *kvService
	var most int64
	s = startService(t, &fakeNode{answer: func(req *kvpb.Request, reply func(*kvpb.Response)) {
		most = max(most, s.kv.held.Bytes())
		reply(&kvpb.Response{Id: req.Id, Code: kvpb.Code_OK, Pairs: page})
	}}, KVConfig{MaxBuffered: bound})
	stream := s.stream(t)
	require.NoError(t, stream.Send(scans(total)))
	eventually(t, func() bool { return s.requests(t) >= 3 })
	ids, _ := receive(t, stream, total)
	require.Len(t, ids, total)
	require.NoError(t, s.loop.Call(t.Context(), func() {
		require.Equal(t, total, s.node.requests, "none was refused")
		require.LessOrEqual(t, most, int64(bound+1<<20))
	}))
	require.NoError(t, stream.CloseSend())
	_, err := stream.Recv()
	require.ErrorIs(t, err, io.EOF)
	eventually(t, func() bool { return s.kv.held.Bytes() == 0 })
}

// GRPC-10: a client for which nothing waits gets a response of any size, since no retry would help.
func TestOneUnaryResponseMayExceedTheBuffer(t *testing.T) {
	page := []*kvpb.Pair{{Key: []byte("k"), Value: make([]byte, 4*service.LargeBytes)}}
	s := startService(t, answering(&kvpb.Response{Code: kvpb.Code_OK, Pairs: page}), KVConfig{MaxBuffered: service.LargeBytes})
	resp, err := s.client.Do(t.Context(), scans(1).Requests[0])
	require.NoError(t, err)
	require.Equal(t, kvpb.Code_OK, resp.Code)
}

// GRPC-10: reads whose answers are larger than expected are dropped above twice the limit. Later
// answers are expected to be as large.
func TestUnexpectedlyLargeAnswersAreGivenUp(t *testing.T) {
	value := make([]byte, 1<<20)
	s := startService(t, answering(&kvpb.Response{Code: kvpb.Code_OK, Results: []*kvpb.OpResult{{Value: value}}}), KVConfig{MaxBuffered: 4 << 20})
	stream := s.stream(t)
	codes := func() map[kvpb.Code]int {
		batch := scans(50)
		for _, req := range batch.Requests {
			req.Kind = kvpb.RequestKind_READ
		}
		require.NoError(t, stream.Send(batch))
		got := map[kvpb.Code]int{}
		for n := 0; n < 50; {
			answers, err := stream.Recv()
			require.NoError(t, err)
			for _, r := range answers.Responses {
				got[r.Code]++
				n++
			}
		}
		return got
	}
	require.Equal(t, map[kvpb.Code]int{kvpb.Code_OK: 7, kvpb.Code_OVERLOADED: 43}, codes())
	require.Equal(t, map[kvpb.Code]int{kvpb.Code_OK: 50}, codes())
}

// GRPC-10: when all clients together reach the node's limit, large requests and reads are refused,
// on streams and unary calls. Small writes are accepted.
func TestNodeHoldsNoMoreThanItsBound(t *testing.T) {
	s := startService(t, &fakeNode{id: 1}, KVConfig{})
	s.kv.held.Add(int64(s.kv.cfg.MaxHeld + 1))
	large := make([]byte, service.LargeBytes)
	_, err := s.client.Put(t.Context(), &kvpb.PutRequest{Key: []byte("k"), Value: large})
	require.Equal(t, codes.ResourceExhausted, status.Code(err))
	require.ErrorContains(t, err, "not applied")
	_, err = s.client.Get(t.Context(), &kvpb.GetRequest{Key: []byte("k")})
	require.Equal(t, codes.ResourceExhausted, status.Code(err))
	_, err = s.client.Put(t.Context(), &kvpb.PutRequest{Key: []byte("k"), Value: []byte("v")})
	require.NoError(t, err)
	stream := s.stream(t)
	for value, code := range map[string]kvpb.Code{string(large): kvpb.Code_OVERLOADED, "v": kvpb.Code_OK} {
		require.NoError(t, stream.Send(writes(1, 1, []byte(value))))
		answers, err := stream.Recv()
		require.NoError(t, err)
		require.Equal(t, code, answers.Responses[0].Code)
	}
	require.Equal(t, 2, s.requests(t))
}

// GRPC-10: data that was given to gRPC counts until the connection has accepted it or ended.
func TestUnsentAnswersCount(t *testing.T) {
	conns := NewConns(8, slog.New(slog.DiscardHandler))
	for _, write := range []bool{true, false} {
		a, b := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, b) }()
		c := conns.add(a)
		c.addUnsent(1 << 20)
		callConn{conn: c}.AddUnsent(1) // too small to count
		require.Equal(t, 1<<20, c.Unsent())
		if write {
			for range 4 {
				_, err := c.Write(make([]byte, 300<<10))
				require.NoError(t, err)
			}
			require.Zero(t, c.Unsent())
		}
		require.NoError(t, c.Close())
		c.addUnsent(1 << 20)
		require.Zero(t, c.Unsent())
		require.Zero(t, conns.held.Bytes())
	}
}

// The response to an abandoned call is never written, so nothing would release its memory.
func TestResponsesToAbandonedCallsAreNotCounted(t *testing.T) {
	conns := NewConns(8, slog.New(slog.DiscardHandler))
	kv := NewKV(KVConfig{Conns: conns})
	defer kv.Close()
	a, _ := net.Pipe()
	c := conns.add(a)
	defer c.Close()
	ctx, abandon := context.WithCancel(grpcpeer.NewContext(t.Context(), &grpcpeer.Peer{Addr: c.RemoteAddr()}))
	read := func(context.Context) service.Result { return service.Result{Code: kvpb.Code_OK, Bytes: 1 << 20} }
	require.Nil(t, kv.admission.Run(ctx, callConnOf(ctx), service.Request{Kind: kvpb.RequestKind_READ}, read))
	require.EqualValues(t, 1<<20, kv.HeldBytes())
	abandon()
	require.Nil(t, kv.admission.Run(ctx, callConnOf(ctx), service.Request{Kind: kvpb.RequestKind_READ}, read))
	require.EqualValues(t, 1<<20, kv.HeldBytes())
}
