package server

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/peer"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
)

// settingTest starts a node to see where one setting arrives. The node is the only member of an
// unsharded cluster, with its files in memory, unless a row changes that.
type settingTest struct {
	*testing.T
	Config
	cluster *cluster
	server  *Server
}

// reaches maps paths of fields, which begin at the Server, to their expected values.
type reaches map[string]any

// settingRows has a test for each exported field of Config and of Tuning.
var settingRows = map[string]func(*settingTest){
	"Node": func(t *settingTest) {
		t.Node, t.Members = 7, map[env.NodeID]string{7: t.Members[1]}
		t.expect(reaches{"node.cfg.ID": 7, "peers.cfg.Self": 7, "dir.id.Node": 7})
	},
	"ClusterName": func(t *settingTest) {
		t.ClusterName = "other"
		id := ClusterID("other")
		t.expect(reaches{"node.cfg.ClusterName": "other", "node.cfg.Cluster": id, "peers.cfg.Cluster": id, "dir.id.Cluster": id})
	},
	"Version": func(t *settingTest) {
		t.Version = "v7"
		t.withRedis().expect(reaches{"node.cfg.Version": "v7", "redis.cfg.Version": "v7"})
	},
	"Members": func(t *settingTest) {
		own, other := t.Members[1], t.reservedAddress()
		t.Members[2] = other
		t.expect(reaches{
			"node.cfg.Address": own, "peers.cfg.Address": own, "peers.cfg.Hints": t.Members, "dir.id.InitialMembers": []int{1, 2},
			"node.cfg.Members": []node.Member{{ID: 1, PeerAddress: own, ClientAddress: own}, {ID: 2, PeerAddress: other, ClientAddress: other}},
		})
	},
	"Seeds": func(t *settingTest) {
		t.Seeds = []string{t.reservedAddress()}
		t.expect(reaches{"peers.cfg.Seeds": t.Seeds})
	},
	"ListenAddress": func(t *settingTest) {
		t.ListenAddress = t.reservedAddress()
		require.Equal(t, t.ListenAddress, t.start().Addr())
		t.expect(reaches{"node.cfg.Address": t.Members[1]})
	},
	"Listen": func(t *settingTest) {
		var addresses []string
		listen := t.Listen
		t.Listen = func(network, address string) (net.Listener, error) {
			addresses = append(addresses, address)
			return listen(network, address)
		}
		t.MetricsAddress = t.reservedAddress()
		t.withRedis().start()
		require.ElementsMatch(t, []string{t.Members[1], t.MetricsAddress, t.RedisAddress}, addresses)
	},
	"Dial": func(t *settingTest) {
		var dialed atomic.Bool
		t.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			dialed.Store(true)
			return dial.TCP(ctx, address)
		}
		t.readWithOwnClient()
		require.True(t, dialed.Load(), "the node's own client connects with Dial")
		t.expect(reaches{"peers.cfg.Dial": t.Dial, "kv.cfg.Dial": t.Dial})
	},
	"TLSDir": func(t *settingTest) {
		t.withTLS().withRedis().readWithOwnClient() // which needs the certificate
		t.expect(reaches{
			"peers.cfg.Secure.Credentials.dir": t.TLSDir, "kv.cfg.Secure.Credentials.dir": t.TLSDir,
			"secure.Optional": false,
		})
		require.NotNil(t, t.server.guard)
		require.False(t, t.field("redis.cfg.Admit").IsNil())
		require.False(t, t.field("service.cfg.Guard").IsNil())
	},
	"TLSOptional": func(t *settingTest) {
		t.TLSOptional = true
		t.withTLS().start()
		t.cluster.put(1, "k", "without TLS")
		t.expect(reaches{"peers.cfg.Secure.Optional": true, "kv.cfg.Secure.Optional": true})
	},
	"Insecure": func(t *settingTest) {
		t.withTLS().start().Kill()
		t.server, t.TLSDir = nil, ""
		_, err := Start(t.Config)
		require.ErrorIs(t, err, ErrWasSecure)
		t.Insecure = true
		t.start()
	},
	"RedisAddress": func(t *settingTest) { require.Equal(t, t.withRedis().RedisAddress, t.start().RedisAddr()) },
	"RedisTimeout": func(t *settingTest) {
		t.RedisTimeout = 600 * time.Millisecond
		t.withRedis().expect(reaches{"redis.cfg.Timeout": t.RedisTimeout, "redis.store.cfg.AttemptTimeout": 200 * time.Millisecond})
	},
	"Etcd": func(t *settingTest) {
		t.Etcd = []Keyspace{{Name: "a", Address: t.reservedAddress()}, {Name: "b", Address: t.reservedAddress(), URL: "http://b:1"}}
		s := t.start()
		require.Equal(t, []string{t.Etcd[0].Address, t.Etcd[1].Address}, []string{s.EtcdAddr("a"), s.EtcdAddr("b")})
		require.Equal(t, []string{"http://" + t.Etcd[0].Address, "http://b:1"}, []string{s.keyspaces[0].URL, s.keyspaces[1].URL})
	},
	"EtcdRequests": func(t *settingTest) {
		t.Etcd = []Keyspace{{Name: "a", Address: t.reservedAddress()}}
		t.EtcdRequests.Bytes = 3 << 20
		t.EtcdRequests.TxnOps = 700
		t.expect(reaches{"etcd.cfg.Requests.Bytes": 3 << 20, "etcd.cfg.Requests.TxnOps": 700})
	},
	"EtcdProgressInterval": func(t *settingTest) {
		t.Etcd, t.EtcdProgressInterval = []Keyspace{{Name: "a", Address: t.reservedAddress()}}, time.Second
		t.expect(reaches{"etcd.cfg.ProgressInterval": time.Second})
	},
	"MetricsAddress": func(t *settingTest) {
		t.MetricsAddress = t.reservedAddress()
		require.Equal(t, t.MetricsAddress, t.start().MetricsAddr())
	},
	"Dir": func(t *settingTest) {
		t.Dir = "/elsewhere"
		t.expect(reaches{"dir.path": t.Dir})
		require.True(t, strings.HasPrefix(t.field("engine.dir").String(), t.Dir))
	},
	"FS": func(t *settingTest) {
		t.start()
		exists, err := datadir.HasIdentity(t.FS, t.Dir)
		require.NoError(t, err)
		require.True(t, exists)
		require.NoDirExists(t, t.Dir, "neither the log nor the engine uses the real file system")
	},
	"New": func(t *settingTest) {
		t.New = false
		_, err := Start(t.Config)
		require.ErrorAs(t, err, new(*datadir.Error))
		t.New = true
		t.expect(reaches{"node.cfg.Start": node.StartBootstrap})
	},
	"Join": func(t *settingTest) {
		t.New, t.Join, t.Members[2] = false, true, t.reservedAddress()
		t.sharded().expect(reaches{"node.cfg.Join": true, "dir.id.InitialMembers": []int{}})
	},
	"Rejoin": func(t *settingTest) {
		t.New, t.Rejoin, t.Members[2] = false, true, t.reservedAddress()
		t.expect(reaches{"node.cfg.Start": node.StartRejoin, "dir.id.InitialMembers": []int{}})
	},
	"Partitions": func(t *settingTest) {
		t.Partitions = 7
		t.expect(reaches{"node.cfg.Sharding.Partitions": 7, "peers.cfg.Bootstrap.Partitions": 7, "dir.id.Sharded": true})
	},
	"Replicas": func(t *settingTest) {
		t.Replicas = 5
		t.sharded().expect(reaches{"node.cfg.Sharding.Replicas": 5, "peers.cfg.Bootstrap.Replicas": 5})
	},
	"SettingsGiven": func(t *settingTest) {
		t.Replicas = 1
		t.sharded().start()
		t.cluster.put(1, "k", "v")
		t.cluster.stop(1)
		t.server, t.Partitions, t.SettingsGiven = nil, 3, true
		t.expectLog("--partitions and --replicas have no effect")
	},
	"KeyTags": func(t *settingTest) {
		t.KeyTags = true
		t.sharded().expect(reaches{"node.cfg.Sharding.KeyTags": true})
	},
	"Zone": func(t *settingTest) {
		t.Zone = "rack 7"
		t.sharded().expect(reaches{"node.cfg.Sharding.Zone": t.Zone})
	},
	"Weight": func(t *settingTest) {
		t.Weight = 70
		t.sharded().expect(reaches{"node.cfg.Sharding.Weight": 70})
	},
	"DeadAfter": func(t *settingTest) {
		t.DeadAfter = 5 * time.Second
		t.sharded().expect(reaches{"node.cfg.Sharding.Driver.DeadAfter": t.DeadAfter, "node.cfg.Sharding.Driver.FlapDamping": time.Second})
	},
	"SpreadLeaders": func(t *settingTest) {
		require.Positive(t, t.sharded().nodeConfig(nil, nil).Sharding.Driver.GatherAfter)
		t.SpreadLeaders = true
		t.expect(reaches{"node.cfg.Sharding.Driver.GatherAfter": 0})
	},
	"Load": func(t *settingTest) {
		t.Load = func() int { return 70 }
		require.Equal(t, 70, t.nodeDeps().Load())
	},
	"MaxFiles": func(t *settingTest) {
		t.MaxFiles = 1024
		t.withRedis().expect(reaches{"engine.opts.MaxOpenFiles": 256, "redis.cfg.MaxConns": 132})
		require.EqualValues(t, 396, t.field("conns.slots.Limit").Int())
	},
	"CacheBytes": func(t *settingTest) {
		t.CacheBytes = 4 << 20
		rows := 0
		for _, shard := range reflect.ValueOf(t.nodeDeps().Rows).Elem().FieldByName("shards").Seq2() {
			rows += shard.FieldByName("table").Len() + shard.FieldByName("ring").Len()
		}
		require.InEpsilon(t, 1<<20, rows, 0.01)
		t.expect(reaches{"engine.opts.CacheBytes": 3 << 20})
	},
	"MemoryBytes": func(t *settingTest) {
		t.MemoryBytes = 512<<20 + storage.DefaultCache + storage.DefaultMemTables
		t.Etcd = []Keyspace{{Name: "a", Address: "127.0.0.1:0"}}
		t.withRedis().expect(reaches{
			"kv.cfg.MaxHeld": 64 << 20, "redis.held.Limit": 64 << 20, "etcd.cfg.Limits.Memory": 256 << 20, "etcd.cfg.Limits.Heap": 512 << 20,
		})
	},
	"DiskReserve": func(t *settingTest) {
		disk := memfs.NewDisk(1)
		disk.SetCapacity(1 << 30)
		t.FS = storage.Files(disk.Mount())
		t.DiskReserve = 32 << 20
		t.expect(reaches{"space.reserve": 32 << 20, "engine.opts.Reserve": 32 << 20, "node.cfg.CompactBytes": 4 << 20})
	},
	"CompactBytes": func(t *settingTest) {
		t.CompactBytes = 700_000
		t.expect(reaches{"node.cfg.CompactBytes": 700_000})
	},
	"LeaseReads": func(t *settingTest) {
		clock, err := osio.NewSuspensionClock()
		if err != nil {
			t.Skip(err)
		}
		t.LeaseReads = true
		t.expect(reaches{"node.cfg.LeaseReads": true, "loop.Clock": clock})
	},
	"MaxClockDrift": func(t *settingTest) {
		t.MaxClockDrift = 700
		t.expect(reaches{"node.cfg.MaxClockDrift": 700})
	},
	"HeartbeatInterval": func(t *settingTest) {
		t.HeartbeatInterval = 7 * time.Millisecond
		t.expect(reaches{"node.cfg.HeartbeatInterval": t.HeartbeatInterval})
	},
	"ElectionTimeout": func(t *settingTest) {
		t.ElectionTimeout = 7 * time.Second
		t.expect(reaches{"node.cfg.ElectionTimeout": t.ElectionTimeout})
	},
	"Logger": func(t *settingTest) {
		t.withRedis().expectLog("node is serving")
		for _, path := range []string{"peers.cfg.Logger", "redis.cfg.Logger", "conns.log"} {
			require.Equal(t, t.field("log").Pointer(), t.field(path).Pointer(), path)
		}
	},

	"Tuning.SegmentBytes": func(t *settingTest) {
		t.Tuning.SegmentBytes = 70 << 10
		t.expect(reaches{"wal.options.SegmentBytes": 70 << 10})
	},
	"Tuning.TailBytes": func(t *settingTest) {
		t.Tuning.TailBytes = 70 << 10
		t.expect(reaches{"wal.options.TailBytes": 70 << 10})
	},
	"Tuning.MemTableBytes": func(t *settingTest) {
		t.Tuning.MemTableBytes = 7 << 20
		t.expect(reaches{"engine.opts.MemTableBytes": 7 << 20})
	},
	"Tuning.ReclaimDelay": func(t *settingTest) {
		t.Tuning.ReclaimDelay = 7 * time.Second
		t.expect(reaches{"engine.opts.ReclaimDelay": 7 * time.Second})
	},
	"Tuning.PeerQueues": func(t *settingTest) {
		t.Tuning.PeerQueues = peer.DefaultQueues
		t.Tuning.PeerQueues[env.ChannelLog].Messages = 7
		t.expect(reaches{"peers.cfg.Queues": t.Tuning.PeerQueues})
	},
	"Tuning.FrameBytes": func(t *settingTest) {
		t.Tuning.FrameBytes = 77
		t.expect(reaches{"peers.cfg.FrameBytes": 77})
	},
	"Tuning.MaxOutstanding": func(t *settingTest) {
		t.Tuning.MaxOutstanding = 77
		t.expect(reaches{"kv.cfg.MaxOutstanding": 77})
	},
	"Tuning.MaxBuffered": func(t *settingTest) {
		t.Tuning.MaxBuffered = 77
		t.expect(reaches{"kv.cfg.MaxBuffered": 77})
	},
	"Tuning.MaxBatchBytes": func(t *settingTest) {
		t.Tuning.MaxBatchBytes = 77
		t.expect(reaches{"kv.cfg.MaxBatchBytes": 77})
	},
	"Tuning.RedisAtOnce": func(t *settingTest) {
		t.Tuning.RedisAtOnce = 7
		t.withRedis().expect(reaches{"redis.cfg.MaxAtOnce": 7, "redis.combiner.maxJobs": 7})
	},
	"Tuning.MaxHeld": func(t *settingTest) {
		t.Tuning.MaxHeld = 7 << 20
		t.expect(reaches{"kv.cfg.MaxHeld": 7 << 20})
	},
	"Tuning.NoProcessMetrics": func(t *settingTest) {
		t.Tuning.NoProcessMetrics = true
		t.MetricsAddress = t.reservedAddress()
		_, body := httpGet(t.T, t.start(), "/metrics")
		require.Contains(t, body, "\nholdfast_")
		require.NotContains(t, body, "\ngo_")
		require.NotContains(t, body, "\nprocess_")
	},
	"Tuning.NoWriteStalls": func(t *settingTest) {
		t.Tuning.NoWriteStalls = true
		t.expect(reaches{"engine.opts.NoWriteStalls": true})
	},
	"Tuning.WatchResponseBytes": func(t *settingTest) {
		t.Tuning.WatchResponseBytes = 77
		t.expect(reaches{"cfg.Tuning.WatchResponseBytes": 77})
	},
	"Tuning.MaxLevel": func(t *settingTest) {
		t.Tuning.MaxLevel = 3
		t.expect(reaches{"node.cfg.Limits.MaxLevel": 3})
	},
	"Tuning.Clock": func(t *settingTest) {
		clock, err := osio.NewSuspensionClock()
		if err != nil {
			t.Skip(err)
		}
		t.Tuning.Clock = &clock
		t.expect(reaches{"loop.Clock": clock})
	},
	"Tuning.Etcd": func(t *settingTest) {
		t.Etcd = []Keyspace{{Name: "a", Address: "127.0.0.1:0"}}
		t.Tuning.Etcd.Page = 7
		t.expect(reaches{"etcd.cfg.Limits.Page": 7})
	},
	"Tuning.OwnClient": func(t *settingTest) {
		t.Tuning.OwnClient = func(cfg *client.Config) { cfg.MaxBatch = 7 }
		t.expect(reaches{"service.cfg.Client.MaxBatch": 7})
	},
	"Tuning.Node": func(t *settingTest) {
		t.Tuning.Node = func(cfg *node.Config, _ *node.Deps) { cfg.Version = "tuned" }
		t.expect(reaches{"node.cfg.Version": "tuned"})
	},
	"Tuning.OnPanic": func(t *settingTest) {
		t.Tuning.OnPanic = func(value any) { panic(value) }
		t.expect(reaches{"loop.OnPanic": t.Tuning.OnPanic})
	},
}

