package scenario

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

func TestOnlyASoundRunIsRestored(t *testing.T) {
	p := planWith()
	p.Restored = planWith()
	for _, c := range []struct {
		first, second, want verdict.Outcome
		log                 string
		skipped             []string
	}{
		{verdict.Pass, verdict.Vacuous, verdict.Pass, "first", []string{"first", "second"}},
		{verdict.Vacuous, verdict.Violated, verdict.Violated, "second", []string{"first", "second"}},
		{verdict.Unknown, verdict.Pass, verdict.Unknown, "first", []string{"first"}},
	} {
		taken := new(clients.Backup)
		res, err := WithRestore(p, func(asked *plan.Plan, backup *clients.Backup) (*Result, error) {
			name, outcome := "first", c.first
			if asked == p.Restored {
				require.Same(t, taken, backup)
				name, outcome = "second", c.second
			}
			return &Result{
				Plan: asked, Verdict: verdict.Verdict{Outcome: outcome}, Differences: Differences{Skipped: []string{name}},
				Observations: Observations{Log: name, Backup: taken},
			}, nil
		})
		require.NoError(t, err)
		require.Same(t, p, res.Plan)
		require.Equal(t, c.want, res.Verdict.Outcome)
		require.Equal(t, c.skipped, res.Skipped)
		require.Equal(t, c.log, res.Log)
		require.Equal(t, c.log == "second", res.Restored != nil)
	}
}

// A run that was frozen has no history.
func TestTheReportListsTheDifferencesFromThePlan(t *testing.T) {
	var rec Record
	rec.Differently("split", "as a cut between nodes")
	rec.Skipped("bit-rot", "impossible")
	res := &Result{Plan: planWith(), Observations: Observations{Course: events.NewLog(events.DefaultLimit), Log: "a line\n"}}
	res.Verdict, res.Differences = rec.Judge()
	dir := t.TempDir()
	require.NoError(t, res.Save(dir, Page{Title: "a test"}))
	require.FileExists(t, filepath.Join(dir, "nodes.log"))
	page, err := os.ReadFile(filepath.Join(dir, sim.ReportFile))
	require.NoError(t, err)
	for _, text := range []string{"a test, seed 0", "played differently: as a cut between nodes", "not played: impossible"} {
		require.Contains(t, string(page), text)
	}
}
