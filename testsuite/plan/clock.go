package plan

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
)

// ClockJump moves the wall clock by Param milliseconds, permanently.
var ClockJump = FaultKind{&kind{
	Name: "clock-jump", Class: ClassClock, story: "The wall clock of node {target} jumps by {param} ms.",
	draw: drawDisplacement, Begin: jump,
}}

// ClockOffset shifts the target's wall clock by Param milliseconds until it ends.
var ClockOffset = FaultKind{&kind{
	Name: "clock-offset", Class: ClassClock, story: "The wall clock of node {target} is {param} ms off for {for}.",
	draw: drawLongDisplacement,
	Begin: func(a *ActiveFault) {
		p, before := a.Process, a.Process.Stats()
		jump(a)
		a.End = func() { p.Clock().Jump(-a.displacement()) }
		a.Effects = func() uint64 { return min(a.Seen, 1) * p.Stats().Sub(before).WallReadings }
	},
}}

// strobePeriod is the time between two jumps of a strobe.
const strobePeriod = 10 * time.Millisecond

// ClockStrobe makes the target's wall clock jump by Param milliseconds and back, repeatedly.
var ClockStrobe = FaultKind{&kind{
	Name: "clock-strobe", Class: ClassClock,
	story: "The wall clock of node {target} jumps by {param} ms and back, again and again, for {for}.",
	draw:  drawLongDisplacement,
	Begin: func(a *ActiveFault) {
		p, before := a.Process, a.Process.Stats()
		p.Clock().Strobe(a.displacement(), strobePeriod)
		a.End = func() { p.Clock().Strobe(0, 0) }
		a.Effects = func() uint64 { return p.Stats().Sub(before).ClockStrobes }
	},
}}

// ClockDrift makes the node's clocks run Param parts per million fast.
var ClockDrift = FaultKind{&kind{
	Name: "clock-drift", Class: ClassClock,
	story: "The clocks of node {target} run {param} parts per million fast (slow if negative), for {for}.",
	draw: func(p *Plan, s *rand.Rand, f *Fault) {
		f.For += 200 * time.Millisecond // for a timer to fire
		f.Param = Pick[int64](s, -1, 1) * Pick[int64](s, 200, 20_000, 200_000)
		if st := &p.Settings; st.LeaseReads {
			// At most what leases allow for.
			f.Param = max(min(f.Param, int64(st.MaxClockDrift)), -int64(st.MaxClockDrift))
		}
	},
	check: func(f *Fault) error {
		if f.Param > netsim.MaxDrift || f.Param < -netsim.MaxDrift {
			return fmt.Errorf("%d parts per million, but the limit is %d", f.Param, netsim.MaxDrift)
		}
		return nil
	},
	fair: func(p *Plan, f *Fault) error {
		if p.Settings.LeaseReads && max(f.Param, -f.Param) > int64(p.Settings.MaxClockDrift) {
			return errors.New("drifts beyond what leases allow for")
		}
		return nil
	},
	Begin: func(a *ActiveFault) {
		p, before := a.Process, a.Process.Stats()
		p.Clock().SetDrift(a.Param)
		a.End = func() { p.Clock().SetDrift(0) }
		a.Effects = func() uint64 { return p.Stats().Sub(before).DriftedTicks }
	},
}}

func drawDisplacement(_ *Plan, s *rand.Rand, f *Fault) {
	f.Param = Pick[int64](s, -1, 1) * Pick[int64](s, 50, 5000, 3600_000)
}

func drawLongDisplacement(p *Plan, s *rand.Rand, f *Fault) {
	drawDisplacement(p, s, f)
	f.For += 200 * time.Millisecond // for a write to come
}

func (a *ActiveFault) displacement() time.Duration { return time.Duration(a.Param) * time.Millisecond }

func jump(a *ActiveFault) {
	clock := a.Process.Clock()
	before := clock.Offset()
	clock.Jump(a.displacement())
	if clock.Offset() != before {
		a.Seen++
	}
}

// FastestClock returns by how many parts per million a node's clock runs fast at most.
func (p *Plan) FastestClock() (ppm int64) {
	for i := range p.Faults {
		if f := &p.Faults[i]; f.Kind == ClockDrift {
			ppm = max(ppm, f.Param)
		}
	}
	return ppm
}
