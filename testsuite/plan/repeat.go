package plan

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
)

// drawnOvertime returns the Overtime of a drawn plan. It is enough for a cluster to recover and for
// several repeats.
func (p *Plan) drawnOvertime() time.Duration { return 8*time.Second + 30*p.Settings.ElectionTimeout }

// Repeat returns the faults to begin at a time in place of a fault that had no effect. The first
// one is of the same kind, and any others create the traffic that it needs. hit is the node that
// the fault was carried out on, or 0, and earlier counts the repeats so far.
//
// Changes of members and nodes are not repeated, because they stay active until they are done.
func (p *Plan) Repeat(missed *Fault, hit, earlier int, at time.Duration) []Fault {
	f := Fault{
		At: at, For: p.repeatLength(), Kind: missed.Kind, Leader: missed.Leader, Targets: slices.Clone(missed.Targets), Param: missed.Param,
	}
	s := netsim.NewStream(p.Seed, "plan/repeat", uint64(at))
	switch {
	case f.Kind.Loses && hit != 0:
		// The plan may lose only as many nodes as its faults name (PLAN-2).
		f.Leader, f.Targets = false, []int{hit}
	case !f.Kind.Loses && f.Kind.Aim == AtNode:
		// Leaders have the most to do, and only they read the wall clock.
		f.Leader, f.Targets = earlier%3 != 2, []int{1 + s.IntN(p.Nodes)}
	}
	if f.Kind.Class == ClassClient && earlier > 0 {
		f.Param = 1 + s.Int64N(int64(p.Clients)) // a lock client may have nothing to do
	}
	switch f.Kind {
	case Bridge, Ring:
		// Followers do not talk to each other until they miss their leader.
		return []Fault{f, {At: at, For: f.For * 3 / 4, Kind: Pause, Leader: true, Targets: []int{1}}}
	case RankLinks:
		f.Param = 1 + s.Int64N(1<<30) // the links in use were not among the delayed ones
	case Throttle:
		f.Param = min(f.Param, 10_000)
	case Fuse:
		f.Param = 1 + f.Param/2
	case FailWrite:
		if earlier > 0 {
			f.Param = 0 // the log is written more often than the engine
		}
	case FailRead, FullDisk:
		f.Param |= 1 // a running node seldom reads its log, or needs new space
	}
	return []Fault{f}
}

// Interruption returns one of the plan's faults, to be injected again into a change of members or
// nodes that only makes progress during overtime. It returns nil if no fault is suitable.
func (p *Plan) Interruption() *Fault {
	suitable := slices.DeleteFunc(slices.Clone(p.Faults), func(f Fault) bool {
		return f.Kind.Loses || f.Kind.Changes() || f.Kind.Class == ClassClient || f.Kind.Class == ClassClock
	})
	if len(suitable) == 0 {
		return nil
	}
	s := netsim.NewStream(p.Seed, "plan/interruption")
	f := Pick(s, suitable...)
	f.For, f.During, f.Concerned = min(f.For, p.repeatLength()), DuringChange, f.Kind.Aim == AtNode && s.IntN(2) == 0
	return &f
}

// repeatLength returns how long a repeated fault lasts: long enough for an election and some
// writes. If the plan loses a node, the placement driver must not give up on another (spareDriver).
func (p *Plan) repeatLength() time.Duration {
	length := 300*time.Millisecond + 4*p.Settings.ElectionTimeout
	if p.Sharded() && p.Lost() > 0 {
		return min(length, p.Sharding.DeadAfter/2)
	}
	return length
}

// Present returns the node that a change of nodes is applied to. That is its target, unless the
// target is a spare node that never joins, which the cluster would not know. Plans without Overtime
// keep their targets.
func (p *Plan) Present(f *Fault, target int) int {
	joins := func(other Fault) bool { return other.Kind == Join && other.Targets[0] == target && other.At < p.HealAt }
	if p.Overtime == 0 || !f.Kind.Sharded || target <= p.Nodes || slices.ContainsFunc(p.Faults, joins) {
		return target
	}
	return 1 + (target-1)%p.Nodes
}
