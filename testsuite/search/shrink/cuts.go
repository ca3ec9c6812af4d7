package shrink

import (
	"slices"

	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// passes come in this order: first what removes much with one run, then what makes later runs
// cheaper.
func (s *search) passes() []pass {
	passes := slices.Concat(
		[]pass{s.tail(), each("plain sharding", sharding)},
		machines(), cuts(), quieten(), s.times(), simplifications(),
	)
	for _, ps := range slices.Concat(machines(), cuts(), quieten(), simplifications()) {
		passes = append(passes, restored(ps))
	}
	return passes
}

// restored applies a pass to the plan of the restored cluster.
func restored(ps pass) pass {
	return pass{ps.name + " of the restored cluster", func(p *plan.Plan) int {
		if p.Restored == nil {
			return 0
		}
		return ps.items(p.Restored)
	}, func(p *plan.Plan, from, to int) { ps.edit(p.Restored, from, to) }}
}

// cuts returns the passes that remove faults and the work of clients.
func cuts() []pass {
	passes := []pass{{"drop faults", func(p *plan.Plan) int { return len(p.Faults) }, func(p *plan.Plan, from, to int) {
		p.Faults = slices.Delete(p.Faults, from, to)
	}}}
	for w := range plan.Workloads[plan.Workload] {
		passes = append(passes, passesOf(w.Cuts())...)
	}
	passes = append(passes, pass{"drop lulls", func(p *plan.Plan) int { return len(p.Lulls) }, func(p *plan.Plan, from, to int) {
		p.Lulls = slices.Delete(p.Lulls, from, to)
	}})
	return append(passes, pass{"restart dead nodes", func(p *plan.Plan) int { return len(p.StayDead) }, func(p *plan.Plan, from, to int) {
		p.StayDead = slices.Delete(p.StayDead, from, to)
	}})
}

// passesOf converts the edits of a workload.
func passesOf(edits []plan.Edit) (passes []pass) {
	for _, e := range edits {
		passes = append(passes, pass{e.Name, e.Items, e.Apply})
	}
	return passes
}

// machines removes nodes, partitions and replicas.
func machines() []pass {
	return []pass{
		{"drop spare nodes", func(p *plan.Plan) int { return p.Spares }, func(p *plan.Plan, from, to int) {
			dropNodes(p, p.Nodes+from+1, p.Nodes+to)
		}},
		{"drop nodes", func(p *plan.Plan) int { return p.Nodes }, func(p *plan.Plan, from, to int) { dropNodes(p, from+1, to) }},
		{"drop partitions", func(p *plan.Plan) int {
			if !p.Sharded() {
				return 0
			}
			return p.Sharding.Partitions - 1
		}, func(p *plan.Plan, from, to int) { p.Sharding.Partitions -= to - from }},
		{"drop copies", func(p *plan.Plan) int {
			if !p.Sharded() {
				return 0
			}
			return p.Sharding.Replicas - 1
		}, func(p *plan.Plan, from, to int) { p.Sharding.Replicas -= to - from }},
		{"drop targets", func(p *plan.Plan) int { return len(surplus(p)) }, func(p *plan.Plan, from, to int) {
			for _, t := range slices.Backward(surplus(p)[from:to]) {
				f := &p.Faults[t.fault]
				f.Targets = slices.Delete(f.Targets, t.target, t.target+1)
			}
		}},
	}
}

// dropNodes removes the nodes first to last with their faults, and renumbers the others.
func dropNodes(p *plan.Plan, first, last int) {
	gone := func(n int) bool { return n >= first && n <= last }
	moved := func(list []int) []int {
		list = slices.DeleteFunc(list, gone)
		for i := range list {
			if list[i] > last {
				list[i] -= last - first + 1
			}
		}
		return list
	}
	p.Faults = slices.DeleteFunc(p.Faults, func(f plan.Fault) bool {
		about := len(f.Targets) > 0 && gone(f.Targets[0]) && !f.Leader
		return about && f.Kind.Aim != plan.AtNodes || f.Kind.Aim == plan.AtPair && slices.ContainsFunc(f.Targets, gone)
	})
	for i := range p.Faults {
		f := &p.Faults[i]
		if was := len(f.Targets); was > 0 {
			if f.Targets = moved(f.Targets); len(f.Targets) == 0 {
				f.Targets = []int{1} // it aims at the leader, or splits off those that are gone
			}
		}
	}
	p.StayDead = moved(p.StayDead)
	p.Settings.Priorities = without(p.Settings.Priorities, first, last)
	if p.Sharded() {
		p.Sharding.Weights = without(p.Sharding.Weights, first, last)
		p.Sharding.Zones = without(p.Sharding.Zones, first, last)
	}
	for n := first; n <= last; n++ {
		if first > p.Nodes {
			p.Spares--
		} else {
			p.Nodes--
		}
	}
}

// without removes the values of the nodes first to last from a list by node.
func without[T any](list []T, first, last int) []T {
	from, to := min(first-1, len(list)), min(last, len(list))
	return slices.Delete(list, from, to)
}

// place is one target of one fault.
type place struct{ fault, target int }

// surplus are the targets that a fault does not need.
func surplus(p *plan.Plan) []place {
	var list []place
	for i := range p.Faults {
		f := &p.Faults[i]
		for t := range f.Targets {
			if t > 0 && f.Kind.Aim != plan.AtPair {
				list = append(list, place{i, t})
			}
		}
	}
	return list
}
