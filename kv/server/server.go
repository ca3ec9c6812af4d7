package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/grpcio/store"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/peer"
	"github.com/holdfastdb/holdfast/kv/redis"
	"github.com/holdfastdb/holdfast/kv/server/usage"
	"github.com/holdfastdb/holdfast/kv/service"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/kv/storage/rowcache"
	"github.com/holdfastdb/holdfast/kv/wal"
)

// tailBytes is how much of its newest log a starting node has in memory at once, to bring followers
// up to date.
const tailBytes = 8 << 20

// Server is one running node.
type Server struct {
	cfg Config
	log *slog.Logger

	listener net.Listener
	metrics  *metricsServer
	// redis is nil unless Redis clients are served.
	redisListener net.Listener
	redis         *redis.Server
	// etcd is nil unless there are keyspaces.
	keyspaces []etcd.Keyspace
	etcd      *etcd.Server
	etcdPorts etcdPorts
	probes    probes
	registry  *prometheus.Registry

	dir      *datadir.Dir
	wal      *wal.Log
	recovery *wal.Recovery
	engine   env.Engine

	loop *osio.Loop
	host *timedHost
	// clock is the node's clock, to which its instants refer. Tuning may make it differ from that of
	// host.
	clock env.Clock
	peers *peer.Transport
	// addresses are the addresses of all nodes that were known at startup.
	addresses map[env.NodeID]string
	book      *addressBook
	node      *node.Node
	kv        *grpcio.KV
	health    *grpcio.Health
	diversion *grpcio.Diversion
	grpc      *grpc.Server
	// conns are the incoming connections.
	conns *grpcio.Conns
	// etcdSecure has the keyspaces with certificates of their own. etcdGuard is guard, but an
	// insecure node with such keyspaces has it too.
	etcdSecure map[string]*dial.Secure
	etcdGuard  *auth.Guard
	// secure and guard are nil if the node is insecure.
	secure     *dial.Secure
	guard      *auth.Guard
	service    *service.Service
	endRefresh context.CancelFunc
	recent     *samples
	endRecent  context.CancelFunc
	// usage measures the keys and the disk for status requests.
	usage *usage.Meter
	space spaceWatch
	// scrubber verifies the files, until endScrub is called.
	scrubber *scrubber
	endScrub context.CancelFunc
	// damaged holds a token when the node has been seen to be damaged.
	damaged chan struct{}

	// violation is when a violation was last logged; owned by the loop.
	violation time.Time
	// compared is set once compareSettings has run. It is owned by the loop.
	compared bool

	// running are the goroutines of the loop and the gRPC server.
	running sync.WaitGroup
	failed  chan error
	// ending runs once, in Stop or Kill. ended is closed afterwards.
	ending sync.Once
	ended  chan struct{}
	endErr error

	// randomReads counts the bytes that requests read from the files of the engine.
	randomReads atomic.Int64
}

// Start opens everything and returns with the node serving. Its errors are *ListenError,
// *datadir.Error, those of the log (package wal) and of the engine, and errors in the
// configuration.
func Start(cfg Config) (*Server, error) {
	cfg.setDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	s := &Server{
		cfg: cfg, log: cfg.Logger, registry: prometheus.NewRegistry(),
		failed: make(chan error, 1), ended: make(chan struct{}), damaged: make(chan struct{}, 1),
	}
	for _, step := range []func() error{s.loadCredentials, s.loadEtcdCredentials, s.openPorts, s.openLoop, s.planSpace, s.openData} {
		if err := step(); err != nil {
			return nil, errors.Join(err, s.release())
		}
	}
	s.serve()
	if err := s.serveRedis(); err != nil {
		s.Kill()
		return nil, err
	}
	s.log.Info("node is serving", "cluster", cfg.ClusterName, "address", s.Addr(), "data", s.dir.Path(),
		"recovered_frames", s.recovery.Frames, "torn_bytes", s.recovery.TornBytes)
	return s, nil
}

func (s *Server) openPorts() (err error) {
	if s.listener, err = s.cfg.listen(s.cfg.ListenAddress); err != nil {
		return err
	}
	if err := s.listenForRedis(); err != nil {
		return err
	}
	if err := s.listenForEtcd(); err != nil {
		return err
	}
	if s.cfg.MetricsAddress != "" {
		if s.metrics, err = newMetricsServer(&s.cfg, s.registry, &s.probes); err == nil {
			s.running.Go(s.metrics.serve) // now, because opening the data may take longer than a probe waits
		}
	}
	return err
}

