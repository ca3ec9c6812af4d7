package plan

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
)

// SlowDisk delays each log write by Param milliseconds.
var SlowDisk = FaultKind{&kind{
	Name: "slow-disk", Class: ClassSpeed, story: "Each log write of node {target} takes {param} ms longer, for {for}.",
	draw: drawSlowness, Begin: slow(env.LaneWAL),
}}

// StallDisk blocks all log writes.
var StallDisk = FaultKind{&kind{
	Name: "stall-disk", Class: ClassSpeed, story: "The log writes of node {target} stall for {for}.",
	Begin: func(a *ActiveFault) { a.stall(a.For, env.LaneWAL) },
}}

// HangDisk blocks all log writes, or if Param is 1 all apply jobs, permanently, even after healing.
// It needs a majority of other nodes.
var HangDisk = FaultKind{&kind{
	Name: "hang-disk", Class: ClassSpeed, Loses: true, always: true, nodes: 3, story: "The disk of node {target} hangs permanently.",
	fair: func(p *Plan, _ *Fault) error {
		if len(p.StayDead) > 0 {
			return errors.New("not beside nodes that stay dead")
		}
		return nil
	},
	Begin: func(a *ActiveFault) {
		lane := env.LaneWAL
		if a.Param == 1 {
			lane = env.LaneApply
		}
		a.stall(1000*time.Hour, lane)
	},
}}

// SlowApply delays each apply job by Param milliseconds.
var SlowApply = FaultKind{&kind{
	Name: "slow-apply", Class: ClassSpeed, story: "Node {target} takes {param} ms longer to apply entries, for {for}.",
	draw: drawSlowness, Begin: slow(env.LaneApply),
}}

// SlowSnapshot delays each snapshot job and each flush by Param milliseconds.
var SlowSnapshot = FaultKind{&kind{
	Name: "slow-snapshot", Class: ClassSpeed, story: "Each snapshot job of node {target} takes {param} ms longer, for {for}.",
	draw: drawSnapshotFault, fits: usesSnapshots, Begin: slow(env.LaneSnapshot, env.LaneFlush),
}}

// StallSnapshot blocks all snapshot jobs and flushes.
var StallSnapshot = FaultKind{&kind{
	Name: "stall-snapshot", Class: ClassSpeed, story: "The snapshot jobs of node {target} stall for {for}.",
	draw: drawSnapshotFault, fits: usesSnapshots,
	Begin: func(a *ActiveFault) { a.stall(a.For, env.LaneSnapshot, env.LaneFlush) },
}}

// SlowProcess makes each input keep the process busy for Param microseconds.
var SlowProcess = FaultKind{&kind{
	Name: "slow-process", Class: ClassSpeed, always: true, story: "{node} takes {param} µs longer for each input, for {for}.",
	draw:  func(_ *Plan, s *rand.Rand, f *Fault) { f.Param = Pick[int64](s, 200, 1000, 5000) },
	check: positive,
	Begin: func(a *ActiveFault) {
		p, before := a.Process, a.Process.Stats()
		p.SlowLoop(time.Duration(a.Param) * time.Microsecond)
		a.End = func() { p.SlowLoop(a.Plan.Quirks.LoopBusy) }
		a.Effects = func() uint64 {
			now := p.Stats().Sub(before)
			return min(now.SlowedInputs, now.HeldInputs)
		}
	},
}}

func drawSlowness(_ *Plan, s *rand.Rand, f *Fault) {
	f.Param = Pick[int64](s, 5, 50, 400)
	f.For += 100 * time.Millisecond // for a job to come
}

// drawSnapshotFault draws a long fault: snapshot jobs are rare.
func drawSnapshotFault(_ *Plan, s *rand.Rand, f *Fault) {
	f.Param = Pick[int64](s, 5, 50, 400)
	f.For = Between(s, time.Second, 6*time.Second)
}

func usesSnapshots(p *Plan, _ *Fault) bool { return p.compacts() }

func slow(lanes ...env.Lane) func(*ActiveFault) {
	return func(a *ActiveFault) {
		delay := func(factor float64, extra time.Duration) {
			for _, lane := range lanes {
				a.Process.SlowLane(lane, factor, extra)
			}
		}
		a.countJobs(lanes, func(s netsim.LaneStats) uint64 { return min(s.Slowed, s.Run) })
		delay(1, time.Duration(a.Param)*time.Millisecond)
		a.End = func() { delay(0, 0) }
	}
}

func (a *ActiveFault) stall(d time.Duration, lanes ...env.Lane) {
	a.countJobs(lanes, func(s netsim.LaneStats) uint64 { return s.Stalled })
	for _, lane := range lanes {
		a.Process.StallLane(lane, d)
	}
}

// countJobs takes the fault's effects from what happens to the jobs of some lanes from now on.
func (a *ActiveFault) countJobs(lanes []env.Lane, affected func(netsim.LaneStats) uint64) {
	var before []netsim.LaneStats
	for _, lane := range lanes {
		before = append(before, a.Process.LaneStats(lane))
	}
	a.Effects = func() (n uint64) {
		for i, lane := range lanes {
			n += affected(a.Process.LaneStats(lane).Sub(before[i]))
		}
		return n
	}
}
