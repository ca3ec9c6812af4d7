package grpcio

import (
	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"

	"github.com/holdfastdb/holdfast/kv/grpcio/bridge"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/grpcio/intake"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// Services are the gRPC services of one node, which share one port.
type Services struct {
	KV      *KV
	Cluster *Cluster
	Peers   PeerTransport
	// Store is the service for applications in other languages; nil leaves it out.
	Store storepb.StoreServer
	// Health is set to SERVING by NewServer. Its owner changes that when the node stops serving.
	Health *Health
	// Diversion sends clients to other nodes; nil never does.
	Diversion *Diversion
	// Gate authorizes calls; nil allows all calls.
	Gate *Gate
	// Heap scales the budgets for open calls.
	Heap service.Heap
}

// NewServer returns a gRPC server with the services of a node and reflection.
func NewServer(s Services) *grpc.Server {
	gate := s.Gate
	if gate == nil {
		gate = &Gate{}
	}
	cfg := intake.Config{
		Credentials: &handshaker{secure: gate.Secure}, Untrusted: unauthenticated, Limits: methodLimits(s.Heap), Status: statusOf, ReadBuffer: dial.BufferBytes,
		Connected: func(l *intake.Link) error {
			superviseLink(l)
			return s.Diversion.admit(l)
		},
	}
	options := append(ServerOptions(), grpc.ChainStreamInterceptor(s.Health.reflection), grpc.ChainUnaryInterceptor(chargeLargeResponses))
	if gate.Secure != nil {
		cfg.Authorize = gate.authorize
		options = append(options, grpc.UnaryInterceptor(gate.audit))
	}
	srv := intake.NewServer(cfg, options...)
	kvpb.RegisterKVServer(srv, s.KV)
	kvpb.RegisterClusterServer(srv, s.Cluster)
	kvpb.RegisterPeerServer(srv, NewPeerService(s.Peers))
	if s.Store != nil {
		storepb.RegisterStoreServer(srv, s.Store)
		s.Health.SetServingStatus(storepb.Store_ServiceDesc.ServiceName, healthpb.HealthCheckResponse_SERVING)
	}
	healthpb.RegisterHealthServer(srv, s.Health)
	reflection.Register(srv)
	for _, service := range []string{"", kvpb.KV_ServiceDesc.ServiceName, kvpb.Cluster_ServiceDesc.ServiceName} {
		s.Health.SetServingStatus(service, healthpb.HealthCheckResponse_SERVING)
	}
	return srv.Server
}

const (
	// maxHeaderBytes bounds the headers of a call.
	maxHeaderBytes = bridge.MaxHeaderBytes
	// callWorkers is the number of goroutines that are reused for calls. Further calls get a new
	// goroutine, which spends a sixth of a get's time on growing its stack.
	callWorkers = 256
)

// ServerOptions returns the settings of a node's gRPC server.
func ServerOptions() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.ForceServerCodecV2(dial.Codec{}),
		grpc.MaxRecvMsgSize(dial.MaxRequestBytes),
		grpc.StaticStreamWindowSize(dial.StreamWindow),
		grpc.StaticConnWindowSize(dial.ConnWindow),
		grpc.ReadBufferSize(dial.BufferBytes),
		grpc.WriteBufferSize(dial.BufferBytes),
		grpc.MaxConcurrentStreams(1 << 14),
		grpc.NumStreamWorkers(callWorkers),
		grpc.ConnectionTimeout(dial.OpenTimeout),
		grpc.MaxHeaderListSize(maxHeaderBytes),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: pingAfter, Timeout: maxClientPause}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: minPingInterval, PermitWithoutStream: true}),
	}
}