func (s *Server) openData() (err error) {
	if err := s.cfg.checkUTF8(); err != nil {
		return err
	}
	initialMembers := sortedIDs(s.cfg.Members)
	if s.cfg.Join || s.cfg.Rejoin {
		initialMembers = nil
	}
	s.dir, err = datadir.Open(datadir.Options{
		FS: s.dataFiles(), Path: s.cfg.Dir, Create: s.cfg.New || s.cfg.Join, Rejoin: s.cfg.Rejoin,
		Identity: datadir.Identity{
			Cluster: ClusterID(s.cfg.ClusterName), ClusterName: s.cfg.ClusterName, Node: s.cfg.Node, InitialMembers: initialMembers,
			Sharded: s.cfg.Partitions > 0, Level: cmp.Or(s.cfg.Tuning.MaxLevel, feature.MaxLevel),
		},
	})
	if err != nil {
		return err
	}
	if err := s.checkSecureMode(); err != nil {
		return err
	}
	s.checkEtcdPorts()
	s.addresses = s.knownAddresses()
	s.peers.SetPeers(s.addresses)
	s.peers.SetInitialMembers(s.dir.InitialMembers())
	data, err := s.dir.Start(datadir.StartOptions{
		Log: wal.Options{
			Store: rand.Uint64() | 1, TailBytes: cmp.Or(s.cfg.Tuning.TailBytes, tailBytes),
			SegmentBytes: s.cfg.Tuning.SegmentBytes, OnRotate: s.space.measureNow,
		},
		OpenEngine: s.openEngine, NewNode: s.newNode, WhyKeep: s.whyKeepAtStart,
	})
	if err != nil {
		return err
	}
	s.wal, s.recovery, s.engine, s.node = data.Log, data.Recovery, data.Engine, data.Node
	if data.SetAside != "" {
		s.log.Warn("the data of this node was damaged or lost; waiting for the other nodes to replace its replicas",
			"reason", data.SetAside)
	}
	s.peers.SetStore(s.recovery.Store)
	s.beginRun()
	return nil
}

func (s *Server) newNode(d *datadir.Data) (*node.Node, error) {
	members := sortedIDs(s.addresses)
	if d.Start == node.StartBootstrap {
		members = s.dir.InitialMembers()
	}
	cfg := s.cfg.nodeConfig(members, s.addresses)
	cfg.Start, cfg.Damage, cfg.OnViolation = d.Start, d.SetAside, s.logViolation
	cfg.OnDecision = func(what string) { s.log.Info(what) }
	load := s.cfg.Load
	if load == nil {
		load = osio.NewMeter(s.randomReads.Load).Load
	}
	deps := node.Deps{
		Host: s.host, Log: d.Log, Recovery: d.Recovery, Engine: d.Engine, Rows: s.newRowCache(), Gate: s.dir, Seed: rand.Uint64(),
		Load: load,
	}
	cfg.FitReserve(s.space.reserve)
	s.cfg.Tuning.adjust(&cfg, &deps)
	s.clock = deps.Host
	return node.New(cfg, deps)
}

// engineBytes returns the part of the cache that holds blocks of the engine's files. The row cache
// gets the rest. Indexes and filters have priority, because without them a get reads several
// blocks. Beyond that, rows are worth more, since a block also holds neighboring rows that random
// gets do not need.
func engineBytes(cache int64) int64 { return max(min(cache/4*3, 256<<20), cache/4) }

// newRowCache returns the row cache. Its memory is outside Go's heap, where it would allow the same
// amount of garbage to pile up. The cache stays empty if the operating system refuses the memory,
// for example because the machine has less.
func (s *Server) newRowCache() *rowcache.Cache {
	size := s.cfg.cacheBytes() - engineBytes(s.cfg.cacheBytes())
	memory, err := osio.Allocate(int(size))
	if err != nil {
		s.log.Warn("no memory for rows: gets are slower; use a smaller --cache-size", "bytes", size, "error", err)
	}
	c := rowcache.New(memory)
	runtime.AddCleanup(c, osio.Free, memory)
	return c
}

