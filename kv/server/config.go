package server

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/storage"
)

// Config configures a node. Syncing to disk cannot be turned off.
type Config struct {
	// Node is this node's id. Members must contain it.
	Node env.NodeID
	// ClusterName names the cluster. Nodes with different names reject each other.
	ClusterName string
	// Version is the program's version, shown by Status.
	Version string
	// Members are addresses ("host:port") by node ID, including this node's. At the first start
	// they are the initial members of the cluster, and must have the same IDs on each of those
	// nodes. Later the log determines the members, and this list only helps to find them, so it may
	// be incomplete or out of date. Peers and clients use the same address.
	Members map[env.NodeID]string
	// Seeds are further addresses of nodes of the cluster, with unknown ids. They help if all nodes
	// have new addresses.
	Seeds []string

	// ListenAddress is where to listen; "" means this node's address in Members.
	ListenAddress string
	// Listen opens listeners; nil means net.Listen.
	Listen func(network, address string) (net.Listener, error)
	// Dial opens connections to other nodes; nil means TCP.
	Dial dial.Func
	// TLSDir has this node's certificate, its key and the trusted CAs (tls.crt, tls.key, ca.crt).
	// If it is set, the node is secure: connections are encrypted, and clients must authenticate.
	// Otherwise anybody who can reach the node may do everything.
	TLSDir string
	// TLSOptional also accepts clients and nodes without TLS, while a cluster is being made secure.
	TLSOptional bool
	// Insecure confirms that the node is meant to run without TLS, even at an address that other
	// machines can reach.
	Insecure bool
	// RedisAddress is where Redis clients are served; "" means nowhere. See CheckRedisAddress.
	// RedisTimeout is the time within which each of their commands gets a reply; 0 means the
	// default of kv/redis.
	RedisAddress string
	RedisTimeout time.Duration
	// Etcd are the keyspaces that are served to etcd's clients. EtcdProgressInterval is the interval
	// of the progress notifications of their watches; 0 means the default of kv/etcd.
	Etcd                 []Keyspace
	EtcdProgressInterval time.Duration
	// EtcdRequests bounds the requests that this node accepts from them.
	EtcdRequests etcd.RequestLimits
	// MetricsAddress is where HTTP serves /metrics and /debug/pprof; "" means nowhere.
	MetricsAddress string

	// Dir is the data directory.
	Dir string
	// FS holds Dir; nil means the operating system's. An ephemeral node has an in-memory file
	// system, and must get the same one when it restarts.
	FS env.FS
	// New allows Dir to be empty or missing, for a member that never ran before. It must not be set
	// for a member that lost its disk (see datadir.Options.Create).
	New bool

	// Join starts a node that is not a member yet and waits to be added. Members are then this node
	// and the known nodes of the running cluster.
	Join bool
	// Rejoin lets a member that lost its disk return. The other nodes give it new replicas with new
	// IDs, which have not voted or acknowledged anything. Dir may be empty.
	Rejoin bool

	// Partitions and Replicas (0 means 3) are the numbers of partitions and of replicas of each, if
	// this node bootstraps a cluster. An existing cluster keeps its own. With 0 partitions the
	// cluster is unsharded, and operators change its members by hand. All nodes must be of the same
	// kind.
	Partitions, Replicas int
	// SettingsGiven is set if the operator specified Partitions or Replicas, and should be warned
	// if the cluster has other values.
	SettingsGiven bool
	// KeyTags places keys with the same {tag} in the same partition, if this node bootstraps a
	// cluster. Clients from before key tags cannot use such a cluster.
	KeyTags bool
	// Zone is the failure domain of this node. Weight is its share of the replicas; 0 means 100.
	// Both apply when it joins.
	Zone   string
	Weight uint32
	// DeadAfter is how long a node may be silent before its replicas are replaced; 0 means the
	// default of kv/placement.
	DeadAfter time.Duration
	// SpreadLeaders spreads the leaders of partitions over all nodes, even while one node could
	// handle the load alone.
	SpreadLeaders bool
	// Load replaces the measurement of how busy this process is (node.Deps.Load).
	Load func() int

	// MaxFiles bounds the node's file descriptors, including connections; 0 means the limit of the
	// process.
	MaxFiles int

	// CacheBytes is the memory for rows and for blocks of the engine's files, in addition to its
	// memtables; 0 means the default of kv/storage.
	CacheBytes int64
	// MemoryBytes is the memory that the node may use, including the cache and the memtables. If it is
	// small, the budgets for clients shrink. 0 means that there is plenty.
	MemoryBytes int64

	// DiskReserve is the free disk space, in bytes, below which writes that add data are rejected. 0
	// means a quarter of the disk, up to 1.5 GiB, and a negative value means no reserve.
	DiskReserve int64

	// CompactBytes is the size of applied log entries at which the engine is flushed and the log
	// compacted; 0 means the default of kv/node.
	CompactBytes int
	// LeaseReads lets a leader serve reads under a read lease, without a leadership check. All
	// nodes must have the same setting, and the rates of their clocks must differ from true time by
	// at most MaxClockDrift parts per million.
	LeaseReads    bool
	MaxClockDrift int

	// HeartbeatInterval and ElectionTimeout replace the defaults of kv/node unless they are 0.
	HeartbeatInterval time.Duration
	ElectionTimeout   time.Duration

	// Logger gets messages for operators; nil means slog.Default.
	Logger *slog.Logger

	// Tuning has the settings for which the program has no flags.
	Tuning Tuning

	// Only tests set these. redisAttemptTimeout replaces redis.AttemptTimeout, handOverTimeout
	// replaces maxHandOver, and unaryTimeout is grpcio.KVConfig.UnaryTimeout.
	redisAttemptTimeout, handOverTimeout, unaryTimeout time.Duration
}

