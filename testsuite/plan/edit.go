package plan

import (
	"slices"
	"time"
)

// StartTimes yields the start time of every operation, lull and item of a workload.
func (p *Plan) StartTimes(yield func(at *time.Duration) bool) {
	var all []*time.Duration
	for i := range p.Operations {
		all = append(all, &p.Operations[i].At)
	}
	for i := range p.Lulls {
		all = append(all, &p.Lulls[i].At)
	}
	for s := range Workloads[section] {
		all = append(all, s.startTimes(p)...)
	}
	for _, at := range all {
		if !yield(at) {
			return
		}
	}
}

// DropAfter removes the operations, faults and scheduled items that start after a time.
func (p *Plan) DropAfter(at time.Duration) {
	p.Operations = slices.DeleteFunc(p.Operations, func(op Operation) bool { return op.At > at })
	p.Faults = slices.DeleteFunc(p.Faults, func(f Fault) bool { return f.At > at })
	for s := range Workloads[section] {
		s.dropAfter(p, at)
	}
}

// DropClients removes the shared clients from+1 to to with their work and their faults, and
// renumbers the remaining clients.
func (p *Plan) DropClients(from, to int) {
	p.Operations = withoutClients(p.Operations, from, to, func(op *Operation) *int { return &op.Client })
	for s := range Workloads[section] {
		s.dropClients(p, from, to)
	}
	p.DropClientFaults(from, to)
	p.Clients -= to - from
}

// DropClientFaults removes the faults of the clients from+1 to to, and renumbers the clients in the
// remaining faults.
func (p *Plan) DropClientFaults(from, to int) {
	p.Faults = slices.DeleteFunc(p.Faults, func(f Fault) bool {
		return f.Kind.Class == ClassClient && f.Param > int64(from) && f.Param <= int64(to)
	})
	for i := range p.Faults {
		if f := &p.Faults[i]; f.Kind.Class == ClassClient && f.Param > int64(to) {
			f.Param -= int64(to - from)
		}
	}
}

// ClearSharedClients removes all work of the shared clients, but keeps the clients.
func (p *Plan) ClearSharedClients() {
	p.Operations = nil
	for s := range Workloads[section] {
		s.dropClients(p, 0, MaxClients)
	}
}

// ClearSections removes the items of all workloads. The operations remain.
func (p *Plan) ClearSections() { p.sections = nil }

// withoutClients removes the items of the clients from+1 to to, and renumbers the other clients.
func withoutClients[T any](list []T, from, to int, client func(*T) *int) []T {
	list = slices.DeleteFunc(list, func(x T) bool { c := *client(&x); return c > from && c <= to })
	for i := range list {
		if c := client(&list[i]); *c > to {
			*c -= to - from
		}
	}
	return list
}
