package plan

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/nemesis"
)

// Calm is the time at the beginning of the workload in which nothing disturbs the nodes, so that
// the run can learn which of them are followers.
const Calm = 2 * time.Second

// Plan is everything that varies between the runs of a test. Its times count from the beginning of
// the workload.
type Plan struct {
	Seed    uint64
	Physics Physics
	// Rate is the number of operations per second, and For the length of the workload.
	Rate  float64
	For   time.Duration
	Steps []Step
	// Stalls are the only stalls if Listed is set. Otherwise the seed chooses them during the run.
	Stalls []Stall
	Listed bool
}

// Physics are the properties of the simulated machines.
type Physics struct {
	// Latency and Sync are the mean times of a packet and of a sync.
	Latency, Sync time.Duration
	// Retransmission bounds the time until a connection notices the end of a partition.
	Retransmission time.Duration
	Chances        Chances
	LongestStall   time.Duration
	StallsAtOnce   int
}

// Step is a fault that is injected once.
type Step struct {
	nemesis.ScriptStep
	// Source is the index of the test's fault that the step was drawn from. That has the Action,
	// which cannot be saved.
	Source int
	// Sends delays the step until its nodes have written to their sockets so many times. A node is
	// idle most of the time, and a fault does more harm in the middle of an exchange.
	Sends int
}

// Course is what has become of a plan in a run.
type Course struct {
	// Faults has an element for each step.
	Faults []Fault
	// Stalls are in the order in which they have happened.
	Stalls []Stall
}

// Injected returns the number of steps that have begun.
func (c Course) Injected() (count int) {
	for _, f := range c.Faults {
		if f.Began > 0 {
			count++
		}
	}
	return count
}

// Fault is what has become of a step. It is the zero value if the step was skipped.
type Fault struct {
	Began, Ended time.Duration
	// Description names the nodes that the step has hit.
	Description string
}

const maxSends = 12

// Test is what a plan depends on, apart from its seed.
type Test struct {
	// Faults has the faults or the script of the test. Its Seed and Pace are ignored.
	Faults nemesis.Plan
	// Rate is 0 if the seed is to choose it.
	Rate float64
}

// The streams of random numbers that are derived from a seed.
const (
	streamPlan = iota + 1
	streamStalls
	streamReduction
)

func choose[T any](r *rand.Rand, options ...T) T { return options[r.IntN(len(options))] }

// Draw returns the plan of a seed (SIMPLAN-1). Each bug needs its own mix of conditions, so the
// seeds differ widely: in their kinds of faults, in how quickly those follow each other, in the
// load, and in the speed of the machines.
func Draw(t Test, seed uint64) Plan {
	const µs, ms = time.Microsecond, time.Millisecond
	r := rand.New(rand.NewPCG(seed, streamPlan))
	p := Plan{
		Seed: seed,
		Physics: Physics{
			Latency:        choose(r, 100*µs, 500*µs, 5*ms),
			Sync:           choose(r, 200*µs, 2*ms, 10*ms),
			Retransmission: choose(r, 20*ms, 200*ms, 2000*ms),
			// The stalls at one kind of place would crowd out those at another, so each seed favors
			// one.
			Chances: choose(r, Chances{Cold: 0.1}, Chances{Cold: 0.2}, Chances{Cold: 0.05, Idle: 0.03}, Chances{Cold: 0.1, Idle: 0.1, Busy: 0.003},
				Chances{Cold: 0.03, Idle: 0.03, Busy: 0.05}),
			StallsAtOnce: choose(r, 1, 1, 2, 6),
			LongestStall: choose(r, 30*ms, 100*ms, 300*ms, 2000*ms, 8000*ms),
		},
		Rate: choose(r, 20.0, 20, 20, 20, 50, 50, 50, 200),
		For:  t.Faults.For,
	}
	if t.Rate != 0 {
		p.Rate = t.Rate
	}
	if t.Faults.Script != nil {
		for i, step := range t.Faults.Script {
			step.Action = nil
			p.Steps = append(p.Steps, Step{ScriptStep: step, Source: i})
		}
		return p
	}
	faults := t.Faults
	faults.Seed, faults.Drawn = seed, true
	faults.Pace = choose(r, 0.2, 0.2, 0.5, 0.5, 1, 2)
	sources := someOf(r, len(faults.Faults), seed)
	faults.Faults = nil
	for _, i := range sources {
		faults.Faults = append(faults.Faults, narrowed(r, t.Faults.Faults[i], faults.Nodes))
	}
	// A fault that ends soon after a failover finds races whatever the server's timeouts are.
	held := choose(r, 0, 0.5, 1)
	script, indexes := faults.Draw(func() bool { return r.Float64() < held })
	for i, step := range script {
		step.At += Calm
		step.Action = nil
		p.Steps = append(p.Steps, Step{ScriptStep: step, Source: sources[indexes[i]], Sends: r.IntN(maxSends + 1)})
	}
	p.For += Calm
	return p
}

// narrowed returns a fault that, in half of the seeds, keeps to those of its variants that find
// most: the loss of the leader, and partitions that deliver old messages late.
func narrowed(r *rand.Rand, f nemesis.Fault, nodes int) nemesis.Fault {
	deposes := f.Kind == nemesis.Kill || f.Kind == nemesis.Pause || f.Kind == nemesis.Partition
	if deposes && f.Nodes == "" && nodes > 1 && r.IntN(2) == 0 {
		f.Nodes = "leader"
	}
	if f.Kind == nemesis.Partition && f.Mode == "" && r.IntN(2) == 0 {
		f.Mode = "stall"
	}
	return f
}

// someOf returns some indexes below n, in a random order. A frequent fault can keep the cluster
// from the states in which another one does harm, so only every fourth seed has all of them,
// beginning with the first.
func someOf(r *rand.Rand, n int, seed uint64) []int {
	indexes := r.Perm(n)
	if n <= 2 || seed%4 == 1 {
		return indexes
	}
	return indexes[:2+r.IntN(n-2)]
}

// Validate returns an error for a plan that was read from a file, and that no run could follow. It
// does not check the steps.
func (p Plan) Validate() error {
	ph := p.Physics
	if p.Seed == 0 || min(ph.Latency, ph.Sync, ph.Retransmission) <= 0 {
		return errors.New("it lacks a seed or its physics: use the plan.json of an earlier run")
	}
	return nil
}

// Script returns the steps of the plan. sources are the faults of its test.
func (p Plan) Script(sources []nemesis.Fault) []nemesis.ScriptStep {
	script := []nemesis.ScriptStep{}
	for _, step := range p.Steps {
		if step.Source >= 0 && step.Source < len(sources) {
			step.Action = sources[step.Source].Action
		}
		script = append(script, step.ScriptStep)
	}
	return script
}

// WithStalls returns the plan with a list of stalls in place of random ones (SIMPLAN-2).
func (p Plan) WithStalls(stalls []Stall) Plan {
	p.Stalls = slices.Clone(stalls)
	p.Listed = true
	return p
}

// Size returns the number of faults and listed stalls.
func (p Plan) Size() int { return len(p.Steps) + len(p.Stalls) }
