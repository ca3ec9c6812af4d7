package main

import (
	"encoding/json"
	"fmt"
	"os"

	"github.com/holdfastdb/holdfast/testsuite/bench"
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
	r, err := search(&t)
	if err != nil {
		return err
	}
	r.CPU = bench.CPU()
	if r.Found != nil && t.Ablate > 0 {
		r.Ablation = mutants.Ablate(&r.Report, t.From, t.Sharded, t.Ablate)
	}
	if r.Found != nil && t.Shrink != nil {
		if err := shrinkFound(r, t.Shrink); err != nil {
			return fmt.Errorf("shrinking seed %d: %w", r.Found.Seed, err)
		}
	}
	return json.NewEncoder(os.Stdout).Encode(r)
}

// search runs the seeds of a task until one fails.
func search(t *mutants.Task) (*mutants.Report, error) {
	if t.Plan == nil && t.Strategy != explore.Swarm {
		return campaign(t)
	}
	draw := func(seed uint64) *plan.Plan {
		if t.Plan == nil {
			return plan.Swarm(seed, t.Sharded)
		}
		p := t.Plan.Clone()
		p.Seed = seed
		return p
	}
	r := new(mutants.Report)
	note := func(res *run.Result) { r.TraceHash = res.TraceHash }
	r.Report = *hunt.Run(hunt.Options{From: t.From, Seeds: t.Seeds, Workers: 1, Plan: draw, Sound: note, Failed: note})
	if r.Found != nil {
		r.Found.Plan = draw(r.Found.Seed)
	}
	return r, nil
}

// campaign searches by a strategy that learns from each run.
func campaign(t *mutants.Task) (*mutants.Report, error) {
	c, err := hunt.NewCampaign(hunt.Scope{From: t.From, Shards: 1, Sharded: t.Sharded, Strategy: t.Strategy})
	if err != nil {
		return nil, err
	}
	for c.Done < t.Seeds && len(c.Findings) == 0 {
		c.Hunt(1, hunt.Hunter{Workers: 1})
	}
	r := &mutants.Report{Report: c.Report}
	for i := range c.Findings {
		if f := &c.Findings[i].Lowest; r.Found == nil || f.Seed < r.Found.Seed {
			r.Found = f
		}
	}
	if r.Found != nil && r.Found.Plan == nil {
		r.Found.Plan = plan.Swarm(r.Found.Seed, t.Sharded)
	}
	return r, nil
}

// shrinkFound shrinks the plan that failed, and adds the result to the report.
func shrinkFound(r *mutants.Report, t *mutants.ShrinkTask) (err error) {
	before := bench.CPU()
	p := r.Found.Plan
	r.Shrunk, err = shrink.Minimize(p, shrink.Options{Probe: shrink.Simulation(p), Runs: t.Runs, Time: t.Time, Workers: t.Workers})
	if err != nil {
		return err
	}
	r.ShrunkPlan, r.ShrinkCPU = r.Shrunk.Plan, bench.CPU()-before
	if t.Dir == "" {
		return nil
	}
	return r.Shrunk.Write(t.Dir, os.Getenv(overlay.SwitchVariable))
}
