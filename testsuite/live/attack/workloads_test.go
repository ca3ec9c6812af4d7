package attack

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/testsuite/live"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/all"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/load"
)

var (
	_ Native    = (*live.Holdfast)(nil)
	_ reporting = (*live.Holdfast)(nil)
)

func TestDrawnPlansHaveEveryWorkload(t *testing.T) {
	const plans = 20
	with, restored := map[string]int{}, 0
	for seed := range uint64(plans) {
		p := Draw(seed, seed%2 == 0)
		for _, w := range all.Workloads {
			if w.In(p) {
				with[w.Name()]++
			}
		}
		if p.Restored != nil {
			restored++
		}
	}
	for _, w := range all.Workloads {
		if w.Name() == load.Workload.Name() {
			continue // A load trial needs a simulated plan of its own.
		}
		require.GreaterOrEqual(t, with[w.Name()], plans/10, w.Name())
	}
	require.Positive(t, restored)
}

func TestOnlyNativeStoresRunAllWorkloads(t *testing.T) {
	p := DrawRegisters(1, false)
	p.Faults = nil
	AddWorkloads(p)
	var rec scenario.Record
	(&workloads{run: &Run{Plan: p}}).describe(&rec)
	_, listed := rec.Judge()
	require.Len(t, listed.Skipped, 1)
	require.Contains(t, listed.Skipped[0], "keyspaces: ", "only the simulation has this workload")
	var other scenario.Record
	describeClients(&other, p, &many{})
	_, listed = other.Judge()
	require.Len(t, listed.Skipped, len(all.Workloads)-2, "all but the registers and the load trial are listed")
}
