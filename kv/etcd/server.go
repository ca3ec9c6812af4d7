package etcd

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/internal/semaphore"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/etcd/snapfile"
	"github.com/holdfastdb/holdfast/kv/etcd/stream"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// DefaultProgressInterval and MinProgressInterval are etcd's.
	DefaultProgressInterval, MinProgressInterval = 10 * time.Minute, 100 * time.Millisecond
	// requestTimeout is etcd's default timeout of a write. Here it also bounds each page of a read.
	requestTimeout = 7 * time.Second
	// DefaultMemory is the default of Limits.Memory. Kubernetes lists hundreds of megabytes at
	// once.
	DefaultMemory = 1 << 30
	// defaultMaxConns is the default of Config.MaxConns.
	defaultMaxConns = 1024
)

// Keyspace is an address at which a Server serves a keyspace.
type Keyspace struct {
	Name     string
	Listener net.Listener
	// URL is where clients reach the listener. They learn it from the member list.
	URL string
	// Secure is from secure.LoadForeign, or nil if the keyspace uses Config.Secure. It is the same
	// for all addresses of a keyspace.
	Secure *dial.Secure
	// RequireCertificate refuses a client without a valid certificate, even if it has a password or
	// a token.
	RequireCertificate bool
	// Mistake, if set, is the reason with which all clients of the address are refused.
	Mistake string
	// Verified is set for a new address. The server compares it with the rest of the cluster, and
	// calls Verified before it serves it (GATE-5).
	Verified func()
	// Guessed is set if the operator may have meant another name. Verification then requires that
	// the keyspace has been used.
	Guessed bool
	// Confirmed is set if the address may have served another keyspace, whose member list must then
	// stop naming it.
	Confirmed bool
}

// Limits are the sizes that tests and small machines lower. Each zero field means its default.
type Limits struct {
	// Memory bounds the requests, responses and watches of all clients.
	Memory int64
	// Heap scales the budgets for open calls and arriving requests.
	Heap service.Heap
	// Page bounds the keys that one page of a range examines.
	Page uint32
	// Renewals bounds the leases that share one log entry.
	Renewals int
	// Waiters bounds the open calls of Lock, Campaign and Observe.
	Waiters int
	// SnapshotChunk bounds the bytes in one response of Snapshot.
	SnapshotChunk int
	Stream        stream.Limits
}

func (l *Limits) setDefaults() {
	l.Memory = cmp.Or(l.Memory, DefaultMemory)
	l.Renewals = cmp.Or(l.Renewals, keyspace.MaxRenewals)
	l.Waiters = cmp.Or(l.Waiters, defaultWaiters)
	standard := stream.DefaultLimits()
	l.Stream.Window = cmp.Or(l.Stream.Window, standard.Window)
	l.Stream.Response = cmp.Or(l.Stream.Response, standard.Response)
	l.Stream.Revision = cmp.Or(l.Stream.Revision, standard.Revision)
}

// Config configures a Server.
type Config struct {
	// Keyspaces must have valid names, which may repeat. The server closes their listeners.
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
	// Level returns a feature level that the cluster has reached. If it is nil, that is the newest.
	Level func() uint64
	// AskNode passes a read to this node, without the detour through its own client. If it is nil, the
	// client executes all reads.
	AskNode func(ctx context.Context, req *kvpb.Request) *kvpb.Response
	// ReadLocal answers a query from this node's replica of a keyspace, however old that is. It
	// returns nil if there is no such replica, and may be nil itself.
	ReadLocal func(ctx context.Context, name []byte, query *etcdpb.Query) (*etcdpb.Reply, error)
	// OpenReplica returns this node's replica of a keyspace as it is now, or nil if there is none. It
	// may be nil itself.
	OpenReplica func(ctx context.Context, name []byte) (*Replica, error)
	// NoSpace reports whether the disks are too full for a keyspace of this size to grow. It may be
	// nil.
	NoSpace func(ctx context.Context, name []byte, bytes int64) bool
	// Scratch is where the keys of a snapshot are sorted if they come from another node.
	Scratch snapfile.Scratch
	// ProgressInterval is the interval of progress notifications; 0 means the default.
	ProgressInterval time.Duration
	// MaxConns bounds the connections of all keyspaces together; 0 means 1024.
	MaxConns int
	Limits   Limits
	// Requests must be valid.
	Requests RequestLimits
	// LogSyncs and Applies are the histograms of the node's writes to its log and to its engine.
	// Both may be nil.
	LogSyncs, Applies prometheus.Metric
	// Guard is required if any port has TLS.
	Guard *auth.Guard
	// Secure, Diversion and Metrics may be nil.
	Secure    *dial.Secure
	Diversion *grpcio.Diversion
	Metrics   *service.Metrics
	Logger    *slog.Logger
}

// Server serves keyspaces to etcd's clients. It stops together with its service.
type Server struct {
	cfg    Config
	spaces []*space
	// addresses are in the order of Config.Keyspaces.
	addresses []*address
	// requests counts the calls of all keyspaces.
	requests *prometheus.CounterVec
	// stopping ends the background work, which running waits for. closed ends the last calls.
	stopping, closed context.Context
	running          sync.WaitGroup
	// decoding lets one large JSON message be decoded at a time.
	decoding sync.Mutex
	// lastLease is the state of newLeaseID.
	lastLease atomic.Int64
	// building is held while a snapshot is prepared.
	building semaphore.Semaphore
}

