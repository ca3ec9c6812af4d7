package shrink

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
)

// Goal: the shrinker can remove each limit alone, and a rejected candidate leaves the plan intact.
func TestLimitsAreRemovedOneByOne(t *testing.T) {
	passes := quieten()
	remove := passes[slices.IndexFunc(passes, func(p pass) bool { return p.name == "default limits" })]
	p := &plan.Plan{Limits: limits.Set{limit.HashEvery: 4, limit.Sweep: 2}}
	require.Equal(t, 2, remove.items(p))
	candidate := p.Clone()
	remove.edit(candidate, 0, 1)
	require.Equal(t, limits.Set{limit.Sweep: 2}, candidate.Limits)
	require.Len(t, p.Limits, 2)
}
