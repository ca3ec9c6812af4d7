package testsuite_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/locks"
)

// withLocks is a fault-free plan with clients that want the same lock.
func withLocks(clients int, l locks.Client) *plan.Plan {
	p := basePlan()
	p.HealAt = 20 * time.Second
	for range clients {
		locks.Workload.Add(p, l)
	}
	return p
}

// Goal: without faults clients take turns, and nobody loses a lock (CORE-23, CORE-24). Method: four
// clients that write under the lock, in each kind of cluster.
func TestFaultFreeClientsTakeTurnsWithALock(t *testing.T) {
	for name, sharding := range map[string]*plan.Sharding{"unsharded": nil, "partitions": shardingOf(8, false), "key tags": shardingOf(8, true)} {
		t.Run(name, func(t *testing.T) {
			p := withLocks(4, locks.Client{Name: "a", TTL: time.Second, Hold: 500 * time.Millisecond, WriteEvery: 20 * time.Millisecond})
			p.Sharding = sharding
			v := mustPass(t, p).Verdict
			require.Greater(t, v.Evidence.Count("locks taken"), int64(30))
			require.Zero(t, v.Evidence.Count("locks lost"))
			require.Greater(t, v.Evidence.Count("guarded writes"), int64(500))
		})
	}
}

// Goal: a holder that stops for longer than its TTL loses the lock, and what it writes then is
// refused (CORE-24). Method: pauses of the first client.
func TestPausedHoldersLoseTheirLock(t *testing.T) {
	p := withLocks(2, locks.Client{Name: "a", TTL: time.Second, Hold: 5 * time.Second, WriteEvery: 20 * time.Millisecond})
	for at := time.Second; at < p.HealAt; at += 5 * time.Second {
		p.Faults = append(p.Faults, plan.Fault{At: at, For: 4 * time.Second, Kind: plan.SilentClient, Param: int64(p.Clients) + 1})
	}
	v := mustPass(t, p).Verdict
	require.Positive(t, v.Evidence.Count("locks lost"))
	require.Positive(t, v.Evidence.Count("guarded writes refused"))
}

// Goal: two clients never hold a lock, though the clock of the first is as slow as the bound
// permits, and those of the nodes as fast (CORE-23). Method: the first one is cut off from all
// nodes.
func TestClocksWithinTheBoundNeverShareALock(t *testing.T) {
	const drift = netsim.MaxDrift / 2
	p := withLocks(2, locks.Client{Name: "a", TTL: 8 * time.Second, Hold: time.Minute})
	clients := locks.Workload.Of(p)
	clients[0].Drift, clients[1].At = -drift, time.Second
	for node := 1; node <= p.Nodes; node++ {
		p.Faults = append(p.Faults, plan.Fault{For: p.HealAt, Kind: plan.ClockDrift, Param: drift, Targets: []int{node}})
	}
	for node := 1; node <= p.Nodes; node++ {
		p.Faults = append(p.Faults, plan.Fault{At: 2 * time.Second, For: p.HealAt, Kind: plan.DivertClient, Param: int64(p.Clients) + 1, Targets: []int{node}})
	}
	v := mustPass(t, p).Verdict
	require.EqualValues(t, 1, v.Evidence.Count("locks lost"))
}

// Goal: a client that never gets a lock is a liveness violation. Method: its first request is lost
// before healing, and it waits a day for the answer.
func TestClientThatNeverGetsALockIsStalled(t *testing.T) {
	p := withLocks(1, locks.Client{Name: "a", TTL: time.Second})
	p.Operations, p.HealAt = nil, time.Second
	p.Settings.AttemptTimeout = 24 * time.Hour
	p.Faults = []plan.Fault{{For: time.Second, Kind: plan.DeafClient, Param: int64(p.Clients) + 1}}
	v := sim.Execute(p, sim.Options{}).Verdict
	require.Equal(t, verdict.Stalled, v.Outcome, "%v", v.Reasons)
	require.Contains(t, v.Reasons[0], "did not get the lock")
}

// Goal: clients that only try a lock get it when it is free, and never share it (CORE-24).
func TestClientsThatTryALockNeverShareIt(t *testing.T) {
	p := withLocks(3, locks.Client{Name: "a", TTL: time.Second, Hold: 200 * time.Millisecond, Pause: 50 * time.Millisecond, Try: true})
	p.HealAt = 8 * time.Second
	v := mustPass(t, p).Verdict
	require.Greater(t, v.Evidence.Count("locks taken"), int64(10))
	require.Zero(t, v.Evidence.Count("locks lost"))
}
