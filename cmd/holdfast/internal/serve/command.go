package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/build"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/server"
)

// maxStop bounds a graceful shutdown.
const maxStop = 20 * time.Second

// OptionalFlag is the flag that accepts clients without TLS.
const OptionalFlag = "tls-optional"

// RedisFlag is the setting that serves Redis clients.
const (
	RedisFlag = "redis-listen"
	RedisHelp = "address for Redis clients, e.g. 127.0.0.1:6379 (empty = disabled)"
)

type options struct {
	id        uint64
	listen    string
	advertise string
	peers     []string
	data      string
	cluster   string
	fresh     string
	metrics   string
	redis     string
	etcd      etcdOptions
	logLevel  string
	logFormat string
	gcPercent int
	memory    string
	cache     string
	heartbeat time.Duration
	election  time.Duration
	join      []string
	// waitForPeers is set if join was taken from --peers. The node then waits until one of those
	// nodes is a member.
	waitForPeers bool
	rejoin       bool
	compact      string
	reserve      string
	etcdLimits   etcdLimitOptions
	lease        bool
	drift        int

	tlsDir      string
	tlsOptional bool
	insecure    bool

	partitions int
	replicas   int
	keyTags    bool
	zone       string
	weight     uint32
	deadAfter  time.Duration
	spread     bool
	// settingsGiven is set if the operator set --partitions or --replicas.
	settingsGiven bool
}

// Command is `server`.
func Command(streams *style.Streams) *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "server",
		Short: "Run one node of a cluster",
		Long: "Run one node. Start the initial nodes of a cluster with the same --peers, --cluster and --partitions, each with its own\n" +
			"--id and --data. Start additional nodes with --join: they join automatically, and partitions move to them (`holdfast\n" +
			"cluster rebalance --watch`). After the first start, neither --peers nor --join is needed, but both can stay.\n\n" +
			"With --advertise all nodes can have the same --peers: a node that is not listed joins through the listed nodes.\n\n" +
			"--partitions and --replicas apply when the cluster is created, --zone and --weight when the node joins; `holdfast cluster\n" +
			"replicas`, `zone` and `weight` change them later. With --partitions 0 the cluster is unsharded: nodes started with\n" +
			"--join must be added with `holdfast cluster add`.\n\n" +
			"One port serves clients and other nodes. SIGTERM and SIGINT shut the node down gracefully: it transfers its leaderships\n" +
			"first. A node with damaged data sets it aside once the other nodes have verified theirs, and restores its replicas from\n" +
			"them; --rejoin does the same for a node with a lost disk.",
		Example: "  P=1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003\n" +
			"  holdfast server --id 1 --peers $P --cluster mine --data ./data/1\n" +
			"  holdfast server --id 2 --peers $P --cluster mine --data ./data/2\n" +
			"  holdfast server --id 3 --peers $P --cluster mine --data ./data/3\n" +
			"  holdfast server --id 4 --join 127.0.0.1:7001 --listen 127.0.0.1:7004 --cluster mine --data ./data/4\n" +
			"  holdfast server --config /etc/holdfast.yaml      # the same settings from a file",
		Args: exit.Args(0, 0),
		PreRunE: func(*cobra.Command, []string) error {
			_, err := o.serverConfig(streams)
			return err
		},
		RunE: func(c *cobra.Command, _ []string) error {
			o.noteGiven(c.Flags())
			return run(c.Context(), streams, o)
		},
	}
	o.addTo(c.Flags())
	return c
}

// noteGiven records whether the operator chose the settings of a new cluster.
func (o *options) noteGiven(f *pflag.FlagSet) {
	o.settingsGiven = config.Given(f, "partitions") || config.Given(f, "replicas")
}

