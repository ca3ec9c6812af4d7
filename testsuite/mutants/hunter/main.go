package main

import (
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/bench"
	"github.com/holdfastdb/holdfast/testsuite/coverage"
	"github.com/holdfastdb/holdfast/testsuite/explore"
	"github.com/holdfastdb/holdfast/testsuite/hunt"
	"github.com/holdfastdb/holdfast/testsuite/mutants"
	"github.com/holdfastdb/holdfast/testsuite/mutants/overlay"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/run"
	"github.com/holdfastdb/holdfast/testsuite/shrink"
)

func main() {
	hunt.EaseGC()
	if err := serve(); err != nil {
		fmt.Fprintln(os.Stderr, "hunter:", err)
		os.Exit(1)
	}
}

func serve() error {
	var t mutants.Task
	if err := json.NewDecoder(os.Stdin).Decode(&t); err != nil {
		return fmt.Errorf("reading the task: %w", err)
	}
	r := search(&t)
	r.CPU = bench.CPU()
	if r.Found != nil && t.Ablate > 0 {
		r.Ablation = mutants.Ablate(&r.Report, &t)
	}
	if r.Found != nil && t.Shrink != nil {
		if err := shrinkFound(r, t.Shrink, t.Oracles); err != nil {
			return fmt.Errorf("shrinking seed %d: %w", r.Found.Seed, err)
		}
	}
	return json.NewEncoder(os.Stdout).Encode(r)
}

// search runs the seeds of a task until one fails.
func search(t *mutants.Task) *mutants.Report {
	var (
		r    mutants.Report
		last *plan.Plan
		by   explore.Strategy
	)
	explorer := explore.New(t.Strategy, t.Sharded)
	note := func(res *run.Result) { r.TraceHash = res.TraceHash }
	o := hunt.Options{From: t.From, Seeds: t.Seeds, Workers: 1, Mute: t.Oracles.Mutes, Sound: note, Failed: note}
	o.Plan = func(seed uint64) *plan.Plan {
		switch {
		case t.Plan != nil:
			last = t.Plan.Clone()
			last.Seed = seed
		case t.Strategy == explore.Swarm:
			last = plan.Swarm(seed, t.Sharded)
		default:
			last, by = explorer.Choose(seed)
		}
		return last
	}
	if t.Plan == nil && t.Strategy != explore.Swarm {
		o.Covered = func(seed uint64, seen coverage.Seen, res *run.Result, failed bool) {
			explorer.Learn(last, by, seed, seen, res.Events, failed)
		}
	}
	if r.Report = *hunt.Run(o); r.Found != nil {
		r.Found.Seed, r.Found.Strategy, r.Found.Plan = t.From+r.Runs-1, by, last
	}
	return &r
}

// probe returns the shrink.Probe for a plan that fails under a set of oracles.
func probe(p *plan.Plan, oracles mutants.OracleSet) shrink.Probe {
	if oracles == mutants.AllOracles {
		return shrink.Simulation(p)
	}
	return func(p *plan.Plan) (s shrink.Sighting) {
		defer func() {
			// A plan that breaks the testbed does not show the violation.
			if recover() != nil {
				s = shrink.Sighting{}
			}
		}()
		r := run.Execute(p, run.Options{Mute: oracles.Mutes})
		s.TraceHash = r.TraceHash
		if v := r.Verdict.Violations; len(v) > 0 {
			s.Fingerprint, s.At = v[0].Fingerprint, time.Duration(v[0].At)
		}
		return s
	}
}

// shrinkFound shrinks the plan that failed, and adds the result to the report.
func shrinkFound(r *mutants.Report, t *mutants.ShrinkTask, oracles mutants.OracleSet) (err error) {
	before := bench.CPU()
	p := r.Found.Plan
	r.Shrunk, err = shrink.Minimize(p, shrink.Options{Probe: probe(p, oracles), Runs: t.Runs, Time: t.Time, Workers: t.Workers})
	if err != nil {
		return err
	}
	r.ShrunkPlan, r.ShrinkCPU = r.Shrunk.Plan, bench.CPU()-before
	if t.Dir == "" {
		return nil
	}
	return r.Shrunk.Write(t.Dir, os.Getenv(overlay.SwitchVariable))
}
