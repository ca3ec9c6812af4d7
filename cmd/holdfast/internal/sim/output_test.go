package sim

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
)

func TestRunSimulatesBothKindsOfClustersAndSummarizes(t *testing.T) {
	for flag, want := range map[string]string{
		"--keep-going": "1 sharded, 1 unsharded", "--sharded": "2 sharded, 0 unsharded",
		"--unsharded": "0 sharded, 2 unsharded", "--sharded=false": "0 sharded, 2 unsharded",
	} {
		_, _, talk := runSim("run", "--seeds", "2", "--dir", t.TempDir(), flag)
		require.Contains(t, talk, want, flag)
		require.Contains(t, talk, "checked: ")
		require.NotContains(t, talk, "world Events")
	}
	_, _, talk := runSim("run", "--seeds", "1", "--counters", "--dir", t.TempDir())
	require.Contains(t, talk, "world Events")
}

func TestAnInterruptedRunStopsAndDoesNotPass(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	code, _, talk := testnode.Execute(ctx, "", []string{"run", "--seeds", "1000000"}, Command)
	require.Equal(t, exit.Failure, code)
	require.Contains(t, talk, "interrupted after 0 of 1000000 seeds")
}

// SIMCMD-1: the replay of a saved failure says whether it is gone. Method: the "fix" replaces the
// plan of a failed run by one that passes, or changes its course but not its failure.
func TestReplaySaysThatAFailureIsGone(t *testing.T) {
	dir := t.TempDir()
	code, _, talk := runSim("replay", leases, "--keep", dir)
	require.Equal(t, exit.Violation, code, talk)
	require.NotContains(t, talk, "needs at least", "a violation is not also reported as a lack of evidence")

	recorded, err := os.ReadFile(filepath.Join(dir, "run.json"))
	require.NoError(t, err)
	otherHash := strings.Replace(string(recorded), `"trace_hash": "`, `"trace_hash": "0`, 1)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "run.json"), []byte(otherHash), 0o600))
	code, _, talk = runSim("replay", dir)
	require.Equal(t, exit.Violation, code, talk)
	require.Contains(t, talk, "the program has changed")
	require.NotContains(t, talk, "gone")

	var fixed strings.Builder
	require.NoError(t, calm().Encode(&fixed))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "plan.json"), []byte(fixed.String()), 0o600))
	code, _, talk = runSim("replay", dir)
	require.Equal(t, exit.OK, code, talk)
	require.Contains(t, talk, "The failure is gone")
}
