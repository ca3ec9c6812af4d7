package oracle

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
)

// Goal: a step of two-phase commit that never occurs makes only a sharded hunt vacuous. An
// unsharded run is not sharded just because it restores its backup into a sharded cluster.
func TestOnlyShardedRunsListUnusedCommitSteps(t *testing.T) {
	lists := func(sharded, restored bool) bool {
		o := New(1)
		o.sharded, o.specification = sharded, newSpecification(o)
		if restored {
			o.Restored()
		}
		o.CountSteps()
		return slices.ContainsFunc(o.Evidence.Counters(), func(c verdict.Counter) bool { return c.Name == stepPrefix+"Prepare" })
	}
	require.True(t, lists(true, false))
	require.False(t, lists(false, false))
	require.False(t, lists(true, true))
}