// ClusterID returns the ID of the cluster with the given name.
func ClusterID(name string) uint64 { return xxhash.Sum64String(name) }

func (c *Config) setDefaults() {
	if c.FS == nil {
		c.FS = osio.RealFS()
	}
	if c.Listen == nil {
		c.Listen = net.Listen
	}
	c.ListenAddress = cmp.Or(c.ListenAddress, c.Members[c.Node])
	c.Logger = cmp.Or(c.Logger, slog.Default()).With("node", uint64(c.Node))
}

func (c *Config) validate() error {
	switch {
	case c.Node < 1 || c.Node > 1<<32-1:
		return fmt.Errorf("the node id must be 1 to 4294967295, got %d", c.Node)
	case c.ClusterName == "":
		return errors.New("the cluster name is missing: use the same name on all nodes of the cluster")
	case c.Dir == "":
		return errors.New("the data directory is missing: each node needs its own")
	case c.Members[c.Node] == "":
		return fmt.Errorf("node %d is not in the member list: add it, or start with the id of a member", c.Node)
	case c.Partitions < 0 || c.Partitions > placement.MaxPartitions:
		return fmt.Errorf("the number of partitions must be 0 to %d, got %d", placement.MaxPartitions, c.Partitions)
	case c.Replicas < 0 || c.Replicas > placement.MaxReplicas:
		return fmt.Errorf("the number of replicas must be 1 to %d, got %d", placement.MaxReplicas, c.Replicas)
	case c.Weight > hashing.MaxWeight:
		return fmt.Errorf("the weight must be 1 to %d, got %d", hashing.MaxWeight, c.Weight)
	}
	for id, address := range c.Members {
		if !utf8.ValidString(address) {
			return fmt.Errorf("the address %q of node %d is not valid UTF-8", address, id)
		}
		if _, _, err := net.SplitHostPort(address); err != nil {
			return fmt.Errorf("the address %q of node %d is invalid: %w; it must be HOST:PORT", address, id, err)
		}
	}
	return nil
}

// checkUTF8 rejects settings that are not valid UTF-8, which cannot be sent to other nodes and
// clients. A node whose data was created by a version that accepted such settings still starts, and
// shows them with replacement characters.
func (c *Config) checkUTF8() error {
	for _, text := range []struct{ what, is string }{{"name of the cluster", c.ClusterName}, {"zone", c.Zone}} {
		if utf8.ValidString(text.is) {
			continue
		}
		if exists, err := datadir.HasIdentity(c.FS, c.Dir); err != nil || !exists {
			return fmt.Errorf("the %s %q is not valid UTF-8", text.what, text.is)
		}
		c.Logger.Warn("a setting is not valid UTF-8 and is shown with replacement characters", "setting", text.what, "value", fmt.Sprintf("%q", text.is))
	}
	return nil
}

