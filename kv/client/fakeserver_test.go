package client

import (
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// fakeStore is the state shared by the fake servers of a test.
type fakeStore struct {
	mu    sync.Mutex
	index uint64
	data  map[string]fakeValue
	saved map[[2]uint64]*kvpb.Response
	// writes counts how often each value was written.
	writes map[string]int
	// lastDelete is the index of the last delete. at finds the store of a key in a transaction.
	lastDelete uint64
	at         func(key []byte) *fakeStore
}

type fakeValue struct {
	value   string
	version uint64
}

func newFakeStore() *fakeStore {
	return &fakeStore{index: 1, data: map[string]fakeValue{}, saved: map[[2]uint64]*kvpb.Response{}, writes: map[string]int{}}
}

func (s *fakeStore) execute(req *kvpb.Request) *kvpb.Response {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch req.Kind {
	case kvpb.RequestKind_READ:
		resp := &kvpb.Response{Code: kvpb.Code_OK, Index: s.index, Erased: max(s.lastDelete, 1)}
		for _, op := range req.Ops {
			resp.Results = append(resp.Results, s.read(op))
		}
		return resp
	case kvpb.RequestKind_SCAN:
		return s.scan(req)
	case kvpb.RequestKind_RANGE: // like a node of an older version
		return &kvpb.Response{Code: kvpb.Code_INVALID, Message: fmt.Sprintf("request kind %d is not known", req.Kind)}
	}
	s.index++
	if req.Kind != kvpb.RequestKind_WRITE && req.Kind != kvpb.RequestKind_TXN {
		return &kvpb.Response{Code: kvpb.Code_OK, Session: s.index, Index: s.index}
	}
	id := [2]uint64{req.Session, req.Seq}
	if r := s.saved[id]; r != nil && req.Seq != 0 {
		return &kvpb.Response{Code: r.Code, Index: r.Index, Results: r.Results, Duplicate: true}
	}
	resp := s.write(req)
	if req.Seq != 0 {
		s.saved[id] = resp
	}
	return resp
}

func (s *fakeStore) read(op *kvpb.Op) *kvpb.OpResult {
	v, ok := s.data[string(op.Key)]
	return &kvpb.OpResult{Found: ok, Value: []byte(v.value), Version: v.version}
}

// write executes all operations, or none if a condition fails or an increment is impossible.
func (s *fakeStore) write(req *kvpb.Request) *kvpb.Response {
	resp := &kvpb.Response{Code: kvpb.Code_OK, Index: s.index, Results: make([]*kvpb.OpResult, len(req.Ops))}
	stores := make([]*fakeStore, len(req.Ops))
	for i, op := range req.Ops {
		stores[i], resp.Results[i] = s, &kvpb.OpResult{}
		if req.Kind == kvpb.RequestKind_TXN {
			stores[i] = s.at(op.Key)
		}
		now := stores[i].read(op)
		_, notNumber := strconv.Atoi("0" + string(now.Value))
		switch {
		case op.Cond == kvpb.Condition_VALUE_IS && (!now.Found || string(now.Value) != string(op.CondValue)),
			op.Cond == kvpb.Condition_VERSION_IS && now.Version != op.CondVersion,
			op.Cond == kvpb.Condition_ABSENT && now.Found:
			resp.Code, resp.Message, resp.Results[i] = kvpb.Code_CONDITION_FAILED, "", now
		case op.Kind == kvpb.OpKind_INCREMENT && notNumber != nil && resp.Code == kvpb.Code_OK:
			resp.Code, resp.Message = kvpb.Code_CONDITION_FAILED, "not a number"
		}
	}
	if resp.Code == kvpb.Code_OK {
		for i, op := range req.Ops {
			resp.Results[i] = stores[i].apply(op)
		}
	}
	return resp
}

func (s *fakeStore) apply(op *kvpb.Op) *kvpb.OpResult {
	now := s.read(op)
	if op.Kind == kvpb.OpKind_GET {
		return now
	}
	s.index++
	value := string(op.Value)
	switch op.Kind {
	case kvpb.OpKind_ERASE:
		delete(s.data, string(op.Key))
		s.lastDelete = s.index
		return &kvpb.OpResult{Found: now.Found, Applied: now.Found}
	case kvpb.OpKind_END_LEASE: // its key only selects the partition
		return &kvpb.OpResult{Applied: true}
	case kvpb.OpKind_INCREMENT:
		n, _ := strconv.ParseInt("0"+string(now.Value), 10, 64)
		value = strconv.FormatInt(n+op.Delta, 10)
	}
	s.data[string(op.Key)] = fakeValue{value, s.index}
	s.writes[value]++
	return &kvpb.OpResult{Applied: true, Version: s.index, Value: []byte(value)}
}

// scan returns pages of two pairs, or of the requested size.
func (s *fakeStore) scan(req *kvpb.Request) *kvpb.Response {
	resp := &kvpb.Response{Code: kvpb.Code_OK, Partition: req.Partition, Index: s.index}
	page := 2
	if req.ScanLimit > 0 {
		page = int(req.ScanLimit)
	}
	for _, key := range slices.Sorted(maps.Keys(s.data)) {
		switch {
		case !strings.HasPrefix(key, string(req.ScanPrefix)) || key <= string(req.ScanAfter):
		case len(resp.Pairs) == page:
			resp.More = true
			return resp
		default:
			resp.Pairs = append(resp.Pairs, &kvpb.Pair{Key: []byte(key), Value: []byte(s.data[key].value), Version: s.data[key].version})
		}
	}
	return resp
}

// fakeServer is one node, whose responses come from its handler.
type fakeServer struct {
	kvpb.UnimplementedKVServer
	node    uint64
	address string
	stop    func()
	// table is its routing table. Without one it rejects requests for the table, as old servers do.
	table atomic.Pointer[kvpb.RoutingTable]
	// handle returns nil for no response.
	handle func(req *kvpb.Request) *kvpb.Response

	mu      sync.Mutex
	largest int
	batches int
	streams int
	// open counts the open streams. ended has a token after it decreased.
	open  int
	ended chan struct{}
}

func (s *fakeServer) Stream(stream grpc.BidiStreamingServer[kvpb.RequestBatch, kvpb.ResponseBatch]) error {
	s.mu.Lock()
	s.streams++
	s.open++
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		s.open--
		s.mu.Unlock()
		sleep.Wake(s.ended)
	}()
	for {
		in, err := stream.Recv()
		if err != nil {
			return nil
		}
		s.mu.Lock()
		s.batches++
		s.largest = max(s.largest, len(in.Requests))
		s.mu.Unlock()
		out := &kvpb.ResponseBatch{}
		for _, req := range in.Requests {
			if resp := s.answer(req); resp != nil {
				resp.Id, resp.Node = req.Id, s.node
				out.Responses = append(out.Responses, resp)
			}
		}
		if len(out.Responses) > 0 {
			if err := stream.Send(out); err != nil {
				return nil
			}
		}
	}
}

