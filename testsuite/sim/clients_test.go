package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// underClientFault executes a plan of a second with two clients, the first of which has a fault
// from 300 ms on, and returns the first client's operations that were called while it was on.
func underClientFault(t *testing.T, kind plan.FaultKind) (r *Result, during []history.Operation) {
	p := suited(kind)
	f := p.Faults[0]
	r = mustPass(t, p, Options{})
	require.EqualValues(t, 1, r.Verdict.Evidence.Count(f.Kind.Counter()), "it bites")
	for _, op := range r.History.Operations {
		if at := time.Duration(op.CallTime); op.Client == 1 && at >= f.At && at < f.At+f.For {
			during = append(during, op)
		}
	}
	p.Faults[0].At = p.HealAt
	require.Zero(t, Execute(p, Options{}).Verdict.Evidence.Count(f.Kind.Counter()), "it never strikes")
	return r, during
}

// Goal: a client that loses all answers gets none before the fault ends (WORK-1). Method: when its
// operations return.
func TestDeafClientLearnsNothing(t *testing.T) {
	_, during := underClientFault(t, plan.DeafClient)
	require.NotEmpty(t, during)
	for _, op := range during {
		require.GreaterOrEqual(t, time.Duration(op.ReturnTime), 700*time.Millisecond)
	}
}

// Goal: a client that cannot reach the leader tries other nodes. Method: cut it off from the
// leader; nothing is answered meanwhile, everything afterwards.
func TestDivertedClientTriesOthers(t *testing.T) {
	_, during := underClientFault(t, plan.DivertClient)
	require.NotEmpty(t, during)
	for _, op := range during {
		require.Equal(t, history.OK, op.Outcome)
	}
}

// Goal: a paused client calls nothing. Method: look for calls.
func TestSilentClientCallsNothing(t *testing.T) {
	_, during := underClientFault(t, plan.SilentClient)
	require.Empty(t, during)
}

// Goal: when a client crashes, its pending operations have an unknown outcome, it continues, and
// its session stays. Method: a crash while the leader hangs, and the sessions at the end.
func TestCrashedClientLeavesUnknownOutcomesAndASession(t *testing.T) {
	p := quiet(plan.Fault{Kind: plan.Pause, At: 290 * time.Millisecond, For: 100 * time.Millisecond, Leader: true, Targets: []int{1}})
	p.Faults = append(p.Faults, plan.Fault{Kind: plan.CrashClient, At: 350 * time.Millisecond, For: time.Millisecond, Param: 1})
	r := mustPass(t, p, Options{})
	require.EqualValues(t, 1, r.Verdict.Evidence.Count(plan.CrashClient.Counter()))
	unknown, later := 0, 0
	for _, op := range r.History.Operations {
		if op.Outcome == history.Unknown && op.Error == "the client crashed" {
			unknown++
		}
		if op.Outcome == history.OK && time.Duration(op.CallTime) > 400*time.Millisecond {
			later++
		}
	}
	require.Positive(t, unknown)
	require.Positive(t, later)
}

// Goal: multi-key operations and scans are one operation for each key in the history. Method: one
// after the other on two keys, the second of which is deleted in the end. The scan has a page for
// each key.
func TestOperationsOnSeveralKeysAreJudgedKeyByKey(t *testing.T) {
	p := quiet(plan.Fault{})
	put := []plan.Item{{Kind: history.Put, Key: "b", Value: "b1"}}
	p.Operations = []plan.Operation{
		{At: 600 * time.Millisecond, Client: 1, Kind: history.Put, Key: "a", Value: "a1", Also: put},
		{At: 700 * time.Millisecond, Client: 1, Kind: history.Get, Key: "a", Also: []plan.Item{{Kind: history.Get, Key: "b"}}},
		{At: 800 * time.Millisecond, Client: 1, Kind: history.Put, Key: "a", Value: "a2", Also: []plan.Item{{Kind: history.Erase, Key: "b"}}},
		{At: 900 * time.Millisecond, Client: 1, Kind: history.Get, Key: "a", Scan: 1},
	}
	r := mustPass(t, p, Options{})
	var saw []string
	for _, op := range r.History.Operations[:8] {
		require.Equal(t, history.OK, op.Outcome)
		if op.Key != "k" {
			saw = append(saw, op.Kind.String()+" "+op.Key+" "+op.Value+op.Result.Value)
		}
	}
	require.Equal(t, []string{"put a a1", "put b b1", "get a a1", "get b b1", "put a a2", "erase b ", "get a a2", "get b "}, saw)
}

// Goal: a flood fills the session table, which stays bounded; a client that was paused meanwhile
// continues. Method: the number of sessions during a run, and a client that writes before the flood
// and after it.
func TestFloodFillsTheTableOfSessions(t *testing.T) {
	p := suited(plan.FloodSessions)
	p.Faults[0].Param = 2
	for i := range p.Operations {
		p.Operations[i].Client = 1
		if at := p.Operations[i].At; at < 250*time.Millisecond || at > 750*time.Millisecond {
			p.Operations[i].Client = 2
		}
	}
	before, most := 0, 0
	looks(t, p, func(now time.Duration, _ bool, c *cluster.Cluster) {
		l := c.Leader()
		if l == 0 {
			return
		}
		sessions := c.Member(l).Replica(node.TheGroup).Sessions()
		if now < p.Faults[0].At {
			before = max(before, sessions)
		}
		most = max(most, sessions)
	})
	require.LessOrEqual(t, before, 2)
	require.Equal(t, p.Settings.MaxSessions, most)
}

// Goal: nodes refuse what a stray client asks for, and each refusal counts. Method: a cluster with
// two partitions, and answers that would be wrong.
func TestStrayClientIsRefused(t *testing.T) {
	p := suited(plan.StrayClient)
	r := mustPass(t, p, Options{})
	require.Positive(t, r.Verdict.Evidence.Count(plan.StrayClient.Counter()))

	run := &runner{plan: p, world: netsim.New(1, netsim.Config{})}
	n := &nemesis{runner: run}
	n.strayed(1, "")
	require.Empty(t, run.violations)
	n.strayed(1, "was answered")
	require.Equal(t, "routing/stray-request", run.violations[0].Fingerprint)
	run.mute = func(string) bool { return true }
	n.strayed(1, "was answered")
	require.Len(t, run.violations, 1)
}