// A field without a row could be ignored by the server without any test noticing.
func TestEverySettingHasARow(t *testing.T) {
	var fields []string
	for prefix, typ := range map[string]reflect.Type{"": reflect.TypeFor[Config](), "Tuning.": reflect.TypeFor[Tuning]()} {
		for f := range typ.Fields() {
			if f.IsExported() && f.Type != reflect.TypeFor[Tuning]() {
				fields = append(fields, prefix+f.Name)
			}
		}
	}
	require.ElementsMatch(t, fields, slices.Collect(maps.Keys(settingRows)), "each field needs a row in settingRows")
}

// Goal: each setting arrives in every component that uses it. Method: start a node with a value
// other than the default, and look at its effect or at the components' own configuration.
func TestEverySettingReachesItsComponents(t *testing.T) {
	t.Parallel()
	for name, row := range settingRows {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 1)
			cfg := c.config(1, true)
			cfg.FS = storage.Files(vfs.NewMem())
			row(&settingTest{T: t, Config: cfg, cluster: c})
		})
	}
}

// start starts the node, unless that was done before.
func (t *settingTest) start() *Server {
	t.Helper()
	if t.server == nil {
		t.server = t.cluster.startWith(t.Config)
	}
	return t.server
}

// expect starts the node, and ends it again so that its fields can be read without races.
func (t *settingTest) expect(want reaches) {
	t.Helper()
	t.start().Kill()
	for path, value := range want {
		require.Equal(t, plain(reflect.ValueOf(value)), plain(t.field(path)), path)
	}
}

