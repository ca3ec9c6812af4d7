package main

import (
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/bugs/planted"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/search/explore"
	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/coverage"
)

// search runs the seeds of a task until one fails in the way that the task wants.
func search(t *planted.Task) *planted.Report {
	r := &planted.Report{Report: hunt.Report{Outcomes: make(map[verdict.Outcome]uint64)}}
	explorer := explore.New(t.Strategy, t.Sharded)
	for seed := t.From; seed-t.From < t.Seeds; seed++ {
		var (
			p    *plan.Plan
			by   explore.Strategy
			seen coverage.Seen
		)
		switch {
		case t.Plan != nil:
			p = t.Plan.Clone()
			p.Seed = seed
		case t.Strategy == explore.Swarm || t.Load:
			p = t.Draw(seed)
		default:
			p, by = explorer.Choose(seed)
			seen = make(coverage.Seen)
		}
		e := execute(p, t.Oracles, seen)
		e.addTo(r)
		failed := len(e.Verdict.Violations) > 0
		if seen != nil {
			explorer.Learn(p, by, seed, seen, e.Events, failed)
		}
		if !failed {
			continue
		}
		v := &e.Verdict.Violations[0]
		wanted := t.Wants(v.Fingerprint)
		if wanted || r.Found == nil {
			r.Found = &hunt.Found{
				Seed: seed, Strategy: by, Plan: p, Outcome: e.Verdict.Outcome,
				Oracle: v.Oracle, Fingerprint: v.Fingerprint, Message: v.Message, At: time.Duration(v.At),
			}
		}
		if wanted {
			break
		}
	}
	return r
}

// These bounds end a run in which only the specification is on. A bug can make replicas answer each
// other without pause, and no other oracle ends that run.
const (
	maxMessages     = 300_000
	maxMessageBytes = 128 << 20
)

// execution is a finished run.
type execution struct {
	*sim.Result
	// panicked is set if a panic ended the run while that oracle was off.
	panicked bool
	// messages and their bytes are counted only if the run has bounds.
	messages, bytes int
}

func (e *execution) flooded() bool { return e.messages > maxMessages || e.bytes > maxMessageBytes }

// execute runs a plan under a set of oracles. seen may be nil.
func execute(p *plan.Plan, oracles planted.OracleSet, seen coverage.Seen) *execution {
	e := new(execution)
	o := sim.Options{Seen: seen, Mute: func(oracle string) bool {
		muted := oracles.Mutes(oracle)
		e.panicked = e.panicked || muted && oracle == sim.OracleCrash
		return muted
	}}
	if oracles == planted.OnlySpecification {
		var world *netsim.World
		o.LookEvery, o.Look = 10*time.Millisecond, func(_ time.Duration, c *cluster.Cluster) { world = c.World }
		o.Sent = func(_ time.Duration, m *netsim.Message) {
			e.messages++
			e.bytes += len(m.Payload)
			if e.flooded() && world != nil {
				world.Stop()
			}
		}
	}
	e.Result = sim.Execute(p, o)
	return e
}

func (e *execution) addTo(r *planted.Report) {
	r.Runs++
	r.Outcomes[e.Verdict.Outcome]++
	r.Virtual += e.Virtual
	r.Events += e.Events
	r.TraceHash = e.TraceHash
	if e.panicked {
		r.Panics++
	}
	if e.flooded() {
		r.Floods++
	}
}