// openEngine opens the engine, and passes failures of its background work to the node, from any
// goroutine. By the time the loop handles such a failure, the node may have another engine, opened
// after this one was set aside.
func (s *Server) openEngine(dir string) (env.Engine, error) {
	var engine *storage.Pebble
	engine, err := storage.OpenPebble(dir, s.dataFiles(), storage.PebbleOptions{
		CacheBytes: engineBytes(s.cfg.cacheBytes()), MaxOpenFiles: s.cfg.files().engine, RandomReads: &s.randomReads,
		MemTableBytes: s.cfg.Tuning.MemTableBytes, ReclaimDelay: s.cfg.Tuning.ReclaimDelay, NoWriteStalls: s.cfg.Tuning.NoWriteStalls,
		Reserve: s.space.reserve, CorrectFree: s.space.quota.correct, OnApply: s.space.applied,
		OnFailure: func(err error) { s.loop.Post(func() { s.engineFailed(engine, err) }) },
		OnDamage:  func(err error) { s.loop.Post(func() { s.engineDamaged(engine, err) }) },
	})
	if err != nil {
		return nil, err
	}
	return engine, nil
}

// engineFailed passes a failure of the engine's background work to the node, on the loop.
func (s *Server) engineFailed(engine env.Engine, err error) {
	if s.engine == engine {
		s.node.Fail(fmt.Errorf("the storage engine failed: %w", err))
	}
}

// engineDamaged passes damage that the engine's background work has met to the node, on the loop.
func (s *Server) engineDamaged(engine env.Engine, err error) {
	if s.engine == engine {
		s.node.NoteDamage(err)
	}
}

func (s *Server) openLoop() (err error) {
	s.peers, err = peer.New(peer.Config{
		Self: s.cfg.Node, Cluster: ClusterID(s.cfg.ClusterName), Address: s.cfg.Members[s.cfg.Node],
		Addresses: s.cfg.Members, Hints: s.cfg.Members, Seeds: s.cfg.Seeds, Dial: s.cfg.Dial, Secure: s.secure, Logger: s.log,
		Bootstrap: &kvpb.Founding{Partitions: uint32(s.cfg.Partitions), Replicas: uint32(cmp.Or(s.cfg.Replicas, defaultReplicas))},
		OnPeerRun: func() { s.book.write() }, // not before serve
		OnRefused: func(id env.NodeID) { s.node.PeerRefused(id) },
		Queues:    s.cfg.Tuning.PeerQueues, FrameBytes: s.cfg.Tuning.FrameBytes,
	})
	if err != nil {
		return err
	}
	s.loop = osio.NewLoop(s.peers)
	s.host = newTimedHost(s.loop, s.registry)
	s.loop.OnPanic = s.cfg.Tuning.OnPanic
	if clock := s.cfg.Tuning.Clock; clock != nil {
		s.loop.Clock = *clock
		return nil
	}
	if s.cfg.LeaseReads {
		if s.loop.Clock, err = osio.NewSuspensionClock(); err != nil {
			return fmt.Errorf("lease reads: %w", err)
		}
	}
	return nil
}