func (t *settingTest) expectLog(text string) {
	t.Helper()
	log := &output.Buffer{}
	t.Logger = slog.New(slog.NewTextHandler(log, nil))
	t.start()
	eventually(t, func() bool { return strings.Contains(log.String(), text) })
}

// field follows a path from the Server. It uses reflection since the components do not export their
// configuration, and should not do so only for this test.
func (t *settingTest) field(path string) reflect.Value {
	t.Helper()
	v := reflect.ValueOf(t.server)
	for name := range strings.SplitSeq(path, ".") {
		for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
			v = v.Elem()
		}
		require.True(t, v.IsValid(), "%s: the field before %s is nil", path, name)
		v = v.FieldByName(name)
		require.True(t, v.IsValid(), "%s: there is no field %s", path, name)
	}
	return v
}

// plain formats a value without its String method, which unexported fields cannot call.
func plain(v reflect.Value) string {
	switch {
	case v.CanInt():
		return fmt.Sprint(v.Int())
	case v.CanUint():
		return fmt.Sprint(v.Uint())
	}
	return fmt.Sprint(v)
}

// nodeDeps starts the node, and returns the resources that kv/node got.
func (t *settingTest) nodeDeps() (deps node.Deps) {
	t.Tuning.Node = func(_ *node.Config, d *node.Deps) { deps = *d }
	t.start()
	return deps
}

// reservedAddress returns an address on which the node can listen. Otherwise it never responds.
func (t *settingTest) reservedAddress() string {
	l := testport.Listen(t)
	t.cluster.reserved[l.Addr().String()] = l
	return l.Addr().String()
}

func (t *settingTest) sharded() *settingTest {
	t.Partitions = 2
	return t
}

func (t *settingTest) withRedis() *settingTest {
	t.RedisAddress = t.reservedAddress()
	return t
}

func (t *settingTest) withTLS() *settingTest {
	t.TLSDir = newKeyring(t.T).of(secure.Node, "1")
	return t
}

// readWithOwnClient starts the node, and reads a key with the configuration of the client that its
// front ends share. The client connects as it would to another node.
func (t *settingTest) readWithOwnClient() {
	cfg := t.start().serviceConfig().Client
	cfg.Local = nil
	store, err := client.Dial(t.Context(), cfg)
	require.NoError(t, err)
	defer store.Close()
	eventually(t, func() bool {
		_, err := store.Get(t.Context(), []byte("k"))
		return err == nil
	})
}
