package attack

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/cluster"
	faults "github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/sandbox"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// unplugged is a store whose power losses have a given result.
type unplugged struct {
	*acted
	unavailable, failure error
	writes               int64
}

func (s *unplugged) CanLosePower() error { return s.unavailable }

func (s *unplugged) LosePower(_ context.Context, ids ...uint64) (losses []target.PowerLoss, err error) {
	for _, id := range ids {
		losses = append(losses, target.PowerLoss{Node: id, Killed: true, Writes: s.writes})
	}
	return losses, s.failure
}

// ATTACK-5: a power loss counts only if the tracking worked, and is never weakened silently.
func TestPowerLossNeedsWorkingTracking(t *testing.T) {
	for name, c := range map[string]struct {
		store unplugged
		notes int
		want  verdict.Outcome
	}{
		"tracked":       {store: unplugged{writes: 1}, want: verdict.Pass},
		"no write seen": {want: verdict.Vacuous},
		"failed":        {store: unplugged{failure: errors.New("permission denied")}, want: verdict.Unknown},
		"unavailable":   {store: unplugged{unavailable: sandbox.ErrUnavailable}, want: verdict.Pass, notes: 1},
	} {
		c.store.acted = newActed()
		p := &plan.Plan{Nodes: 3, HealAt: time.Second, Faults: []plan.Fault{{For: time.Millisecond, Kind: plan.PowerLoss, Targets: []int{2}}}}
		res := playFake(t, &c.store, p)
		require.Equal(t, c.want, res.Verdict.Outcome, name)
		require.Len(t, res.Differently, c.notes, name)
	}
}

func TestMostDrawnPlansHaveABlackout(t *testing.T) {
	with := 0
	for seed := range uint64(30) {
		if slices.ContainsFunc(Draw(seed, false).Faults, func(f plan.Fault) bool { return f.Kind == plan.Blackout }) {
			with++
		}
	}
	require.Greater(t, with, 15)
	require.Less(t, with, 30, "some plans run without the overhead of tracking")
}

// PROC-5: real servers lose unsynced data in a power loss and a blackout, and no acknowledged write
// with it. One node is already down when the blackout comes.
func TestServersSurvivePowerLosses(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	binary := program(t)
	if err := sandbox.Check(); errors.Is(err, sandbox.ErrUnavailable) {
		t.Skip(err)
	}
	const ms = time.Millisecond
	p := DrawRegisters(3, false)
	p.Nodes, p.Spares, p.HealAt, p.Network = 3, 0, 3*time.Second, plan.Network{FIFO: true}
	p.ClearSharedClients()
	drawOperations(netsim.NewStream(3, "test"), p)
	p.Faults = []plan.Fault{
		{At: 300 * ms, For: time.Second, Kind: plan.Kill, Targets: []int{3}},
		{At: 400 * ms, For: 300 * ms, Kind: plan.Blackout, Param: 1},
		{At: 2500 * ms, For: 100 * ms, Kind: plan.PowerLoss, Leader: true, Targets: []int{1}},
	}
	require.NoError(t, p.Validate())
	res := AtAnyPace(verdict.Pass, func(scale float64) *Result { return playOnce(t, binary, p, scale) }, func(res *Result) bool {
		return res.Verdict.Evidence.Count(faults.CounterLostBytes) > 0
	})
	require.Equal(t, verdict.Pass, res.Verdict.Outcome, res.Verdict.Reasons)
	require.Empty(t, res.Differently)
	require.Positive(t, res.Verdict.Evidence.Count(faults.CounterSyncs))
	require.Positive(t, res.Verdict.Evidence.Count(faults.CounterLostBytes))
}

// A node may stop after a disk error, but not lose or contradict anything, and wrong clocks, slow
// disks and slow links do no harm.
func TestServersSurviveDiskErrorsAndWrongClocks(t *testing.T) {
	testsize.Require(t, testsize.Full)
	t.Parallel()
	binary := program(t)
	if err := cluster.CheckClocks(); err != nil {
		t.Skip(err)
	}
	const ms = time.Millisecond
	p := DrawRegisters(3, false)
	p.Nodes, p.Spares, p.HealAt, p.Network = 3, 0, 4*time.Second, plan.Network{FIFO: true}
	p.ClearSharedClients()
	drawOperations(netsim.NewStream(3, "test"), p)
	p.Faults = []plan.Fault{
		{At: 100 * ms, For: 2 * time.Second, Kind: plan.ClockOffset, Targets: []int{1}, Param: -3600_000},
		{At: 100 * ms, For: 2 * time.Second, Kind: plan.ClockStrobe, Targets: []int{2}, Param: 5000},
		{At: 100 * ms, For: 2 * time.Second, Kind: plan.SlowDisk, Targets: []int{2}, Param: 20},
		{At: 100 * ms, For: 2 * time.Second, Kind: plan.Throttle, Targets: []int{1}, Param: 100_000},
		{At: 200 * ms, For: 700 * ms, Kind: plan.FailDisk, Leader: true, Targets: []int{1}},
		{At: 2200 * ms, For: time.Second, Kind: plan.FullDisk, Targets: []int{3}},
		{At: 3200 * ms, For: 700 * ms, Kind: plan.StallDisk, Leader: true, Targets: []int{1}},
	}
	require.NoError(t, p.Validate())
	allHit := func(v *verdict.Verdict) bool {
		return !slices.ContainsFunc(slices.Concat(shellFaults, speedFaults), func(k plan.FaultKind) bool { return v.Evidence.Count(k.Counter()) == 0 })
	}
	res := AtAnyPace(verdict.Pass, func(scale float64) *Result { return playOnce(t, binary, p, scale) }, func(res *Result) bool {
		return allHit(&res.Verdict)
	})
	require.Equal(t, verdict.Pass, res.Verdict.Outcome, res.Verdict.Reasons)
	require.True(t, allHit(&res.Verdict))
	require.Empty(t, res.Differently)
}
