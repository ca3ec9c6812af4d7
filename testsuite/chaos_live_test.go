package testsuite_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/testos"
	"github.com/holdfastdb/holdfast/testsuite/live"
	"github.com/holdfastdb/holdfast/testsuite/live/attack"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/summary"
)

// Goal: a plan can be carried out on real servers, over gRPC, with signals and connections, and
// they survive it. Method: a plan with a fault of each class, most of them at the leader, and a
// node that is killed repeatedly while it recovers; each kind that this system supports must take
// effect.
func TestChaosRealProcesses(t *testing.T) {
	testos.RequireServers(t)
	announce(t, "Building Holdfast, and attacking a cluster of real processes.")
	binary, err := live.Build(t.Context(), t.TempDir())
	require.NoError(t, err)
	play := func(scale float64) *attack.Result { return playLive(t, binary, livePlan(t), scale) }
	v := attack.AtAnyPace(verdict.Pass, play, nil).Verdict
	require.Equal(t, verdict.Pass, v.Outcome, v.Reasons)
}

func livePlan(t *testing.T) *plan.Plan {
	p := attack.DrawRegisters(1, false)
	p.Nodes, p.Spares, p.HealAt, p.Network = 3, 1, 9*time.Second, plan.Network{FIFO: true, DelayBase: time.Millisecond}
	p.Operations = p.Operations[:400]
	attack.AddWorkloads(p)
	at := func(ms, lasting int, k plan.FaultKind, target int) plan.Fault {
		return plan.Fault{
			At: time.Duration(ms) * time.Millisecond, For: time.Duration(lasting) * time.Millisecond, Kind: k, Leader: k != plan.Wipe, Targets: []int{target},
		}
	}
	p.Faults = []plan.Fault{
		at(200, 700, plan.Kill, 1), at(1200, 900, plan.Isolate, 1), at(2200, 700, plan.Pause, 1), at(3200, 400, plan.Wipe, 2),
		at(4400, 700, plan.OneWay, 1), at(5300, 800, plan.Split, 1), at(6400, 300, plan.Blackout, 1),
	}
	for ms := range 8 {
		kill := at(7500+100*ms, 10, plan.Kill, 3)
		kill.Leader = false
		p.Faults = append(p.Faults, kill)
	}
	require.NoError(t, p.Validate())
	return p
}

func playLive(t *testing.T, binary string, p *plan.Plan, scale float64) *attack.Result {
	store, err := live.NewHoldfast(binary, t.TempDir(), p, scale)
	require.NoError(t, err)
	defer func() { require.NoError(t, store.Close()) }()
	var log output.Buffer
	logf := func(format string, args ...any) { fmt.Fprintf(&log, format+"\n", args...) }
	res, err := (&attack.Run{Store: store, Plan: p, Scale: scale, Patience: 5 * time.Minute, Log: logf}).Play(t.Context())
	require.NoError(t, err, log.String())
	fmt.Fprintf(t.Output(), "%s\n%s\n%s\n", summary.Header(), recordRun(p, &res.Verdict), summary.Evidence(&res.Verdict.Evidence))
	for _, difference := range slices.Concat(res.Skipped, res.Differently) {
		fmt.Fprintln(t.Output(), summary.Wrap("  not as planned ", difference))
	}
	if !sim.Sound(&res.Verdict) {
		fmt.Fprint(t.Output(), log.String())
		dir := failureDir("live", &res.Verdict)
		require.NoError(t, res.Write(dir))
		failRun(t, "The run of real processes", &res.Verdict, dir, "repeat: "+holdfast+" live run --plan "+filepath.Join(dir, "plan.json"),
			"look for it in the simulation: "+holdfast+" sim replay "+dir+" --seeds 100 --keep runs/found",
			"shrink what that finds: "+holdfast+" sim shrink runs/found")
	}
	return res
}
