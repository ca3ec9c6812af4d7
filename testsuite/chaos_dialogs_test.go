package testsuite_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/dialogs"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// dialogScenes are like scenes, for the dialogs.
var dialogScenes = []string{
	"waiting calls predicted in dialogs", "calls in bursts of dialogs", "commands that a fault has stopped",
	"calls that lost their permissions in dialogs", "arbitrary requests served to restricted users",
	"damaged backups checked by commands", "clusters restored by commands", "clusters updated by commands", "quotas reached and left",
}

// Goal: each call of each API, and each command, gets the response that a model predicts. Method:
// a range of seeds, each with a cluster of real servers without faults, in virtual time.
func TestChaosDialogs(t *testing.T) {
	introduce()
	t.Parallel()
	announce(t, "Comparing every response of real servers with a model, without faults.")
	const columns = "%6v  %5v  %9v  %v"
	row := func(p *plan.Plan, v *verdict.Verdict) string {
		return fmt.Sprintf(columns, p.Seed, p.Nodes, v.Evidence.Count(dialog.CounterPredicted), v.Outcome)
	}
	runInProcess(t, true, fmt.Sprintf(columns, "seed", "nodes", "responses", "verdict"), row, func(runs *inProcessRuns) {
		runs.requireCounted(t, dialogScenes)
		requireAllConditionsMet(t, runs.calls)
		if runs.hasFirstSeeds() {
			runs.requireAllCallsExercised(t)
		}
	})
}

// requireAllConditionsMet fails for each field that no dialog has sent or received, and for each
// method that no dialog has called under some condition (DIALOG-3).
func requireAllConditionsMet(t *testing.T, calls map[string]bool) {
	required := map[string]bool{}
	for _, condition := range dialogs.Conditions {
		required[dialog.Occasion("etcd "+etcdtest.Put.Name, condition)] = false
	}
	mergeCalls(required, calls)
	missing := slices.DeleteFunc(neverOccurred(required), func(name string) bool { return !dialog.IsOccasion(name) })
	assert.Empty(t, missing, "these have occurred in no dialog: improve the generator")
}
