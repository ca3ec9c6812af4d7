package etcd

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/etcd/stream"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// DefaultProgressInterval and MinProgressInterval are etcd's.
	DefaultProgressInterval, MinProgressInterval = 10 * time.Minute, 100 * time.Millisecond
	// requestTimeout is etcd's default timeout of a write. Here it also bounds each page of a read.
	requestTimeout = 7 * time.Second
	// memory bounds the requests, responses and watches of all clients. Kubernetes lists hundreds
	// of megabytes at once.
	memory = 1 << 30
	// stopGrace is how long Stop lets calls finish.
	stopGrace = 2 * time.Second
	// defaultMaxConns is the default of Config.MaxConns.
	defaultMaxConns = 1024
)

// Keyspace is a keyspace that a Server serves.
type Keyspace struct {
	Name     string
	Listener net.Listener
	// URL is where clients reach the listener. They learn it from the member list.
	URL string
}

// Config configures a Server.
type Config struct {
	// Keyspaces must have different, valid names. The server closes their listeners.
	Keyspaces []Keyspace
	Service   *service.Service
	// Node is the node's ID, and Cluster the name of its cluster.
	Node    uint64
	Cluster string
	// PeerURL is where other nodes reach this one. Clients expect every member to have one.
	PeerURL string
	// IsMember reports whether another node still belongs to the cluster. If it is nil, the server
	// presents itself as the only member.
	IsMember func(node uint64) bool
	// ProgressInterval is the interval of progress notifications; 0 means the default.
	ProgressInterval time.Duration
	// MaxConns bounds the connections of all keyspaces together; 0 means 1024.
	MaxConns int
	// Secure, Diversion and Metrics may be nil.
	Secure    *dial.Secure
	Diversion *grpcio.Diversion
	Metrics   *service.Metrics
	Logger    *slog.Logger
}

// Server serves keyspaces to etcd's clients.
type Server struct {
	cfg  Config
	port *grpcio.Port
	// spaces are in the order of Config.Keyspaces.
	spaces []*space
	// stopping ends the streams and the background work, which running waits for.
	stopping context.Context
	stop     context.CancelCauseFunc
	running  sync.WaitGroup
	stopOnce sync.Once
	// decoding lets one large JSON message be decoded at a time.
	decoding sync.Mutex
}

// space is a keyspace on this node.
type space struct {
	*Server
	name []byte
	// clusterID and self are how the keyspace and this node appear to clients.
	clusterID uint64
	self      *etcdpb.Member
	feed      feed
}

// Start serves the keyspaces until Stop or Close is called.
func Start(cfg Config) *Server {
	cfg.ProgressInterval = cmp.Or(cfg.ProgressInterval, DefaultProgressInterval)
	s := &Server{cfg: cfg}
	s.stopping, s.stop = context.WithCancelCause(context.Background())
	s.port = grpcio.NewPort(grpcio.PortConfig{
		Secure: cfg.Secure, Diversion: cfg.Diversion, MaxConns: cmp.Or(cfg.MaxConns, defaultMaxConns), Memory: memory,
		Admission: service.Admission{MaxUnsent: memory / 4, Timeout: requestTimeout, Metrics: cfg.Metrics},
		Limits:    intakeLimits(), Status: intakeStatus, HTTP: s.gateway(), Logger: cfg.Logger,
	})
	s.register()
	var listeners []net.Listener
	for _, k := range cfg.Keyspaces {
		sp := &space{
			Server: s, name: []byte(k.Name), clusterID: xxhash.Sum64String(cfg.Cluster + "/" + k.Name),
			self: &etcdpb.Member{ID: cfg.Node, Name: fmt.Sprint("node-", cfg.Node), PeerURLs: []string{cfg.PeerURL}, ClientURLs: []string{k.URL}},
		}
		sp.feed.init(s.stopping, stream.DefaultLimits())
		s.spaces, listeners = append(s.spaces, sp), append(listeners, k.Listener)
		s.running.Go(sp.follow)
		s.running.Go(sp.announce)
	}
	s.port.Serve(listeners)
	return s
}

// Stop sends the clients to other nodes, and gives their calls a short time to finish. Call it
// before the service stops.
func (s *Server) Stop(ctx context.Context) {
	s.stopOnce.Do(func() {
		ctx, cancel := context.WithTimeout(ctx, stopGrace)
		defer cancel()
		s.stop(errStopped)
		s.port.Stop(ctx)
		s.running.Wait()
	})
}

// Close closes all connections at once.
func (s *Server) Close() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	s.Stop(ended)
}

// HeldBytes returns the memory that the server holds for its clients.
func (s *Server) HeldBytes() int64 { return s.port.Admission.Budget.Bytes() }

// term is the Raft term that clients see. Patroni distrusts a member whose term goes back, which
// that of a partition does when the keyspace is restored.
const term = 1

// header returns the header of a response.
func (sp *space) header(revision int64) *etcdpb.ResponseHeader {
	return &etcdpb.ResponseHeader{ClusterId: sp.clusterID, MemberId: sp.cfg.Node, Revision: revision, RaftTerm: term}
}
