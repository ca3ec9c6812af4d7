package main

import (
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/holdfastdb/holdfast/internal/overlay"
	"github.com/holdfastdb/holdfast/testsuite/bugs/planted"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
	"github.com/holdfastdb/holdfast/testsuite/search/shrink"
	"github.com/holdfastdb/holdfast/testsuite/sim/bench"
)

func main() {
	hunt.EaseGC()
	if err := serve(); err != nil {
		fmt.Fprintln(os.Stderr, "hunter:", err)
		os.Exit(1)
	}
}

func serve() error {
	var t planted.Task
	if err := json.NewDecoder(os.Stdin).Decode(&t); err != nil {
		return fmt.Errorf("reading the task: %w", err)
	}
	r := search(&t)
	r.CPU = bench.CPU()
	if r.Found != nil && t.Ablate > 0 {
		r.Ablation = planted.Ablate(&r.Report, &t)
	}
	if r.Found != nil && t.Shrink != nil {
		if err := shrinkFound(r, t.Shrink, t.Oracles); err != nil {
			return fmt.Errorf("shrinking seed %d: %w", r.Found.Seed, err)
		}
	}
	return json.NewEncoder(os.Stdout).Encode(r)
}

// probe returns the shrink.Probe for a plan that fails under a set of oracles.
func probe(p *plan.Plan, oracles planted.OracleSet) shrink.Probe {
	if oracles == planted.AllOracles {
		return shrink.Simulation(p)
	}
	return func(p *plan.Plan) (s shrink.Sighting) {
		defer func() {
			// A plan that breaks the testbed does not show the violation.
			if recover() != nil {
				s = shrink.Sighting{}
			}
		}()
		r := execute(p, oracles, nil)
		s.TraceHash = r.TraceHash
		if v := r.Verdict.Violations; len(v) > 0 {
			s.Fingerprint, s.At = v[0].Fingerprint, time.Duration(v[0].At)
		}
		return s
	}
}

// shrinkFound shrinks the plan that failed, and adds the result to the report.
func shrinkFound(r *planted.Report, t *planted.ShrinkTask, oracles planted.OracleSet) (err error) {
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
