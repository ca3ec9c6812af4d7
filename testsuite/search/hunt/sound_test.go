package hunt

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// Goal: the callback is called once for each run, failed or not. Method: seeds that all pass,
// counted.
func TestEachRunIsToldOfOnce(t *testing.T) {
	told := map[uint64]int{}
	Run(Options{
		From: 1, Seeds: 3, Workers: 2, KeepGoing: true,
		Failed: func(r *sim.Result) { told[r.Plan.Seed] += 10 }, Sound: func(r *sim.Result) { told[r.Plan.Seed]++ },
	})
	require.Equal(t, map[uint64]int{1: 1, 2: 1, 3: 1}, told)
}
