package released

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/testsuite/live"
)

// mixed is a cluster some of whose nodes run the released program and some today's.
type mixed struct {
	*live.Cluster
	set      set
	load     *live.Load
	programs map[uint64]string
}

// restart ends a node and starts it with another program. The cluster must go on, and the node must
// catch up with it.
func (m *mixed) restart(ctx context.Context, t *testing.T, id uint64, program string, end func(context.Context, ...uint64) error) {
	t.Helper()
	t.Logf("node %d: %s", id, program)
	require.NoError(t, end(ctx, id))
	m.work(ctx, t)
	m.programs[id] = program
	require.NoError(t, m.Start(ctx, id))
	m.settle(ctx, t)
	m.work(ctx, t)
}

func (m *mixed) work(ctx context.Context, t *testing.T) {
	t.Helper()
	require.NoError(t, m.load.Work(ctx, 1000))
}

// settle waits until all replicas are where they should be. In a cluster without partitions another
// node leads then, so that each program sends to the other.
func (m *mixed) settle(ctx context.Context, t *testing.T) {
	t.Helper()
	if m.set.partitions > 0 {
		require.NoError(t, m.AtRest(ctx, m.Ids()...))
		return
	}
	require.NoError(t, m.CaughtUp(ctx))
	for {
		leader, term, err := m.Leader(ctx, 0)
		require.NoError(t, err)
		if err = m.HandOver(ctx, leader, term); err == nil {
			return
		}
		// On a busy machine the old leader may have been elected again by now.
		require.NoError(t, ctx.Err(), err)
	}
}

// raise has an operator raise the cluster's feature level, and returns how the command ended.
func (m *mixed) raise(ctx context.Context, t *testing.T, program string, flags ...string) live.Exit {
	t.Helper()
	args := append([]string{"cluster", "upgrade", "--endpoints", strings.Join(m.Addresses(), ",")}, flags...)
	exit, err := live.Exec(ctx, "", program, args...)
	require.NoError(t, err)
	return exit
}

// setQuota runs a command that needs feature level 9.
func (m *mixed) setQuota(ctx context.Context, t *testing.T, program string) live.Exit {
	t.Helper()
	exit, err := live.Exec(ctx, "", program, "keyspace", "set", "k8s", "--quota", "1GiB", "--timeout", "1m", "--endpoints", strings.Join(m.Addresses(), ","))
	require.NoError(t, err)
	return exit
}

// requireRefused starts a node with a program that must end by itself, since the data is too new
// for it.
func (m *mixed) requireRefused(ctx context.Context, t *testing.T, id uint64, program string) {
	t.Helper()
	require.NoError(t, m.Stop(ctx, id))
	exit, err := live.Exec(ctx, "", program, m.Args(id)...)
	require.NoError(t, err)
	require.Equal(t, 1, exit.Code, exit)
	t.Log(exit.Stderr)
	require.NoError(t, m.Start(ctx, id))
}

// Goal: a cluster is upgraded node by node under load, and a node can go back to the released
// program; released clients keep working (KVPB-2), and no key of before is lost. Method: three
// processes of the released program on its own data; one after the other is replaced by today's,
// stopped or killed; one goes back and forth again. A log is compacted soon, so that nodes that
// were away get snapshots from the other program. Today's client and the released one write their
// histories, which are checked; the states of replicas are compared all the while. The feature
// level cannot be raised before all nodes run today's program; afterwards the released one refuses
// the data, unless it has the same level.
func TestClusterIsUpgradedNodeByNode(t *testing.T) {
	programs, binary := releasedPrograms(t), today(t)
	for _, s := range sets {
		// Once it runs, a killed sharded cluster is like the one that was stopped.
		if old := programs[s.commit]; old != "" && (!s.killed || s.partitions == 0) {
			t.Run(s.String(), func(t *testing.T) {
				t.Parallel()
				upgrade(t, s, old, binary)
			})
		}
	}
}