// serve starts all goroutines.
func (s *Server) serve() {
	s.conns = grpcio.NewConns(s.cfg.files().clients, s.log)
	gate := s.newGate()
	s.service = service.New(s.serviceConfig())
	s.registry.MustRegister(s.peers.Collector())
	metrics := service.NewMetrics(s.registry)
	s.startSampling(metrics)
	s.health = grpcio.NewHealth()
	s.diversion = grpcio.NewDiversion(s.service, s.health)
	s.kv = grpcio.NewKV(grpcio.KVConfig{
		Loop: s.loop, Backend: s.node, Dial: s.cfg.Dial, Secure: s.secure, Metrics: metrics, Conns: s.conns,
		Service: s.service, UnaryTimeout: s.cfg.unaryTimeout, Diversion: s.diversion,

		MaxOutstanding: s.cfg.Tuning.MaxOutstanding, MaxBuffered: s.cfg.Tuning.MaxBuffered, MaxBatchBytes: s.cfg.Tuning.MaxBatchBytes,
		MaxHeld: s.cfg.grpcBudget(), MaxWatchResponse: s.cfg.Tuning.WatchResponseBytes,
	})
	s.registry.MustRegister(clientMemory("grpc", s.kv.HeldBytes))
	s.serveEtcd(metrics) // before anybody can ask for the status of its ports
	s.registerNode()
	s.grpc = grpcio.NewServer(grpcio.Services{
		KV: s.kv, Store: store.New(s.service, s.kv), Cluster: grpcio.NewCluster(s.loop, &backend{s.node, s}), Peers: s.peers,
		Health: s.health, Gate: gate, Diversion: s.diversion, Heap: s.cfg.heap(),
	})
	s.book = newAddressBook(s.cfg.FS, s.dir, s.peers, s.log)
	s.node.OnMembersChanged(s.book.changed)
	s.node.LocateBy(s.peers.AddressOf)
	s.running.Go(s.book.run)
	s.watchSpace()
	s.startScrubbing()
	s.peers.Start(s.loop, s.node.Receive)
	s.loop.Post(func() {}) // the node's first turn
	s.running.Go(func() { s.loop.Run(&program{Node: s.node, turned: s.compareSettings, failed: s.nodeFailed}) })
	s.running.Go(func() {
		if err := s.grpc.Serve(s.conns.Listen(s.listener)); err != nil {
			s.nodeFailed(fmt.Errorf("the listener on %s failed: %w", s.Addr(), err))
		}
	})
	s.probes.watch(s)
	s.watchIsolation()
	s.watchProblems()
}

// serviceConfig returns the configuration of the service, whose clients connect with the node's own
// credentials. Their first endpoint is the node itself, whose streams need no connection.
func (s *Server) serviceConfig() service.Config {
	own, open := s.cfg.Members[s.cfg.Node], s.cfg.Dial
	if open == nil {
		open = dial.TCP
	}
	endpoints := []string{own}
	for _, id := range sortedIDs(s.cfg.Members) {
		if address := s.cfg.Members[id]; address != own {
			endpoints = append(endpoints, address)
		}
	}
	direct := func(ctx context.Context, address string) (net.Conn, error) {
		if address == own { // other machines may know this one by an address that it cannot use
			address = s.Addr()
		}
		return open(ctx, address)
	}
	cfg := service.Config{Guard: s.guard, RequestLog: service.NewRequestLog(s.log), Client: client.Config{
		Endpoints: endpoints, Dialer: s.secure.Open(direct, 0, dial.DeadAfter),
		Local: func(ctx context.Context) client.Stream { return s.kv.LocalStream(ctx) }, // not before the first call
	}}
	if s.redisListener != nil {
		cfg.AttemptTimeout = cmp.Or(s.cfg.redisAttemptTimeout, redis.AttemptTimeout(s.cfg.RedisTimeout))
	}
	if adjust := s.cfg.Tuning.OwnClient; adjust != nil {
		adjust(&cfg.Client)
	}
	return cfg
}

// nodeFailed reports a failure (SRV-4).
func (s *Server) nodeFailed(err error) {
	s.log.Error("node has stopped serving", "error", err)
	s.health.Shutdown()
	s.probes.end("the node has failed: its log says why")
	select {
	case s.failed <- err:
	default:
	}
}

// program wraps the node, to check after each turn whether it has failed.
type program struct {
	*node.Node
	turned func()
	failed func(error)
}

// Turn implements env.Program.
func (p *program) Turn() {
	p.Node.Turn()
	p.turned()
	if p.failed == nil {
		return
	}
	if err := p.Failed(); err != nil {
		p.failed(err)
		p.failed = nil
	}
}

// Addr returns the address the node listens on.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// MetricsAddr returns the address of the HTTP listener, or "" if there is none.
func (s *Server) MetricsAddr() string {
	if s.metrics == nil {
		return ""
	}
	return s.metrics.listener.Addr().String()
}

// Failed delivers the reason if the node stops serving on its own. The caller then calls Stop or
// Kill.
func (s *Server) Failed() <-chan error { return s.failed }

// Status returns the node's status.
func (s *Server) Status(ctx context.Context) (*kvpb.NodeStatus, error) {
	var st *kvpb.NodeStatus
	if err := s.loop.Call(ctx, func() { st = s.node.Status() }); err != nil {
		return nil, err
	}
	s.describeSecurity(st)
	s.describeEtcdPorts(st)
	return st, nil
}

func sortedIDs(members map[env.NodeID]string) []env.NodeID {
	return slices.Sorted(maps.Keys(members))
}
