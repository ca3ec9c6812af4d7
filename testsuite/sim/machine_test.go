package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// Goal: a fault of a process stops it for its time only. Method: the target before, during and
// after each.
func TestProcessesAreGoneWhileTheFaultIsOn(t *testing.T) {
	for _, kind := range []plan.FaultKind{plan.Kill, plan.PowerLoss, plan.Pause, plan.Wipe} {
		p := suited(kind)
		f := &p.Faults[0]
		f.Leader, f.Targets = false, []int{2}
		looks(t, p, func(now time.Duration, during bool, c *cluster.Cluster) {
			process := c.Process(2)
			if now == 0 {
				return
			}
			require.Equal(t, during && kind == plan.Pause, process.Paused(), "%s at %v", kind, now)
			require.Equal(t, during && kind != plan.Pause, !process.Alive(), "%s at %v", kind, now)
			if kind == plan.Wipe {
				require.Equal(t, during, process.Disk().Used() == 0, "at %v", now)
			}
		})
	}
}

// Goal: a slow lane completes few jobs, a stalled or hung one none, and only the hung one stays so.
// Method: count the jobs of the target's lane during each fault, before and after.
func TestSlowLanesDoLittle(t *testing.T) {
	for kind, most := range map[plan.FaultKind]uint64{
		plan.SlowDisk: 8, plan.SlowApply: 8, plan.StallDisk: 0, plan.HangDisk: 0,
	} {
		p := suited(kind)
		f := &p.Faults[0]
		f.At, f.Leader, f.Targets = 500*time.Millisecond, false, []int{2}
		if kind == plan.HangDisk {
			f.Param = 0
		}
		var at [3]uint64 // jobs done when it begins, when it ends, and in the end
		looks(t, p, func(now time.Duration, _ bool, c *cluster.Cluster) {
			lane := env.LaneWAL
			if kind == plan.SlowApply {
				lane = env.LaneApply
			}
			done := c.Process(2).LaneStats(lane).Run
			switch now {
			case f.At:
				at[0] = done
			case f.At + f.For - 5*time.Millisecond:
				at[1] = done
			}
			at[2] = done
		})
		require.Positive(t, at[0], "%s", kind)
		require.LessOrEqual(t, at[1]-at[0], most, "%s", kind)
		if kind == plan.HangDisk {
			require.Equal(t, at[1], at[2])
		} else {
			require.Greater(t, at[2], at[1], "%s", kind)
		}
	}
}

// looks executes a plan with the fault that suited makes of a kind and looks at the cluster every 5
// ms. The run must pass, with the fault in effect.
func looks(t *testing.T, p *plan.Plan, look func(now time.Duration, during bool, c *cluster.Cluster)) {
	f := &p.Faults[0]
	v := Execute(p, Options{LookEvery: 5 * time.Millisecond, Look: func(now time.Duration, c *cluster.Cluster) {
		look(now, now >= f.At && now < f.At+f.For, c)
	}}).Verdict
	require.Equal(t, verdict.Pass, outcomeOfFaults(&v), "%v", v.Reasons)
	require.EqualValues(t, 1, v.Evidence.Count(f.Kind.Counter()))
}

// Goal: a slow process takes no more inputs than its pace allows. Method: the messages that a
// leader takes in while each of its inputs keeps it busy for 20 ms, or hardly at all.
func TestSlowProcessTakesFewInputs(t *testing.T) {
	taken := func(busy time.Duration) (n int) {
		p := suited(plan.SlowProcess)
		f := &p.Faults[0]
		f.Param = busy.Microseconds()
		struck := 0
		Execute(p, Options{FaultBegan: func(f FaultBegan) { struck = f.Target }, Sink: func(e netsim.Event) {
			at := time.Duration(e.At)
			if e.Kind == netsim.KindDeliver && at > f.At && at < f.At+f.For && e.To == env.NodeID(struck) {
				n++
			}
		}})
		require.Positive(t, struck)
		return n
	}
	slow := taken(20 * time.Millisecond)
	require.LessOrEqual(t, slow, 1+int(suited(plan.SlowProcess).Faults[0].For/(20*time.Millisecond)))
	require.Greater(t, taken(time.Microsecond), 2*slow)
}

// clockCourse are the distances that the wall clock of a fault's target has from the others', in
// the course of a run.
func clockCourse(t *testing.T, kind plan.FaultKind) map[time.Duration]int {
	p := suited(kind)
	f := &p.Faults[0]
	f.Leader, f.Targets, f.Param = false, []int{2}, 5000
	seen := map[time.Duration]int{}
	Execute(p, Options{LookEvery: 5 * time.Millisecond, Look: func(now time.Duration, c *cluster.Cluster) {
		off := time.Duration(c.Process(2).Host().WallNow() - c.Process(1).Host().WallNow())
		if now < f.At || now > f.At+f.For {
			require.Zero(t, off, "at %v", now)
			return
		}
		seen[off]++
	}})
	return seen
}

// Goal: an offset shifts the clock during the fault, a strobe moves it to and fro, and both end
// without a trace. Method: the difference of the target's wall clock from another one.
func TestWallClocksAreOffWhileTheFaultIsOn(t *testing.T) {
	const off = 5 * time.Second
	offset := clockCourse(t, plan.ClockOffset)
	require.Greater(t, offset[off], 70)
	require.LessOrEqual(t, offset[0], 1)
	require.LessOrEqual(t, len(offset), 2)
	strobe := clockCourse(t, plan.ClockStrobe)
	require.Greater(t, strobe[off], 30)
	require.Greater(t, strobe[0], 30)
	require.Len(t, strobe, 2)
}