// space is a keyspace on this node. It has a port of its own, so that its clients cannot lock out
// those of another keyspace (GATE-6).
type space struct {
	*Server
	name      []byte
	clusterID uint64
	port      *grpcio.Port
	// grantPrefix precedes the keyspace's keys in grants.
	grantPrefix []byte
	// realm is nil if there is no Config.Guard.
	realm *auth.Realm
	// listeners are those of the port, in the same order.
	listeners []*address
	// outdated is set if the member list has named an address that now serves another keyspace.
	outdated atomic.Bool
	// wanted is signaled when a call waits for the verification of an address, or outdated is set.
	wanted   chan struct{}
	feed     feed
	lobby    lobby
	renewals renewals
	known    lastKnown
	metrics  metrics
	// snapshots has a slot for each snapshot that is being sent.
	snapshots semaphore.Semaphore
}

// Start serves the keyspaces until the service is stopped or closed.
func Start(cfg Config) *Server {
	cfg.ProgressInterval = cmp.Or(cfg.ProgressInterval, DefaultProgressInterval)
	cfg.Limits.setDefaults()
	cfg.Requests.setDefaults()
	s := &Server{cfg: cfg, requests: newRequestCounter(), building: semaphore.New(1)}
	s.stopping, s.closed = cfg.Service.Lifetime()
	for _, k := range cfg.Keyspaces {
		a := s.newAddress(k)
		s.addresses = append(s.addresses, a)
		sp := s.spaceNamed(k.Name)
		sp.listeners = append(sp.listeners, a)
	}
	conns := &service.Pool{Size: int64(cmp.Or(cfg.MaxConns, defaultMaxConns)), Tenants: len(s.spaces)}
	memory := &service.Pool{Size: cfg.Limits.Memory, Tenants: len(s.spaces)}
	waiters := &service.Pool{Size: int64(cfg.Limits.Waiters) * waiterBytes, Tenants: len(s.spaces)}
	waitingConns := &service.Pool{Size: conns.Size / 2, Tenants: len(s.spaces)}
	for _, sp := range s.spaces {
		sp.lobby.init(waiters, waitingConns)
		sp.start(conns, memory)
	}
	s.running.Go(s.withdrawReassigned)
	cfg.Service.Attach(s)
	return s
}

// spaceNamed returns a keyspace, and adds it on first use.
func (s *Server) spaceNamed(name string) *space {
	for _, sp := range s.spaces {
		if string(sp.name) == name {
			return sp
		}
	}
	sp := &space{Server: s, name: []byte(name), clusterID: xxhash.Sum64String(s.cfg.Cluster + "/" + name), wanted: make(chan struct{}, 1)}
	sp.grantPrefix = []byte(users.KeysOf(name))
	s.spaces = append(s.spaces, sp)
	return sp
}

func (sp *space) start(conns, memory *service.Pool) {
	cfg := &sp.cfg
	sp.feed.init(cfg.Limits.Stream)
	sp.metrics.init()
	sp.snapshots = semaphore.New(maxSnapshots)
	own := sp.listeners[0].Secure
	if cfg.Guard != nil {
		sp.realm = cfg.Guard.Realm(string(sp.name), own != nil)
	}
	sp.port = grpcio.NewPort(grpcio.PortConfig{
		Secure: cmp.Or(own, cfg.Secure), Diversion: cfg.Diversion, Conns: conns, Memory: memory,
		Admission: service.Admission{MaxUnsent: int(memory.Size / 4), Timeout: requestTimeout, Metrics: cfg.Metrics, Drains: true},
		Limits:    intakeLimits(len(sp.spaces), cfg.Requests, cfg.Limits.Heap), Status: intakeStatus, HTTP: sp.gateway(), HTTPClasses: plainClasses,
		Logger: cfg.Logger.With("keyspace", string(sp.name)),
	})
	sp.register()
	var listeners []net.Listener
	for _, a := range sp.listeners {
		listeners = append(listeners, a.Listener)
	}
	sp.running.Go(sp.follow)
	sp.running.Go(sp.keepAnnouncing)
	sp.port.Serve(listeners)
}

// Drain implements service.FrontEnd. It sends the clients to other nodes.
func (s *Server) Drain() {
	s.stopPorts(s.closed)
	s.Wait()
}

// Disconnect implements service.FrontEnd.
func (s *Server) Disconnect() { s.stopPorts(s.stopping) }

// Wait implements service.FrontEnd.
func (s *Server) Wait() { s.running.Wait() }

// stopPorts lets the calls of all keyspaces finish until ctx ends.
func (s *Server) stopPorts(ctx context.Context) {
	var stopping sync.WaitGroup
	for _, sp := range s.spaces {
		stopping.Go(func() { sp.port.Stop(ctx) })
	}
	stopping.Wait()
}

// HeldBytes returns the memory that the server holds for its clients.
func (s *Server) HeldBytes() (bytes int64) {
	for _, sp := range s.spaces {
		bytes += sp.port.Admission.Budget.Bytes()
	}
	return bytes
}

// term is the Raft term that clients see. Patroni distrusts a member whose term goes back, which
// that of a partition does when the keyspace is restored.
const term = 1

// header returns the header of a response.
func (sp *space) header(revision int64) *etcdpb.ResponseHeader {
	return &etcdpb.ResponseHeader{ClusterId: sp.clusterID, MemberId: sp.cfg.Node, Revision: revision, RaftTerm: term}
}
