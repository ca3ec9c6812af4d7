package plan

import (
	"fmt"
	"slices"
	"time"
)

// Workload is the part of a workload that deals with plans. Package workload adds the part that
// runs clients and checks their results. A workload that keeps a list of items in the plan embeds
// a Section, which provides In and Cuts.
//
// A workload may also implement Ensurer, Prefixer, ClientAdder, RecoveryExtender, Simplifier and
// Rounder.
type Workload interface {
	// Name identifies the workload in messages.
	Name() string
	// Stage returns when Draw is called.
	Stage() Stage
	// Draw adds the workload to some plans. It uses random streams of its own (PLAN-1).
	Draw(p *Plan)
	// Validate returns an error if the workload's part of the plan cannot be executed.
	Validate(p *Plan) error
	// In reports whether the plan contains the workload.
	In(p *Plan) bool
	// Cuts returns the edits with which the shrinker removes parts of the workload.
	Cuts() []Edit
}

// Stage is the point in drawing a plan at which a workload is drawn.
type Stage int

const (
	// BeforeFaults is for workloads that the faults depend on.
	BeforeFaults Stage = iota
	// AfterFaults is for the other workloads of Draw and DrawSharded.
	AfterFaults
	// SwarmOnly is for workloads that Swarm adds to a finished plan.
	SwarmOnly
	// Last is for workloads that are drawn around the final faults of a plan (Plan.Finish).
	Last
)

// Edit is one way to make a plan smaller or simpler.
type Edit struct {
	Name string
	// Items returns how many items of the plan the edit applies to.
	Items func(p *Plan) int
	// Apply edits the items in the range [from, to).
	Apply func(p *Plan, from, to int)
}

// Ensurer is a workload that DrawWith can add to every plan.
type Ensurer interface {
	// Ensure draws the workload unless the plan contains it already.
	Ensure(p *Plan)
}

// Prefixer is a workload whose keys or values must not collide with those in a restored backup.
type Prefixer interface {
	Prefix(p *Plan, prefix string)
}

// ClientAdder is a workload with clients of its own that client faults can target. They are
// numbered from Plan.FirstClient.
type ClientAdder interface {
	ExtraClients(p *Plan) int
}

// RecoveryExtender is a workload that needs additional time to finish after healing.
type RecoveryExtender interface {
	RecoveryTime(p *Plan) time.Duration
}

// Simplifier is a workload whose items the shrinker can simplify if it cannot remove them.
type Simplifier interface {
	Simplifications() []Edit
}

// Rounder is a workload with durations, other than start times, that the shrinker can round.
type Rounder interface {
	Round(p *Plan, unit time.Duration)
}

var registered []Workload

// Register sets the list of workloads. Package workload/all calls it during initialization, because
// the workloads import this package and not the other way round.
func Register(list []Workload) {
	if registered != nil {
		panic("plan: the workloads are already registered")
	}
	registered = list
}

// Workloads yields the registered workloads that implement T, in the order of their registration.
func Workloads[T any](yield func(T) bool) {
	if registered == nil {
		panic("plan: no workloads are registered: import testsuite/sim/workload/all")
	}
	for _, w := range registered {
		if t, ok := w.(T); ok && !yield(t) {
			return
		}
	}
}

// drawWorkloads draws the workloads of a stage, except those with the given names.
func (p *Plan) drawWorkloads(stage Stage, except ...string) {
	for w := range Workloads[Workload] {
		if w.Stage() == stage && !slices.Contains(except, w.Name()) {
			w.Draw(p)
		}
	}
}

// DrawWith is like Swarm, but the plan always contains the named workload, which must be an
// Ensurer.
func DrawWith(name string, seed uint64, sharded bool) *Plan {
	for w := range Workloads[Workload] {
		if e, ok := w.(Ensurer); ok && w.Name() == name {
			p := Unfinished(seed, sharded)
			e.Ensure(p)
			return p.Finish()
		}
	}
	panic(fmt.Sprintf("plan: no workload named %q can be added to every plan", name))
}

// AllClients returns the number of shared clients plus the clients that workloads add.
func (p *Plan) AllClients() int {
	n := p.Clients
	for w := range Workloads[ClientAdder] {
		n += w.ExtraClients(p)
	}
	return n
}

// FirstClient returns the number of the first client that a ClientAdder adds.
func (p *Plan) FirstClient(of Workload) int {
	n := p.Clients + 1
	for w := range Workloads[Workload] {
		if w.Name() == of.Name() {
			break
		}
		if adder, ok := w.(ClientAdder); ok {
			n += adder.ExtraClients(p)
		}
	}
	return n
}
