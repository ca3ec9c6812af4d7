package inprocess_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/bubble"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/canaries"
)

func TestMain(m *testing.M) {
	defer bubble.RemoveProgram()
	m.Run()
}

// smallPlan returns a plan with three nodes and a client that writes for two seconds.
func smallPlan(faults ...plan.Fault) *plan.Plan {
	p := &plan.Plan{Version: plan.Version, Seed: 1, Nodes: 3, Clients: 1, Settings: plan.ServerSettings(), HealAt: 2 * time.Second, Faults: faults}
	for at := time.Duration(0); at < p.HealAt; at += 50 * time.Millisecond {
		p.Operations = append(p.Operations, plan.Operation{At: at, Client: 1, Kind: history.Put, Key: "k", Value: fmt.Sprint("v", at)})
	}
	canaries.Workload.Add(p, canaries.Canary{Client: 1, Key: "canary"})
	return p
}

// executeWith runs a plan on a calm network. prepare may be nil.
func executeWith(t *testing.T, p *plan.Plan, prepare func(*inprocess.Run) *inprocess.Activity) *inprocess.Result {
	if race.Enabled {
		t.Skip("a run is too slow for the race detector, which sees the seeds of TestChaosInProcess instead: make test-full")
	}
	// The tests choose the free space and the keyspaces of their nodes themselves.
	activities := slices.DeleteFunc(activity.All(), func(a inprocess.NamedActivity) bool {
		return slices.Contains([]string{"full-disks", "typo"}, a.Name)
	})
	if prepare != nil {
		activities = append(activities, inprocess.NamedActivity{Name: "activity", New: prepare})
	}
	variant := &inprocess.Variant{WarmUp: true, CacheBytes: 64 << 10, Tuning: server.Tuning{MemTableBytes: 64 << 10}}
	return inprocess.Execute(t, p, inprocess.Options{Variant: variant, Activities: activities})
}

func configure(change func(*inprocess.Node, *server.Config)) func(*inprocess.Run) *inprocess.Activity {
	return func(r *inprocess.Run) *inprocess.Activity {
		r.Cluster.Configure = append(r.Cluster.Configure, change)
		return nil
	}
}

func requireOutcome(t *testing.T, want verdict.Outcome, res *inprocess.Result) {
	t.Helper()
	require.Equal(t, want, res.Verdict.Outcome, "%v\n%s", res.Verdict.Reasons, res.Log)
}

func requireViolation(t *testing.T, oracle string, res *inprocess.Result) {
	t.Helper()
	require.NotEmpty(t, res.Verdict.Violations, res.Log)
	require.Equal(t, oracle, res.Verdict.Violations[0].Oracle, res.Verdict.Violations[0].Message)
}

// INP-3: each kind of fault has an effect, and the cluster survives it. Only long runs take all
// kinds.
func TestEachFaultTakesEffect(t *testing.T) {
	testsize.Require(t, testsize.Full)
	for i, kind := range plan.Kinds() {
		if !inprocess.Supports(kind) || i%3 != 0 && !testsize.AtLeast(testsize.Long) {
			continue
		}
		t.Run(kind.Name, func(t *testing.T) {
			if bubble.Delegate(t) {
				return
			}
			p := smallPlan(plan.Fault{At: 300 * time.Millisecond, For: time.Second, Kind: kind, Targets: []int{2}, Leader: true, Param: 1})
			p.Overtime, p.Settings.CompactBytes, p.Settings.SegmentBytes = 20*time.Second, 500, 4<<10
			switch f := &p.Faults[0]; kind {
			case plan.Ring, plan.Bridge, plan.RankLinks: // followers talk to each other only in an election
				p.Nodes = 4
				p.Faults = append(p.Faults, plan.Fault{At: 2 * f.At, For: f.For, Kind: plan.Kill, Targets: []int{2}, Leader: true})
			case plan.AddNode, plan.Replace, plan.Join:
				p.Spares, f.Targets, f.Leader = 1, []int{4, 4}, false
			case plan.Throttle:
				f.Param = 10_000
			}
			if kind.Sharded {
				p.Sharding = &plan.Sharding{Partitions: 1, Replicas: 3, ReportEvery: 100 * time.Millisecond, DeadAfter: time.Minute, MaxMoves: 1, ExpectFor: time.Second}
			}
			res := executeWith(t, p, nil)
			requireOutcome(t, verdict.Pass, res)
			require.Positive(t, res.Verdict.Evidence.Count(kind.Counter()))
		})
	}
}

