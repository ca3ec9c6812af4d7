package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/spec/proof"
	"github.com/holdfastdb/holdfast/spec/solver"
)

func (p *prover) printSizes(goals int) {
	s, guards, theorems := p.spec, 0, 0
	for _, step := range s.OwnSteps() {
		guards += len(step.Guards)
	}
	for _, l := range s.Lemmas {
		if l.Theorem {
			theorems++
		}
	}
	fmt.Fprintf(p.out, "%s: %d steps, %d guards, %d invariants, %d lemmas, %d theorems, %d axioms, %d goals\n",
		s.Name, len(s.OwnSteps()), guards, len(s.Invariants), len(s.Lemmas)-theorems, theorems, len(s.OwnAxioms()), goals)
	if s.Base != nil {
		fmt.Fprintf(p.out, "  uses the theorems of %s\n", s.Base.Name)
	}
}

// printPhase prints the failed checks, or all checks with -v, and then a summary.
func (p *prover) printPhase(ph phase, results []result) {
	var cpu time.Duration
	passed, answers := 0, map[solver.Answer]int{}
	for i, r := range results {
		cpu += r.cpu
		verdict := "FAILED"
		if ph.passes(r) {
			verdict = "ok"
			passed++
			answers[r.answer]++
		}
		if !ph.passes(r) || p.verbose {
			fmt.Fprintf(p.out, "  %s %s: %s: %s (%.2f s)\n", verdict, ph.name, ph.checks[i].name, explain(ph, ph.checks[i], r), r.cpu.Seconds())
		}
	}
	detail := ""
	if !ph.provable {
		detail = fmt.Sprintf(" (%d sat, %d unknown)", answers[solver.Sat], answers[solver.Unknown])
	}
	fmt.Fprintf(p.out, "  %s: %d of %d %s%s, %.1f s of CPU\n", ph.name, passed, len(results), ph.passed, detail, cpu.Seconds())
}

func explain(ph phase, c check, r result) string {
	switch {
	case r.err != nil:
		return r.err.Error()
	case r.answer == solver.Unsat && !ph.provable:
		return ph.failure
	case r.goal.Name != c.name:
		return fmt.Sprintf("%s for %s", r.answer, r.goal.Name)
	}
	return string(r.answer)
}

// keepScript writes the script of a failed check to the directory of -keep.
func (p *prover) keepScript(check string, g proof.Goal) error {
	if p.keep == "" || g.Script == "" {
		return nil
	}
	if err := os.MkdirAll(p.keep, 0o755); err != nil {
		return err
	}
	spec := strings.TrimSuffix(filepath.Base(p.spec.Name), ".spec")
	name := spec + "." + strings.ReplaceAll(check, "/", ".") + ".smt2"
	return os.WriteFile(filepath.Join(p.keep, name), []byte(g.Script), 0o644)
}
