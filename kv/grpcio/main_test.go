package grpcio

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/osio"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// eventually waits for a condition that must become true.
func eventually(t *testing.T, cond func() bool) {
	t.Helper()
	require.Eventually(t, cond, 10*time.Minute, time.Millisecond) // a bound for what hangs: a busy machine needs its time
}

// fakeNode is a Backend whose answers the test decides.
type fakeNode struct {
	id uint64
	// answer handles a request on the loop; nil echoes the value.
	answer func(req *kvpb.Request, reply func(*kvpb.Response))
	// requests counts calls; owned by the loop.
	requests int
}

func (f *fakeNode) Request(req *kvpb.Request, reply func(*kvpb.Response)) {
	f.requests++
	if f.answer != nil {
		f.answer(req, reply)
		return
	}
	resp := &kvpb.Response{Id: req.Id, Code: kvpb.Code_OK, Node: f.id, Index: 7}
	for _, op := range req.Ops {
		resp.Results = append(resp.Results, &kvpb.OpResult{Found: true, Version: 7, Value: op.Value, Applied: !isReadOnly(req)})
	}
	reply(resp)
}

func (f *fakeNode) Status() *kvpb.NodeStatus {
	return &kvpb.NodeStatus{Node: f.id, ClusterName: "fake"}
}

// kvService is a KV service over a fake node.
type kvService struct {
	kv       *KV
	node     *fakeNode
	loop     *osio.Loop
	address  string
	client   kvpb.KVClient
	stopLoop func()
	stopGRPC func()
}

func startService(t *testing.T, node *fakeNode, cfg KVConfig) *kvService {
	t.Helper()
	s := &kvService{node: node}
	s.loop, s.stopLoop = grpctest.StartLoop(t, nil)
	cfg.Loop, cfg.Backend = s.loop, node
	s.kv = NewKV(cfg)
	t.Cleanup(s.kv.Close)
	l := testport.Listen(t)
	s.address = l.Addr().String()
	s.stopGRPC = grpctest.Serve(t, l, func(srv *grpc.Server) {
		kvpb.RegisterKVServer(srv, s.kv)
		kvpb.RegisterClusterServer(srv, NewCluster(s.loop, node))
	}, ServerOptions()...)
	s.client = kvpb.NewKVClient(grpctest.Connect(t, s.address))
	return s
}

// stream opens a Stream to the service.
func (s *kvService) stream(t *testing.T) kvpb.KV_StreamClient {
	t.Helper()
	stream, err := s.client.Stream(t.Context())
	require.NoError(t, err)
	return stream
}

// requests is the number of requests that reached the node.
func (s *kvService) requests(t *testing.T) (n int) {
	require.NoError(t, s.loop.Call(context.Background(), func() { n = s.node.requests }))
	return n
}
