package careless

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/live/attack"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == Word {
		fmt.Fprintln(os.Stderr, Serve(os.Args[1:]))
		os.Exit(1)
	}
	goleak.VerifyTestMain(m)
}

// busy is a plan of two seconds in which three clients write and read two keys, with a delay
// between the nodes so that the replicas lag, on any machine.
func busy(faults ...plan.Fault) *plan.Plan {
	ms := time.Millisecond
	p := &plan.Plan{
		Version: plan.Version, Seed: 1, Nodes: 3, Clients: 3, HealAt: 2 * time.Second, Faults: faults,
		Settings: plan.Settings{Heartbeat: 100 * ms, ElectionTimeout: 400 * ms, AttemptTimeout: 300 * ms, OperationTimeout: 2 * time.Second},
		Network:  plan.Network{DelayBase: 20 * ms, FIFO: true},
	}
	for i := range 300 {
		op := plan.Operation{At: time.Duration(i) * 6 * ms, Client: 1 + i%3, Kind: history.Get, Key: fmt.Sprintf("k%d", i%2)}
		if i%4 < 2 {
			op.Kind, op.Value = history.Put, fmt.Sprintf("v%d", i)
		}
		p.Operations = append(p.Operations, op)
	}
	return p
}

// attacked plays a plan in which clients always reach the nodes, and need no short timeouts.
func attacked(t *testing.T, p *plan.Plan, set func(*Store)) *attack.Result {
	t.Helper()
	p.Settings.AttemptTimeout, p.Settings.OperationTimeout = time.Minute, time.Minute
	res, err := play(t, p, 1, set)
	require.NoError(t, err)
	return res
}

// caught plays a plan until the store is found out and the plan's faults took effect.
func caught(t *testing.T, set func(*Store), faults ...plan.Fault) {
	t.Helper()
	found := func(res *attack.Result) bool {
		if res == nil || res.Verdict.Outcome != verdict.Violated {
			return false
		}
		effects := int64(0)
		for _, f := range faults {
			effects += res.Verdict.Evidence.Count(f.Kind.Counter())
		}
		return effects == int64(len(faults))
	}
	require.True(t, found(attack.AtAnyPace(verdict.Violated, func(scale float64) *attack.Result {
		res, err := play(t, busy(faults...), scale, func(s *Store) {
			set(s)
			s.Patience = time.Duration(float64(s.Patience) * scale)
		})
		if err != nil {
			t.Log(err)
		}
		return res
	}, found)), "it was not found out at any pace")
}

func play(t *testing.T, p *plan.Plan, scale float64, set func(*Store)) (*attack.Result, error) {
	t.Helper()
	require.NoError(t, p.Validate())
	s, err := New(os.Args[0], t.TempDir(), p.Machines())
	require.NoError(t, err)
	set(s)
	defer func() { require.NoError(t, s.Close()) }()
	res, err := (&attack.Run{Store: s, Plan: p, Scale: scale, Log: t.Logf}).Play(t.Context())
	if err != nil {
		return nil, err
	}
	for _, c := range res.Verdict.Evidence.Counters() {
		t.Logf("%8d  %s", c.Count, c.Name)
	}
	return res, nil
}

func atPrimary(s *Store) { s.PrimaryOnly = true }

// Goal: the attack finds a store that is not linearizable, without knowing its code. Method:
// lagging replicas answer reads; no fault is needed.
func TestStaleReplicasAreCaught(t *testing.T) {
	t.Parallel()
	caught(t, func(*Store) {})
}

// Goal: each fault shows what it does to a store without consensus, even if all reads go to the
// primary (TARGET-3). Method: the primary is killed with writes that no replica has; it is stalled,
// so that there are two.
func TestTwoPrimariesAndLostWritesAreCaught(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	for _, kind := range []plan.FaultKind{plan.Kill, plan.Pause, plan.Isolate} {
		t.Run(kind.Name, func(t *testing.T) {
			t.Parallel()
			caught(t, atPrimary, plan.Fault{At: 600 * time.Millisecond, For: 700 * time.Millisecond, Kind: kind, Targets: []int{1}, Param: 1})
		})
	}
}

// Goal: no other reason makes the store fail (CARELESS-1, TARGET-1). Method: without faults, and
// without nodes that seem dead because the machine is busy, reads at the primary pass.
func TestPrimaryAloneIsLinearizable(t *testing.T) {
	t.Parallel()
	v := attacked(t, busy(), func(s *Store) { s.PrimaryOnly, s.Patience = true, time.Minute }).Verdict
	require.Equal(t, verdict.Pass, v.Outcome, v.Reasons)
}

// Goal: a fault without effect makes the run inconclusive (ATTACK-1, TARGET-2). Method: a node is
// cut off from the others where there are no others.
func TestFaultWithoutEffectIsVacuous(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	p := busy(plan.Fault{At: 600 * time.Millisecond, For: 700 * time.Millisecond, Kind: plan.Isolate, Targets: []int{1}, Param: 1})
	p.Nodes = 1
	v := attacked(t, p, atPrimary).Verdict
	require.Equal(t, verdict.Vacuous, v.Outcome, v.Reasons)
}

// Goal: ATTACK-2: a timeout is no violation, and the reason has the number of attempts. Method: the
// only node stays dead, which no valid plan asks for.
func TestSilenceAfterHealingLeavesTheVerdictUnknown(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	p := busy()
	p.Nodes, p.StayDead, p.HealAt, p.Operations = 1, []int{1}, time.Second, p.Operations[:100]
	// The same timeout bounds the start of the node, which takes longer on a busy machine.
	var failedStart error
	res := attack.AtAnyPace(verdict.Unknown, func(scale float64) (res *attack.Result) {
		s, err := New(os.Args[0], t.TempDir(), 1)
		require.NoError(t, err)
		defer func() { require.NoError(t, s.Close()) }()
		patience := time.Duration(scale) * 2 * time.Second
		res, failedStart = (&attack.Run{Store: s, Plan: p, Scale: 1, Patience: patience, Log: t.Logf}).Play(t.Context())
		return res
	}, nil)
	require.NoError(t, failedStart)
	require.Equal(t, verdict.Unknown, res.Verdict.Outcome, res.Verdict.Reasons)
	require.Regexp(t, `client \d did not get through with a get of "k0" within the bound \(attempts: [1-9]\d*\), at last: `, res.Verdict.Reasons[0])
}