// addTo adds the settings of a node to a command.
func (o *options) addTo(f *pflag.FlagSet) {
	standard := node.DefaultConfig()
	f.Uint64Var(&o.id, "id", 0, "node ID, from 1; never reuse the ID of another node of the cluster")
	f.StringVar(&o.listen, "listen", "", "address to listen on (default: this node's address in --peers, or --advertise)")
	f.StringVar(&o.advertise, "advertise", "", "address that other nodes and clients use, if it differs from --listen; if set, a node that is not in --peers joins through those peers")
	config.ListVar(f, &o.peers, "peers", nil, "initial nodes of the cluster (comma-separated ID=HOST:PORT); later only used to find them")
	config.ListVar(f, &o.join, "join", nil, "join a running cluster through these nodes (comma-separated HOST:PORT)")
	f.BoolVar(&o.rejoin, "rejoin", false, "rejoin with an empty data directory after data loss; replicas are restored from the other nodes")
	f.StringVar(&o.data, "data", "", "data directory")
	f.StringVar(&o.cluster, "cluster", "holdfast", "cluster name")
	o.fresh = freshAuto
	f.Var((*freshValue)(&o.fresh), "new", "allow an empty data directory: yes, no or auto (if no reachable node knows this one)")
	f.Lookup("new").NoOptDefVal = freshYes
	f.IntVar(&o.partitions, "partitions", DefaultPartitions, "number of partitions of a new cluster, 1 to 1024 (0 = unsharded); cannot be changed; same on all nodes")
	f.IntVar(&o.replicas, "replicas", 3, "replicas of each partition of a new cluster; same on all nodes")
	f.BoolVar(&o.keyTags, "key-tags", false, "in a new cluster, store all keys with the same {tag} in one partition, which makes batches and transactions over them cheaper; cannot be changed; same on all nodes; not supported by older clients")
	f.StringVar(&o.zone, "zone", "", "failure domain of this node, e.g. a rack or availability zone; applies when the node joins")
	f.Uint32Var(&o.weight, "weight", hashing.DefaultWeight, "relative capacity of this node; applies when the node joins")
	f.DurationVar(&o.deadAfter, "dead-after", placement.DefaultDriverConfig().DeadAfter, DeadAfterHelp+"; same on all nodes")
	f.BoolVar(&o.spread, "spread-leaders", false, "let all nodes lead partitions at all times, not only when one node is too busy to lead them alone; same on all nodes")
	f.StringVar(&o.metrics, "metrics-addr", "", "HTTP address for /metrics, /livez, /readyz and /debug/pprof (empty = disabled)")
	f.StringVar(&o.redis, RedisFlag, "", RedisHelp+"; an address that other machines can reach requires --tls-dir or --insecure")
	o.etcd.addTo(f)
	o.etcdLimits.addTo(f)
	f.StringVar(&o.tlsDir, connect.TLSFlag, "", "directory with this node's tls.crt and tls.key, and ca.crt; enables encryption, and requires clients to authenticate")
	f.BoolVar(&o.tlsOptional, OptionalFlag, false, "with --tls-dir: also accept clients and nodes without TLS, while the cluster migrates to TLS")
	f.BoolVar(&o.insecure, "insecure", false, "without --tls-dir: accept unauthenticated clients without a warning")
	f.StringVar(&o.logLevel, "log-level", "info", "log level: debug, info, warn or error")
	f.StringVar(&o.logFormat, "log-format", "text", "log format: text or json")
	f.IntVar(&o.gcPercent, "gc-percent", 100, "heap growth between garbage collections, in percent (GOGC takes precedence)")
	f.StringVar(&o.memory, "memory-limit", autoSize, "heap size above which garbage is collected more often (auto = up to 2GiB, depending on the available memory; 0 = none; GOMEMLIMIT takes precedence)")
	f.StringVar(&o.cache, "cache-size", autoSize, "memory for cached data, besides the write buffers (auto = an eighth of the available memory, 64MiB to 2GiB)")
	f.StringVar(&o.compact, "compact-size", fmt.Sprintf("%dMiB", standard.CompactBytes>>20), "log size that triggers compaction")
	f.StringVar(&o.reserve, "disk-reserve", autoSize, reserveUsage)
	f.BoolVar(&o.lease, "lease-reads", false, "serve reads under the leader's read lease, without contacting the other nodes; reads may be stale if clocks drift more than --max-clock-drift; same on all nodes")
	f.IntVar(&o.drift, "max-clock-drift", defaultDrift, "maximum error of any node's clock rate in ppm, for --lease-reads; same on all nodes")
	f.DurationVar(&o.heartbeat, "heartbeat", standard.HeartbeatInterval, "interval of leader heartbeats")
	f.DurationVar(&o.election, "election-timeout", standard.ElectionTimeout, "time without a leader after which a node starts an election")
}

func run(ctx context.Context, streams *style.Streams, o options) error {
	// A node must outlive the reader of its log. By default, Go terminates a program that writes to
	// a closed pipe.
	signal.Ignore(syscall.SIGPIPE)
	cfg, err := o.serverConfig(streams)
	if err != nil {
		return err
	}
	o.tuneMemory(streams)
	m := newManager(streams)
	if !hasData(o.data) {
		m.notify("looking for the other nodes of the cluster")
	}
	if cfg.New, err = o.mayBeEmpty(ctx, &cfg); err != nil {
		return err
	}
	if err := o.askCluster(ctx, &cfg); err != nil {
		if ctx.Err() != nil && o.waitForPeers {
			cfg.Logger.Info("shutting down")
			return nil
		}
		return err
	}
	o.correctAddress(ctx, &cfg)
	m.notify("opening the data")
	s, err := server.Start(cfg)
	if err != nil {
		return Explain(err, "")
	}
	m.notify("serving", daemon.SdNotifyReady)
	err = o.watch(ctx, s, m, cfg.Logger)
	m.notify("shutting down", daemon.SdNotifyStopping)
	return errors.Join(err, stop(s))
}

