package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Goal: NODE-18, groups apply in parallel if that pays off, each on one lane. Method:
// writes to six partitions on three lanes, which finish in reverse order while more writes arrive.
func TestGroupsApplyOnSeveralLanes(t *testing.T) {
	const partitions, each = 6, 8
	r := formed(t, partitions)
	r.n.applies = newApplyLanes(r, &r.n.groups, 3, &r.n.cfg.Tuning)
	var calls []*call
	write := func(n int) {
		for p := uint64(1); p <= partitions; p++ {
			for range n {
				req := putting(r.keyOf(p), "v")
				req.Partition = p
				calls = append(calls, r.call(req))
			}
		}
		r.turn()
		for r.run(env.LaneWAL) {
		}
	}
	waiting := func() (lanes []int) {
		for i := range env.ApplyLanes {
			lanes = append(lanes, len(r.jobs[env.ApplyLane(i)]))
		}
		return lanes
	}
	write(each)
	require.Equal(t, []int{1, 1, 1, 0, 0, 0, 0, 0}, waiting())
	write(each)
	require.Equal(t, []int{1, 1, 1, 0, 0, 0, 0, 0}, waiting(), "all groups have a job already")
	for lane := 2; lane >= 0; lane-- {
		require.True(t, r.run(env.ApplyLane(lane)))
	}
	r.settle()
	r.pass(10 * time.Millisecond)
	require.Len(t, calls, 2*partitions*each)
	for _, c := range calls {
		require.Len(t, c.responses, 1)
		require.Equal(t, kvpb.Code_OK, c.responses[0].Code)
	}
	calls = nil
	write(1)
	require.Equal(t, []int{1, 0, 0, 0, 0, 0, 0, 0}, waiting(), "few operations are not worth another lane")
	r.settle()
}

// Goal: HEALTH-1, a node that was paused does not take that for a stall of its engine. Method: a
// busy lane is checked after one long gap, and then regularly.
func TestAPausedNodeHasNoStalledEngine(t *testing.T) {
	const maxGap = 100 * time.Millisecond
	lanes := applyLanes{busy: []int{1}}
	now := env.Instant(0).Add(time.Minute)
	require.Equal(t, maxGap, lanes.stuckFor(now, maxGap))
	for range 9 {
		now = now.Add(maxGap)
		lanes.stuckFor(now, maxGap)
	}
	require.Equal(t, time.Second, lanes.stuckFor(now, maxGap))
	lanes.progressed = true
	require.Zero(t, lanes.stuckFor(now, maxGap))
}
