package plan

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// failure is a plan with listed stalls, all of which have happened in its run.
type failure struct {
	plan   Plan
	course Course
}

func newFailure(p Plan, course Course) failure { return failure{p.WithStalls(course.Stalls), course} }

// item is a step or a stall of a failure.
type item struct {
	isStall bool
	index   int
	// from and to are when it was in effect.
	from, to time.Duration
}

// items returns the steps and stalls in the order of their times. A step that was skipped follows
// its predecessor.
func (f failure) items() (items []item) {
	var last time.Duration
	for i, fault := range f.course.Faults {
		last = cmp.Or(fault.Began, last)
		items = append(items, item{false, i, last, max(last, fault.Ended)})
	}
	for i, stall := range f.plan.Stalls {
		items = append(items, item{true, i, stall.Began, stall.Began + stall.For})
	}
	slices.SortStableFunc(items, func(a, b item) int { return cmp.Compare(a.from, b.from) })
	return items
}

// aftermath is how long the workload of an edited plan continues after its last fault or stall.
const aftermath = 2 * time.Second

// only returns the plan with some of its items. Nothing changes before the first item that it lacks
// (SIMPLAN-3).
func (f failure) only(items []item) Plan {
	p := f.plan
	p.Steps, p.Stalls = nil, nil
	var kept []int
	for _, it := range items {
		if !it.isStall {
			kept = append(kept, it.index)
		}
	}
	slices.Sort(kept)
	var faults []Fault
	for _, i := range kept {
		p.Steps = append(p.Steps, f.plan.Steps[i])
		faults = append(faults, f.course.Faults[i])
	}
	for _, it := range items {
		if it.isStall {
			p.Stalls = append(p.Stalls, f.reattach(f.plan.Stalls[it.index], kept, faults))
		}
	}
	if len(items) > 0 { // Without any, the workload may need all of its time.
		p.For = min(p.For, endOf(items)+aftermath).Round(time.Millisecond)
	}
	return p
}

// reattach renumbers the edge of a stall for a plan that has kept some steps. If that edge is gone,
// the stall keeps its time, and counts it from the last edge before it.
func (f failure) reattach(stall Stall, kept []int, faults []Fault) Stall {
	if i, found := slices.BinarySearch(kept, stall.Edge.Step-1); found {
		stall.Edge.Step = i + 1
		return stall
	}
	due := stall.Edge.in(f.course.Faults) + stall.Delay
	stall.Edge = Edge{}
	for i := range faults {
		for _, edge := range []Edge{{Step: i + 1}, {Step: i + 1, End: true}} {
			if at := edge.in(faults); at <= due && at > stall.Edge.in(faults) {
				stall.Edge = edge
			}
		}
	}
	stall.Delay = due - stall.Edge.in(faults)
	return stall
}

// hastened is like only, but moves the items to the beginning of the workload, which makes the run
// quicker.
func (f failure) hastened(items []item) Plan {
	p := f.only(items)
	if len(items) == 0 {
		return p
	}
	idle := max(0, items[0].from-Calm-aftermath/2).Truncate(time.Millisecond)
	for i := range p.Stalls {
		if stall := &p.Stalls[i]; stall.Edge == (Edge{}) {
			stall.Delay -= idle
		}
	}
	// The waits of the steps that are gone have made the others late.
	if first := slices.IndexFunc(items, func(it item) bool { return !it.isStall }); first >= 0 {
		shift := f.plan.Steps[items[first].index].At - (items[first].from - idle).Round(time.Millisecond)
		for i := range p.Steps {
			if step := &p.Steps[i]; step.At != 0 {
				step.At = max(Calm, step.At-shift)
			}
		}
	}
	p.For = min(f.plan.For, endOf(items)-idle+aftermath).Round(time.Millisecond)
	return p
}

func endOf(items []item) time.Duration {
	return max(Calm, slices.MaxFunc(items, func(a, b item) int { return cmp.Compare(a.to, b.to) }).to)
}

// varied returns the plan with another seed, and with its nodes in another order unless that is
// nil. Without its earlier faults, a failure finds another leader and other timers, and only some
// of them suit it.
func varied(p Plan, order []int, r *rand.Rand) Plan {
	p.Seed = 1 + r.Uint64N(1<<31)
	if order == nil {
		return p
	}
	rename := func(id uint64) uint64 { return uint64(order[id-1] + 1) }
	p.Steps, p.Stalls = slices.Clone(p.Steps), slices.Clone(p.Stalls)
	for i := range p.Stalls {
		p.Stalls[i].Node = rename(p.Stalls[i].Node)
	}
	for i := range p.Steps {
		step := &p.Steps[i]
		if step.Bridge != 0 {
			step.Bridge = rename(step.Bridge)
		}
		names := strings.Split(step.Nodes, ",")
		for j, name := range names {
			if id, err := strconv.ParseUint(strings.TrimSpace(name), 10, 64); err == nil {
				names[j] = strconv.FormatUint(rename(id), 10)
			}
		}
		step.Nodes = strings.Join(names, ",")
	}
	return p
}