func (s *fakeServer) answer(req *kvpb.Request) *kvpb.Response {
	if req.Kind != kvpb.RequestKind_TABLE {
		return s.handle(req)
	}
	if t := s.table.Load(); t != nil {
		return &kvpb.Response{Code: kvpb.Code_OK, Table: t}
	}
	return &kvpb.Response{Code: kvpb.Code_INVALID, Message: "request kind 7 is not known"}
}

// serve starts a server on an address, "" for a free one.
func serve(t testing.TB, node uint64, address string, handle func(*kvpb.Request) *kvpb.Response) *fakeServer {
	t.Helper()
	if address == "" {
		address = testport.Address(t)
	}
	lis, err := net.Listen("tcp", address)
	require.NoError(t, err)
	s := &fakeServer{node: node, address: lis.Addr().String(), handle: handle, ended: make(chan struct{}, 1)}
	s.stop = grpctest.Serve(t, lis, func(server *grpc.Server) { kvpb.RegisterKVServer(server, s) },
		grpc.ForceServerCodecV2(dial.Codec{}), grpc.MaxRecvMsgSize(dial.MaxRequestBytes))
	return s
}

func open(t testing.TB, cfg Config, servers ...*fakeServer) *Client {
	t.Helper()
	for _, s := range servers {
		cfg.Endpoints = append(cfg.Endpoints, s.address)
	}
	c, err := Dial(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return c
}

// patient is a context that ends only if the test hangs. On a busy machine the largest messages
// take more than a minute.
func patient(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	t.Cleanup(cancel)
	return ctx
}