// validUTF8 replaces invalid UTF-8, which protobuf cannot encode.
func validUTF8(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

// nodeConfig returns the configuration of kv/node. members are the initial members of a new
// cluster, or all nodes with known addresses.
func (c *Config) nodeConfig(members []env.NodeID, addresses map[env.NodeID]string) node.Config {
	nc := node.DefaultConfig()
	nc.ID, nc.Cluster, nc.ClusterName, nc.Version = c.Node, ClusterID(c.ClusterName), validUTF8(c.ClusterName), c.Version
	nc.HeartbeatInterval = cmp.Or(c.HeartbeatInterval, nc.HeartbeatInterval)
	nc.ElectionTimeout = cmp.Or(c.ElectionTimeout, nc.ElectionTimeout)
	nc.Address = c.Members[c.Node]
	nc.CompactBytes = cmp.Or(c.CompactBytes, nc.CompactBytes)
	nc.LeaseReads, nc.MaxClockDrift = c.LeaseReads, c.MaxClockDrift
	// The other half of the processors is left to the network, the log and compactions.
	nc.ApplyLanes = min(max(runtime.GOMAXPROCS(0)/2, 1), env.ApplyLanes)
	nc.Limits.KeyCountBytes = int(c.cacheBytes() / keyCountShare / int64(max(c.Partitions, 1)))
	c.scaleBudgets(&nc)
	for _, id := range members {
		nc.Members = append(nc.Members, node.Member{ID: id, PeerAddress: addresses[id], ClientAddress: addresses[id]})
	}
	if c.Partitions > 0 {
		c.shard(&nc)
	}
	return nc
}

func (c *Config) cacheBytes() int64 { return cmp.Or(c.CacheBytes, storage.DefaultCache) }

const (
	// keyCountShare is the ratio of the cache to the memory with which keyspaces count their keys.
	keyCountShare   = 16
	defaultReplicas = 3
	reportEvery     = time.Second
	// quiesceAfter is a few election timeouts. Waking a group costs one round of messages, whereas
	// keeping it awake costs twenty rounds per second.
	quiesceAfter = time.Second
)

// shard adds the settings of a sharded cluster. The memory limits of a group are lower, as there
// may be many.
func (c *Config) shard(nc *node.Config) {
	nc.Join = c.Join
	nc.Sharding = node.Sharding{
		Partitions: c.Partitions, Replicas: cmp.Or(c.Replicas, defaultReplicas), KeyTags: c.KeyTags, Zone: validUTF8(c.Zone), Weight: c.Weight,
		ReportEvery: reportEvery, QuiesceAfter: quiesceAfter, Driver: placement.DefaultDriverConfig(),
	}

	if c.DeadAfter > 0 {
		d := &nc.Sharding.Driver
		d.DeadAfter, d.FlapDamping = c.DeadAfter, min(d.FlapDamping, c.DeadAfter/5)
	}
	if c.SpreadLeaders {
		nc.Sharding.Driver.GatherAfter = 0
	}
	nc.MaxCacheBytes = max(nc.MaxCacheBytes/2/c.Partitions, 256<<10)
	nc.MaxUncommittedBytes = max(nc.MaxUncommittedBytes/2, 4<<20)
}

// ErrAddressInUse is the reason of a ListenError when another process uses the port.
var ErrAddressInUse = errors.New("the port is in use")

// ListenError says why the node cannot listen on an address.
type ListenError struct {
	// Address is the address tried.
	Address string
	// Reason is ErrAddressInUse or the operating system's error.
	Reason error
}

func (e *ListenError) Error() string {
	next := "the host must be an address of this machine"
	if errors.Is(e.Reason, ErrAddressInUse) {
		next = "stop the process that uses it, perhaps a running node, or choose another port"
		if _, port, err := net.SplitHostPort(e.Address); err == nil {
			next += fmt.Sprintf(" (`ss -ltnp 'sport = :%s'` shows the process)", port)
		}
	}
	return fmt.Sprintf("cannot listen on %s: %v; %s", e.Address, e.Reason, next)
}

func (e *ListenError) Unwrap() error { return e.Reason }

func (c *Config) listen(address string) (net.Listener, error) {
	l, err := c.Listen("tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		err = ErrAddressInUse
	}
	if err != nil {
		return nil, &ListenError{Address: address, Reason: err}
	}
	return l, nil
}

const (
	// ownFiles are the descriptors needed besides the engine's tables and connections: for the log,
	// the data directory, files being written, and listeners.
	ownFiles = 64
	// minEngineFiles and maxEngineFiles bound the tables that the engine keeps open.
	maxEngineFiles, minEngineFiles = 1000, 74
	// minClients and maxClients bound the connections of clients. Each takes about 200 KiB of
	// memory.
	minClients, maxClients = 16, 1 << 14
	// redisShare is the divisor of the share of these connections that Redis clients may have, up
	// to maxRedis.
	redisShare, maxRedis = 4, 1024
)

// files divides the file descriptors of a node. A node without free descriptors for its engine
// fails.
type files struct {
	// engine is the number of tables that the engine keeps open, clients the maximum number of
	// connections that are not from other nodes. redis is the maximum number of Redis connections,
	// and etcd that of the connections to all keyspaces.
	engine, clients, redis, etcd int
}

// shareFiles divides limit descriptors; 0 means that the limit is unknown. A quarter of what is
// left for connections is reserved for other nodes.
func shareFiles(limit int) files {
	if limit <= 0 {
		limit = 1 << 30
	}
	f := files{engine: min(max(limit/4, minEngineFiles), maxEngineFiles)}
	f.clients = min(max((limit-ownFiles-f.engine)/4*3, minClients), maxClients)
	return f
}

// files returns how this node divides its file descriptors.
func (c *Config) files() files {
	limit := c.MaxFiles
	if limit <= 0 {
		limit = osio.MaxFiles()
	}
	f := shareFiles(limit)
	if c.RedisAddress != "" {
		f.redis = min(f.clients/redisShare, maxRedis)
		f.clients -= f.redis
	}
	if len(c.Etcd) > 0 {
		f.etcd = f.clients / 2
		f.clients -= f.etcd
	}
	return f
}
