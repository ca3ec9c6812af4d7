package sim

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// runSim runs a command line below `sim` and returns its exit code and what it printed.
func runSim(args ...string) (code int, out, talk string) {
	return testnode.Execute(context.Background(), "", args, Command)
}

// leases fails on correct code: its clocks drift more than its leases allow.
const leases = "../../../../testsuite/testdata/lease/drift-beyond-the-bound.json"

// SIMCMD-4: a failing plan is shrunk to a directory beside its file, and the result replays.
func TestShrinkKeepsWhatReplays(t *testing.T) {
	text, err := os.ReadFile(leases)
	require.NoError(t, err)
	file := testnode.File(t, "plan.json", string(text))

	code, out, talk := runSim("shrink", "--runs", "60", file)
	require.Equal(t, exit.OK, code, talk)
	require.Contains(t, out, "leadership/")
	require.Contains(t, talk, "60 runs")
	require.Contains(t, talk, "limit on runs")
	kept := filepath.Join(filepath.Dir(file), "shrunk")
	code, _, talk = runSim("replay", kept)
	require.Equal(t, exit.Violation, code, talk)

	// A recorded fingerprint that differs from the plan's is reported.
	judged := filepath.Join(kept, "verdict.json")
	text, err = os.ReadFile(judged)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(judged, bytes.ReplaceAll(text, []byte("leadership/"), []byte("other/")), 0o600))
	code, _, talk = runSim("shrink", "--runs", "0", kept)
	require.Equal(t, exit.OK, code, talk)
	require.Contains(t, talk, "recorded with other/")

	// Known failures do not fail a hunt. A missing file does.
	code, out, talk = runSim("run", "--unsharded", "--from", "52", "--seeds", "1", "--known", kept)
	require.Equal(t, exit.OK, code, talk)
	require.Contains(t, out, "pass: 1 runs")
	code, _, _ = runSim("run", "--seeds", "1", "--known", kept+"-not")
	require.Equal(t, exit.Usage, code)
}

// A passing plan is not shrunk, and the error says what to do.
func TestShrinkOfAPlanThatPasses(t *testing.T) {
	file := planFile(t, plan.Draw(52))
	code, _, talk := runSim("shrink", file)
	require.Equal(t, exit.Failure, code)
	require.Contains(t, talk, "does not fail any more")
	require.Contains(t, talk, "next: ")
	require.NoDirExists(t, filepath.Join(filepath.Dir(file), "shrunk"))

	code, _, talk = runSim("shrink", file+"-not")
	require.Equal(t, exit.Failure, code)
	require.Contains(t, talk, "cannot shrink")
}

// Senseless command lines are usage errors.
func TestShrinkUsage(t *testing.T) {
	for _, args := range [][]string{
		{},
		{"a", "b"},
		{"--runs", "-1", leases},
		{"--workers", "0", leases},
		{"--out", "x.md", leases},
		{"--mutant", "COMM-01,COMM-03", leases},
		{"--all-mutants", leases},
	} {
		code, _, talk := runSim(append([]string{"shrink"}, args...)...)
		require.Equal(t, exit.Usage, code, "%v: %s", args, talk)
	}
}
