package clients

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/osio"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memnet"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/all"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/load"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/registers"
)

// Goal: real servers pass all checks, and every front end and every workload contributes evidence.
// REAL-2 matters here, because many events in a bubble have the same timestamp. Method: a short
// sharded plan with all workloads, whose backup is restored into an unsharded cluster.
func TestAllWorkloadsPassOnRealServers(t *testing.T) {
	var evidence verdict.Evidence
	var backup *Backup
	for _, p := range []*plan.Plan{planWithAll(4), plan.Draw(5)} {
		p.HealAt, p.Faults = 3*time.Second, nil
		p.Operations = slices.DeleteFunc(p.Operations, func(op plan.Operation) bool { return op.At > p.HealAt })
		if backup != nil {
			p.ClearSections()
			registers.Workload.Prefix(p, "again-")
		}
		synctest.Test(t, func(t *testing.T) {
			res, exported, err := execute(t, p, backup)
			require.NoError(t, err)
			require.Empty(t, res.Case.Violations)
			require.Empty(t, res.Case.Undecided)
			evidence.Merge(&res.Case.Evidence)
			backup = exported
		})
	}
	for _, counter := range []string{
		"Go client calls ok", "gRPC calls ok", "Store calls ok", "Redis calls ok", CounterFinal, "increments acknowledged", "keys expired",
		"transactions acknowledged", "cluster snapshots read", "events of watches", "locks taken", "backups restored",
		"mixed calls acknowledged", "reads checked against the ledger",
	} {
		require.Positive(t, evidence.Count(counter), counter)
	}
}

// planWithAll returns a sharded plan of three seconds that has every workload.
func planWithAll(seed uint64) *plan.Plan {
	p := plan.DrawSharded(seed)
	p.HealAt, p.Clients, p.Operations, p.Faults, p.Sharding.Partitions = 3*time.Second, 6, nil, nil, 3
	p.Settings.OperationTimeout = 2 * time.Second
	p.ClearSections()
	for _, w := range all.Workloads {
		if w.Name() == load.Workload.Name() {
			continue // only load trials have it
		}
		for ; !w.In(p); p.Seed++ { // the seed decides whether a workload is drawn
			w.Draw(p)
		}
	}
	return p
}

// execute runs a plan's workloads on three real servers in memory. Connections break until healing,
// one node is cut off for a while, and a client crashes.
func execute(t *testing.T, p *plan.Plan, restore *Backup) (*Result, *Backup, error) {
	const nodes = 3
	p.Nodes, p.Spares = nodes, 0
	ip := func(machine int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(machine)}) }
	address := func(node, port int) string { return fmt.Sprintf("%s:%d", ip(node), port) }
	network, members, endpoints := memnet.New(memnet.Options{Seed: p.Seed}), map[env.NodeID]string{}, []string{}
	for node := 1; node <= nodes; node++ {
		members[env.NodeID(node)], endpoints = address(node, 7001), append(endpoints, address(node, 7001))
	}
	setLinks := func(breaks float64, cut int) {
		network.SetLinks(func(r memnet.Route) memnet.Link {
			return memnet.Link{Delay: time.Millisecond, Jitter: 2 * time.Millisecond, Break: breaks, Blocked: r.From == ip(cut) || r.To == ip(cut)}
		})
	}
	setLinks(0, 0)
	for node := 1; node <= nodes; node++ {
		process, clock := network.Start(ip(node)), osio.ClockSince(time.Now())
		cfg := server.Config{
			Node: env.NodeID(node), ClusterName: "test", Members: members, Listen: process.Listen, Dial: process.Dial, Insecure: true,
			RedisAddress: address(node, 6379), Dir: "/data", FS: storage.Files(memfs.NewDisk(p.Seed).Mount()), New: true, CacheBytes: 1 << 20,
			Logger: slog.New(slog.DiscardHandler), Tuning: server.Tuning{Clock: &clock, TailBytes: 4096, MemTableBytes: 256 << 10},
		}
		if p.Sharded() {
			cfg.Partitions, cfg.KeyTags = p.Sharding.Partitions, p.Sharding.KeyTags
		}
		s, err := server.Start(cfg)
		require.NoError(t, err)
		defer s.Kill()
	}
	time.Sleep(2 * time.Second)
	machine := network.Start(ip(100))
	run, err := New(t.Context(), Config{
		Plan:    p,
		Connect: func(int) client.Config { return client.Config{Endpoints: endpoints, Dialer: machine.Dial} },
		DialRedis: func(ctx context.Context, _, node int) (net.Conn, error) {
			return machine.Dial(ctx, address(node, 6379))
		},
		DialGRPC: func(_, node int) (*grpc.ClientConn, error) { return dial.Node(address(node, 7001), machine.Dial) },
	})
	require.NoError(t, err)
	defer func() { require.NoError(t, run.Close()) }()
	if restore != nil {
		require.NoError(t, run.Restore(t.Context(), restore))
	}
	run.Begin()
	for _, cut := range []int{0, 1 + int(p.Seed%nodes), 0} {
		setLinks(0.004, cut)
		time.Sleep(p.HealAt / 3)
		require.NoError(t, run.CrashClient(p.AllClients()))
	}
	setLinks(0, 0)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err = run.Finish(ctx)
	return run.Check(), run.Export(), err
}
