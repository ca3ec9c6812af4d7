package main

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/spec/proof"
	"github.com/holdfastdb/holdfast/spec/solver"
)

// check asks whether all of its goals can be proved.
type check struct {
	name  string
	goals []proof.Goal
}

// result has the first goal of a check that was not proved, or else the answer unsat.
type result struct {
	goal   proof.Goal
	answer solver.Answer
	err    error
	cpu    time.Duration
}

func (c check) run(ctx context.Context, s solver.Solver) result {
	r := result{answer: solver.Unsat}
	for _, r.goal = range c.goals {
		var cpu time.Duration
		r.answer, cpu, r.err = s.Check(ctx, r.goal.Script)
		r.cpu += cpu
		if r.answer != solver.Unsat {
			break
		}
	}
	return r
}

// runChecks runs up to jobs checks at a time, and returns the results in the order of the checks.
func runChecks(ctx context.Context, s solver.Solver, checks []check, jobs int) []result {
	results := make([]result, len(checks))
	var started atomic.Int64
	var workers sync.WaitGroup
	for range min(jobs, len(checks)) {
		workers.Go(func() {
			for i := int(started.Add(1)) - 1; i < len(checks); i = int(started.Add(1)) - 1 {
				results[i] = checks[i].run(ctx, s)
			}
		})
	}
	workers.Wait()
	return results
}