// INP-3: the spare node of a sharded cluster does not run, so it cannot be killed.
func TestFaultsWithoutEffectAreNoticed(t *testing.T) {
	if bubble.Delegate(t) {
		return
	}
	p := smallPlan(plan.Fault{Kind: plan.Kill, For: time.Second, Targets: []int{2}}, plan.Fault{Kind: plan.SwapDisks, Targets: []int{1}})
	p.Nodes, p.Spares = 1, 1
	p.Sharding = &plan.Sharding{Partitions: 1, Replicas: 1, ReportEvery: 100 * time.Millisecond, DeadAfter: time.Minute, MaxMoves: 1}
	res := executeWith(t, p, nil)
	requireOutcome(t, verdict.Vacuous, res)
	require.Equal(t, []string{"swap-disks: this run cannot inject it (faults: 1)"}, res.Skipped)
}

// Goal: a fault waits for its trigger in the statuses of real servers, and hits the node concerned.
// Method: node 3 misses so much of the log that it receives a Raft snapshot, in many chunks.
func TestAFaultHitsANodeThatReceivesASnapshot(t *testing.T) {
	if bubble.Delegate(t) {
		return
	}
	const ms = time.Millisecond
	p := smallPlan(
		plan.Fault{At: 100 * ms, For: 1800 * ms, Kind: plan.Kill, Targets: []int{3}},
		plan.Fault{At: 1800 * ms, For: 100 * ms, Kind: plan.PowerLoss, Targets: []int{1}, During: plan.DuringReception, Concerned: true},
	)
	p.HealAt, p.Network.DelayBase = 6*time.Second, 5*ms
	p.Settings.CompactBytes, p.Settings.SegmentBytes, p.Settings.SnapshotChunkBytes, p.Settings.SnapshotWindow = 500, 4<<10, 64, 1
	for i := range p.Operations {
		p.Operations[i].Key = fmt.Sprint("k", i)
	}
	res := executeWith(t, p, nil)
	requireOutcome(t, verdict.Pass, res)
	require.EqualValues(t, 1, res.Verdict.Evidence.Count(plan.CounterTriggered), res.Log)
	require.Contains(t, res.Log, "FAULT 2: "+p.Faults[1].Describe(3))
}

func isLog(name string) bool {
	return strings.HasPrefix(name, path.Join(inprocess.DataDir, datadir.WALDir))
}

// unsyncedFS is a file system whose files ignore SyncData, with which the log commits.
type unsyncedFS struct{ env.FS }

type unsyncedFile struct{ env.File }

func (unsyncedFile) SyncData() error { return nil }

func (f unsyncedFS) Create(name string) (env.File, error) { return unsynced(name)(f.FS.Create(name)) }

func (f unsyncedFS) OpenReadWrite(name string) (env.File, error) {
	return unsynced(name)(f.FS.OpenReadWrite(name))
}

func unsynced(name string) func(env.File, error) (env.File, error) {
	return func(f env.File, err error) (env.File, error) {
		if err == nil && isLog(name) {
			f = unsyncedFile{f}
		}
		return f, err
	}
}

// INP-1: a server that does not sync its log survives a kill, but not a power loss. Nothing that
// the crashed server does while it shuts down may save its data.
func TestALogThatIsNotSyncedIsFoundByAPowerLoss(t *testing.T) {
	if bubble.Delegate(t) {
		return
	}
	neverSync := configure(func(_ *inprocess.Node, cfg *server.Config) {
		// After a flush of the engine, the nodes would notice the loss themselves, and stop
		// serving.
		cfg.FS, cfg.Tuning.MemTableBytes = unsyncedFS{cfg.FS}, 8<<20
	})
	crash := plan.Fault{At: time.Second, For: 100 * time.Millisecond, Kind: plan.Kill, Targets: []int{1}}
	requireOutcome(t, verdict.Pass, executeWith(t, smallPlan(crash), neverSync))
	crash.Kind = plan.Blackout
	requireOutcome(t, verdict.Violated, executeWith(t, smallPlan(crash), neverSync))
}