// watch reports the node's state until ctx ends or the node fails. It returns the cause of the
// failure.
func (o *options) watch(ctx context.Context, s *server.Server, m *manager, log *slog.Logger) error {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer func() { cancel(); watching.Wait() }()
	if o.partitions > 0 || m.listens {
		watching.Go(func() { watchStatus(ctx, s, m, log) })
	}
	select {
	case <-ctx.Done():
		log.Info("shutting down")
		return nil
	case err := <-s.Failed():
		return exit.With(exit.Failure, fmt.Errorf("node %d has failed and stopped serving: %w", o.id, err),
			cmp.Or(datadir.Advice(err), "find the cause in the log before you restart it; no acknowledged write is lost while a majority of the nodes has its data"))
	}
}

func stop(s *server.Server) error {
	ctx, cancel := context.WithTimeout(context.Background(), maxStop)
	defer cancel()
	return s.Stop(ctx)
}

// serverConfig converts the settings into the node's configuration. It rejects every mistake that
// can be found without contacting other nodes, before anything is written (SERVE-5).
func (o *options) serverConfig(streams *style.Streams) (server.Config, error) {
	newLog := Logger
	if streams.Journal {
		newLog = journalLog
	}
	logger, err := newLog(streams.Err, o.logFormat, o.logLevel)
	if err != nil {
		return server.Config{}, err
	}
	members, err := parsePeers(o.peers)
	if err != nil {
		return server.Config{}, err
	}
	if err := o.checkNode(members); err != nil {
		return server.Config{}, err
	}
	listen := o.useAddresses(members)
	reserve, err := parseReserve(o.reserve)
	if err != nil {
		return server.Config{}, err
	}
	compact, err := o.compactBytes()
	mem, memErr := o.divideMemory(availableMemory())
	keyspaces, etcdErr := o.etcd.keyspaces(o.tlsDir != "", o.insecure, otherProtection)
	requests, limitsErr := o.etcdLimits.parse()
	if err := cmp.Or(o.checkJoining(members), o.checkSharding(), o.checkTiming(), memErr, err, etcdErr, limitsErr); err != nil {
		return server.Config{}, err
	}
	return server.Config{
		Node: env.NodeID(o.id), ClusterName: o.cluster, Version: build.Version(), Members: members, Seeds: o.join,
		ListenAddress: listen, MetricsAddress: o.metrics, RedisAddress: o.redis, Dir: o.data,
		Etcd: keyspaces, EtcdProgressInterval: o.etcd.progress, EtcdRequests: requests,
		HeartbeatInterval: o.heartbeat, ElectionTimeout: o.election, Logger: logger,
		Join: len(o.join) > 0 && !o.rejoin, Rejoin: o.rejoin,
		Partitions: o.partitions, Replicas: o.replicas, SettingsGiven: o.settingsGiven, KeyTags: o.keyTags, Zone: o.zone, Weight: o.weight, DeadAfter: o.deadAfter,
		SpreadLeaders: o.spread,
		TLSDir:        o.tlsDir, TLSOptional: o.tlsOptional, Insecure: o.insecure,
		CacheBytes: mem.cache, MemoryBytes: o.budget(mem, availableMemory()),
		CompactBytes: compact, DiskReserve: reserve, LeaseReads: o.lease, MaxClockDrift: o.drift,
	}, nil
}

const (
	// minCompact is a log size below which compaction costs more than it saves.
	minCompact = 64 << 10
	// maxDrift and maxElection are the limits of raft.Config.
	maxDrift    = 500_000
	maxElection = 24 * time.Hour
	// defaultDrift is twenty times the largest correction that NTP makes to a clock's rate, and
	// shortens read leases by only 2 %.
	defaultDrift = 10_000
)

func (o *options) compactBytes() (int, error) {
	size, err := style.ParseSize(o.compact)
	switch {
	case err != nil:
		return 0, exit.Usagef("example: --compact-size 64MiB", "--compact-size %q: %w", o.compact, err)
	case size != 0 && size < minCompact:
		return 0, exit.Usagef("the default is 64MiB", "--compact-size must be at least 64KiB, got %s", o.compact)
	}
	return int(size), nil
}