func upgrade(t *testing.T, s set, old, binary string) {
	ctx := patience(t, 10*time.Minute)
	dir := t.TempDir()
	want := s.unpack(t, dir)
	m := &mixed{set: s, programs: map[uint64]string{1: old, 2: old, 3: old}}
	keyspaces := s.keyspacePorts(t, dir)
	hasNewLevel := s.commit != newestRelease || feature.MaxLevel > newestLevel
	var err error
	m.Cluster, err = live.NewCluster(live.ClusterConfig{
		Binary: binary, Dir: dir, Name: cluster, Nodes: 3, Partitions: s.partitions, Flags: compactSoon,
		Command: func(c *live.Cluster, id uint64) (string, []string) {
			return m.programs[id], c.Args(id, keyspaces.flags(id)...)
		},
	})
	require.NoError(t, err)
	defer func() {
		require.NoError(t, m.Close())
		if t.Failed() {
			t.Log(m.Tails())
		}
	}()
	require.NoError(t, m.StartAll(ctx, m.Ids()...))
	m.load, err = live.NewLoad(ctx, live.LoadConfig{
		Endpoints: m.Addresses(), Seed: 1, Prefix: "mixed/", Sessions: true, OpTimeout: time.Minute,
	})
	require.NoError(t, err)
	defer func() { require.NoError(t, m.load.Close()) }()
	watch := live.NewWatch(m.Cluster)
	defer watch.Close()
	m.load.Start()
	releasedHistory := runReleasedClient(ctx, t, old, m.Addresses())
	m.work(ctx, t)

	m.restart(ctx, t, 1, binary, m.Stop)
	m.restart(ctx, t, 2, binary, m.Kill9)
	m.restart(ctx, t, 2, old, m.Stop)
	if hasNewLevel {
		early := m.raise(ctx, t, binary, "--wait", "2s")
		require.NotZero(t, early.Code, early)
	}
	// Both programs apply these changes, and must arrive at the same state.
	keyspaces.each(ctx, t, "", keyspace.requireOpened)
	if s.hasTenant() {
		keyspaces.open(ctx, t, tenant, "").requireLimits()
	}
	m.restart(ctx, t, 3, binary, m.Stop)
	m.restart(ctx, t, 1, old, m.Kill9)
	m.restart(ctx, t, 1, binary, m.Stop)
	m.restart(ctx, t, 2, binary, m.Stop)
	if s.hasKeyspaces() && !s.hasTenant() {
		require.Contains(t, m.setQuota(ctx, t, binary).Stderr, "upgrade all nodes")
	}
	raised := m.raise(ctx, t, binary)
	require.Zero(t, raised.Code, raised)
	require.Contains(t, raised.Stdout, fmt.Sprintf("feature level %d.", feature.MaxLevel))
	set := m.setQuota(ctx, t, binary)
	require.Zero(t, set.Code, set)
	keyspaces.each(ctx, t, "", keyspace.requireOldRevisions)
	if hasNewLevel {
		m.requireRefused(ctx, t, 3, old)
	} else {
		m.restart(ctx, t, 3, old, m.Stop)
	}
	m.settle(ctx, t)
	m.work(ctx, t)

	m.load.Stop()
	_, err = m.load.FinalReads(ctx)
	require.NoError(t, err)
	requireLinearizable(t, m.load.History())
	requireLinearizable(t, releasedHistory())
	require.Empty(t, watch.Case().Violations)
	requireReleasedKeys(ctx, t, m.Addresses(), s, want)
}

func requireLinearizable(t *testing.T, h *history.History) {
	t.Helper()
	res := linear.Check(h, linear.Options{})
	require.Empty(t, res.Case().Violations)
	require.Empty(t, res.Undecided)
	outcomes := map[history.Outcome]int{}
	for i := range h.Operations {
		outcomes[h.Operations[i].Outcome]++
	}
	t.Logf("%s: %v", h.Header.Source, outcomes)
	require.Greater(t, outcomes[history.OK], 100)
}

// runReleasedClient has the released program's `bench` work until the returned function is called,
// which returns its history.
func runReleasedClient(ctx context.Context, t *testing.T, program string, endpoints []string) func() *history.History {
	t.Helper()
	file := filepath.Join(t.TempDir(), "released.jsonl")
	ctx, end := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, program, "bench", "--endpoints", strings.Join(endpoints, ","),
		"--ops", "all", "--keys", "20", "--clients", "4", "--conns", "2", "--rate", "100", "--duration", "15m", "--timeout", "1m", "--record", file)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = time.Minute
	var talk strings.Builder
	cmd.Stdout, cmd.Stderr = &talk, &talk
	require.NoError(t, cmd.Start())
	ended := make(chan struct{})
	go func() { defer close(ended); _ = cmd.Wait() }() // it was interrupted, so it does not end well
	t.Cleanup(func() { end(); <-ended })
	return func() *history.History {
		end()
		<-ended
		f, err := os.Open(file)
		require.NoError(t, err, talk.String())
		defer f.Close()
		h, err := history.Read(f)
		require.NoError(t, err, talk.String())
		return h
	}
}

// requireReleasedKeys compares the keys that nobody wrote during the upgrade.
func requireReleasedKeys(ctx context.Context, t *testing.T, endpoints []string, s set, want map[string]entry) {
	t.Helper()
	c, err := client.Dial(ctx, client.Config{Endpoints: endpoints, RequestTimeout: time.Minute})
	require.NoError(t, err)
	defer func() { require.NoError(t, c.Close()) }()
	got := map[string]entry{}
	for p, err := range c.Scan(ctx, nil) {
		require.NoError(t, err)
		got[string(p.Key)] = entry{string(p.Value), p.Version}
	}
	maps.DeleteFunc(got, func(key string, _ entry) bool {
		return strings.HasPrefix(key, "mixed/") || strings.HasPrefix(key, "bench-")
	})
	requireSame(t, want, got)
	if s.hasFeatures() {
		requireTTLs(ctx, t, c)
	}
}