// panickingHost panics when the node sends its first message.
type panickingHost struct{ env.Host }

func (panickingHost) Send(env.NodeID, env.Channel, []byte) { panic("planted") }

// INP-4
func TestMisbehavingNodesAreViolations(t *testing.T) {
	testsize.Require(t, testsize.Full)
	for name, c := range map[string]struct {
		oracle  string
		prepare func(*inprocess.Run) *inprocess.Activity
	}{
		"panic": {inprocess.OracleCrash, configure(func(_ *inprocess.Node, cfg *server.Config) {
			cfg.Tuning.Node = func(_ *node.Config, deps *node.Deps) { deps.Host = panickingHost{deps.Host} }
		})},
		"no start":  {inprocess.OracleNodeFailure, configure(func(_ *inprocess.Node, cfg *server.Config) { cfg.New = false })},
		"open file": {inprocess.OracleShutdown, configure(func(_ *inprocess.Node, cfg *server.Config) { _, _ = cfg.FS.Create("forgotten") })},
		"goroutine": {inprocess.OracleShutdown, configure(func(*inprocess.Node, *server.Config) { go func() { select {} }() })},
		"failure": {inprocess.OracleNodeFailure, func(r *inprocess.Run) *inprocess.Activity {
			return &inprocess.Activity{Attack: func(context.Context) {
				r.Cluster.Node(1).Disk.AddHook(func(op memfs.Op, name string) error {
					if op == memfs.OpSync && isLog(name) {
						return os.ErrInvalid
					}
					return nil
				})
			}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			if bubble.Delegate(t) {
				return
			}
			requireViolation(t, c.oracle, executeWith(t, smallPlan(), c.prepare))
		})
	}
}

// INP-4: a run whose goroutines wait for a mutex forever ends with a verdict that shows them.
func TestADeadlockIsAViolation(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	res := executeWith(t, smallPlan(), func(*inprocess.Run) *inprocess.Activity {
		var mu sync.Mutex
		mu.Lock()
		return &inprocess.Activity{Attack: func(context.Context) { mu.Lock() }}
	})
	requireViolation(t, inprocess.OracleDeadlock, res)
	require.Contains(t, res.Verdict.Violations[0].Message, "TestADeadlockIsAViolation")
}

// INP-5: a library may hold a mutex while it waits, which stops only virtual time.
func TestARunThatALibraryFreezesIsRepeated(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	var attempts atomic.Int64
	res := executeWith(t, smallPlan(), func(*inprocess.Run) *inprocess.Activity {
		if attempts.Add(1) > 1 {
			return nil
		}
		_, blocked := io.Pipe()
		logger := log.New(blocked, "", 0)
		go logger.Print("holds the logger's mutex")
		go logger.Print("waits for it")
		return nil
	})
	requireOutcome(t, verdict.Pass, res)
	require.EqualValues(t, 2, attempts.Load())
}

// INP-5: the bound is one of virtual time.
func TestAClusterThatDoesNotRecoverViolatesLiveness(t *testing.T) {
	if bubble.Delegate(t) {
		return
	}
	p := smallPlan()
	p.Nodes, p.StayDead = 1, []int{1}
	res := executeWith(t, p, nil)
	requireOutcome(t, verdict.Stalled, res)
	require.Greater(t, res.Took, 30*time.Second)
}

func TestDrawnPlansAreFairAndFullySupported(t *testing.T) {
	sharded := 0
	for seed := range uint64(50) {
		p := inprocess.Draw(seed)
		require.Equal(t, seed, p.Seed)
		require.NoError(t, p.Fair())
		for _, f := range p.Faults {
			require.True(t, inprocess.Supports(f.Kind), f.Kind)
		}
		if p.Sharded() {
			sharded++
		}
	}
	require.InDelta(t, 30, sharded, 12)
}
