package plan

import (
	"slices"
	"time"
)

// Lull is a period in which the network loses no messages and delays none by its tail, and no quirk
// happens. Only the simulation has lulls, since the networks of real servers are much less hostile.
type Lull struct {
	At  time.Duration `json:"at"`
	For time.Duration `json:"for"`
}

// InLull reports whether a time is in one of the plan's lulls.
func (p *Plan) InLull(at time.Duration) bool {
	return slices.ContainsFunc(p.Lulls, func(l Lull) bool { return l.At <= at && at < l.At+l.For })
}

// LeaveGap makes room for a period of a given length without faults, just before the fault with an
// index. A cluster can recover in it, and clients can write something that the later faults may
// then lose. It returns the new start of that fault, which is where the gap ends. The faults must
// be sorted.
//
// No fault is removed or shortened. The fault, and all that is planned after it, is postponed until
// the earlier faults are over and the gap has passed. If the network alone could keep the cluster
// from working, the gap is also a lull, and the plan gets that much longer.
func (p *Plan) LeaveGap(index int, length time.Duration) (end time.Duration) {
	cut := p.Faults[index].At
	calmFrom := time.Duration(0)
	for i := range p.Faults {
		if f := &p.Faults[i]; f.At < cut && !f.spansGaps() {
			calmFrom = max(calmFrom, p.latestStart(f)+f.For)
		}
	}
	hostile := p.hasHostileNetwork()
	if hostile {
		calmFrom = max(calmFrom, cut)
	}
	end = max(cut, calmFrom+length).Round(time.Microsecond)
	p.postpone(cut, end-cut)
	if hostile {
		p.Lulls = append(p.Lulls, Lull{At: calmFrom, For: end - calmFrom})
	}
	return end
}

// hasHostileNetwork reports whether so many messages are lost or late that some clusters hardly
// commit anything, even without faults.
func (p *Plan) hasHostileNetwork() bool {
	return p.Network.Loss >= 0.05 || p.Network.Tail >= 0.02 || p.Quirks.Straggler > 0
}

// spansGaps reports whether a fault continues during a gap, because a cluster serves in spite of
// it. Such are changes, wrong clocks, and the kinds that may be meant to last until healing.
func (f *Fault) spansGaps() bool {
	return f.Kind.Changes() || f.Kind.Class == ClassClock || slices.Contains([]FaultKind{HangDisk, Outsider, RankLinks}, f.Kind)
}

// latestStart returns when a fault begins if its trigger does not occur.
func (p *Plan) latestStart(f *Fault) time.Duration {
	if f.During == "" {
		return f.At
	}
	return p.TriggerDeadline(f)
}

// postpone delays everything that is planned from a time on, including healing.
func (p *Plan) postpone(from, delay time.Duration) {
	move := func(at *time.Duration) {
		if *at >= from {
			*at += delay
		}
	}
	for i := range p.Faults {
		f := &p.Faults[i]
		interrupted := f.At < from && from <= f.At+f.For
		// A change has no end to move: its For is the time between two of its steps.
		if interrupted && f.spansGaps() && !f.Kind.Changes() {
			f.For += delay
		}
		move(&f.At)
	}
	for at := range p.StartTimes {
		move(at)
	}
	if u := p.Upgrade; u != nil {
		for i := range u.At {
			if u.At[i] != 0 { // 0 stands for a node that starts with the current program.
				move(&u.At[i])
			}
		}
		move(&u.RaiseAt)
		move(&u.BackAt)
	}
	p.HealAt += delay
	if p.Sharded() {
		p.spareDriver()
	}
}
