package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfastdb/holdfast/spec/lang"
	"github.com/holdfastdb/holdfast/spec/proof"
	"github.com/holdfastdb/holdfast/spec/solver"
)

// prover checks one specification.
type prover struct {
	options
	spec *lang.Spec
	out  io.Writer
	// checks and failures count the results of all phases so far.
	checks, failures int
}

// proveAll checks all files, and returns an error unless they all pass.
func proveAll(ctx context.Context, opts options, out io.Writer) error {
	for _, s := range opts.solvers {
		if err := s.Installed(); err != nil {
			return err
		}
	}
	checks, failures := 0, 0
	for _, file := range opts.files {
		spec, err := lang.Load(filepath.ToSlash(file), os.ReadFile)
		if err != nil {
			return err
		}
		p := &prover{options: opts, spec: spec, out: out}
		if err := p.prove(ctx); err != nil {
			return err
		}
		checks, failures = checks+p.checks, failures+p.failures
	}
	switch {
	case failures > 0:
		return fmt.Errorf("%d of %d checks failed: see spec/lang/README.md", failures, checks)
	case checks == 0:
		return errors.New("nothing was checked: no goal or guard matches -only")
	}
	return nil
}

func (p *prover) prove(ctx context.Context) error {
	goals := proof.Goals(p.spec)
	p.printSizes(len(goals))
	for _, s := range p.solvers {
		if err := p.run(ctx, phase{name: s.Name, solver: s, checks: singly(goals), provable: true, passed: "goals proved"}); err != nil {
			return err
		}
	}
	// If a goal fails with all guards, its failure without one would show nothing.
	if p.quick || p.failures > 0 {
		return nil
	}
	// Most of these checks run until the limit. A fifth of it suffices for nearly all real goals.
	limited := p.solvers[0]
	limited.Limit /= 5
	err := p.run(ctx, phase{
		name: "vacuity", solver: limited, checks: singly(proof.Contradictions(p.spec)),
		passed: "sets of assumptions do not prove false", failure: "the assumptions are contradictory",
	})
	if err != nil || p.failures > 0 {
		return err
	}
	return p.run(ctx, phase{
		name: "guards", solver: p.solvers[0], checks: guardChecks(p.spec),
		passed: "guards are needed", failure: "the proof does not need this guard",
	})
}

// singly makes a check of each goal.
func singly(goals []proof.Goal) []check {
	checks := make([]check, len(goals))
	for i, g := range goals {
		checks[i] = check{name: g.Name, goals: goals[i : i+1]}
	}
	return checks
}

func guardChecks(s *lang.Spec) []check {
	var checks []check
	for _, step := range s.OwnSteps() {
		for _, guard := range step.Guards {
			checks = append(checks, check{name: step.Name + "/" + guard.Name, goals: proof.WithoutGuard(s, step, guard)})
		}
	}
	return checks
}

// phase is a list of checks that are expected to have the same result.
type phase struct {
	name   string
	solver solver.Solver
	checks []check
	// provable is set if all goals of a check must be proved. Otherwise at least one must not be.
	provable bool
	// passed follows the number of checks that passed. failure explains an unexpected proof.
	passed, failure string
}

// passes reports whether a result is the expected one. An error never is.
func (ph phase) passes(r result) bool {
	return r.err == nil && (r.answer == solver.Unsat) == ph.provable
}

func (p *prover) run(ctx context.Context, ph phase) error {
	ph.checks = slices.DeleteFunc(ph.checks, func(c check) bool { return !p.only.MatchString(c.name) })
	if len(ph.checks) == 0 {
		return nil
	}
	results := runChecks(ctx, ph.solver, ph.checks, p.jobs)
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	p.printPhase(ph, results)
	for i, r := range results {
		p.checks++
		if !ph.passes(r) {
			p.failures++
			if err := p.keepScript(ph.checks[i].name, r.goal); err != nil {
				return err
			}
		}
	}
	return nil
}
