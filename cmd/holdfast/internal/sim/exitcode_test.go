package sim

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
	"github.com/holdfastdb/holdfast/testsuite/sim/bench"
)

// calm is a plan of one second without faults, which passes.
func calm() *plan.Plan {
	p := bench.Steady(1)
	p.Nodes, p.Clients, p.HealAt, p.Operations, p.Faults = 3, 1, time.Second, nil, nil
	for at := time.Duration(0); at < p.HealAt; at += 50 * time.Millisecond {
		p.Operations = append(p.Operations, plan.Operation{At: at, Client: 1, Kind: history.Put, Key: "k", Value: at.String()})
	}
	return p
}

// planFile writes a plan to a temporary file, and returns its path.
func planFile(t *testing.T, p *plan.Plan) string {
	f, err := os.Create(filepath.Join(t.TempDir(), "plan.json"))
	require.NoError(t, err)
	require.NoError(t, errors.Join(p.Encode(f), f.Close()))
	return f.Name()
}

// A plan can run under several seeds, and the failed run is kept.
func TestReplayUnderSeveralSeeds(t *testing.T) {
	file := planFile(t, calm())
	code, out, talk := runSim("replay", file, "--seeds", "3")
	require.Equal(t, 0, code, talk)
	require.Contains(t, out, "under 3 seeds: 3 pass")
	dir := filepath.Join(t.TempDir(), "kept")
	code, _, talk = runSim("replay", leases, "--seeds", "3", "--keep", dir)
	require.Equal(t, 10, code, talk)
	require.FileExists(t, filepath.Join(dir, "plan.json"))
}

// SIMCMD-1: each outcome of a run has its exit code. The plans pass, have a fault that comes too
// late, do nothing, violate a rule, and wait for a lost response.
func TestReplayEndsWithTheCodeOfTheVerdict(t *testing.T) {
	late := calm()
	late.Faults = []plan.Fault{{At: late.HealAt, For: time.Second, Kind: plan.Kill, Targets: []int{1}}}
	nothing := calm()
	nothing.Operations = nil
	stuck := calm()
	stuck.Settings.AttemptTimeout, stuck.Settings.OperationTimeout, stuck.Network.Loss = 24*time.Hour, 500*time.Millisecond, 0.9
	for _, c := range []struct {
		name string
		plan *plan.Plan
		code int
	}{
		{"pass", calm(), 0},
		{"inconclusive", late, 11},
		{"inconclusive", nothing, 11},
		{"liveness", stuck, 12},
	} {
		file := planFile(t, c.plan)
		code, _, talk := runSim("replay", file)
		require.Equal(t, c.code, code, talk)
		require.Contains(t, talk, "seed 1: "+c.name)
	}
	code, _, talk := runSim("replay", leases)
	require.Equal(t, 10, code, talk)
	require.Contains(t, talk, ": violation after")
}

// SIMCMD-1: a hunt ends with the code of the worst run, and is inconclusive if most runs are.
func TestHuntEndsWithTheCodeOfItsWorstRun(t *testing.T) {
	for _, c := range []struct {
		worst verdict.Outcome
		runs  uint64
		code  int
	}{
		{verdict.Pass, 1, 0},
		{verdict.Vacuous, 1, 0}, // one of eleven
		{verdict.Vacuous, 11, 11},
		{verdict.Unknown, 1, 11},
		{verdict.Stalled, 1, 12},
		{verdict.Violated, 1, 10},
	} {
		r := &hunt.Report{Outcomes: map[verdict.Outcome]uint64{verdict.Pass: 10}}
		r.Outcomes[c.worst] += c.runs
		r.Runs = 10 + c.runs
		require.Equal(t, c.code, exit.Code(exit.Ended(outcome(r))), "%s", c.worst)
	}
}

// Wrong command lines end with 64, and unreadable files with 1. Neither looks like a verdict.
func TestUsageErrorIsNotAVerdict(t *testing.T) {
	for _, args := range [][]string{
		{"run", "--seeds", "0"},
		{"run", "--workers", "0"},
		{"run", "1"},
		{"replay"},
		{"hunt", "--shard", "4/4"},
		{"nothing-like-it"},
	} {
		code, out, talk := runSim(args...)
		require.Equal(t, 64, code, "%v: %s", args, talk)
		require.Empty(t, out)
	}
	none := filepath.Join(t.TempDir(), "none.json")
	code, _, talk := runSim("replay", none)
	require.Equal(t, 1, code, talk)
	require.Contains(t, talk, "next: ")
}
