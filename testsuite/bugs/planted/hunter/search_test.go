package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/testsuite/bugs/planted"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Goal: the set of oracles does not change the course of a run, and a run without a bug stays
// within the bounds on messages. Method: compare trace hashes.
func TestOraclesDoNotChangeARun(t *testing.T) {
	for _, sharded := range []bool{false, true} {
		task := &planted.Task{From: 1, Seeds: 2, Plan: plan.Swarm(1, sharded)}
		want := search(task)
		require.EqualValues(t, 2, want.Runs)
		for _, task.Oracles = range []planted.OracleSet{planted.WithoutSpecification, planted.OnlySpecification} {
			got := search(task)
			require.Nil(t, got.Found)
			require.Zero(t, got.Panics+got.Floods)
			require.Equal(t, want.TraceHash, got.TraceHash, task.Oracles)
		}
	}
}
