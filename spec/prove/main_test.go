package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/spec/solver"
)

const election = "testdata/election.spec"

func requireSolvers(t *testing.T) {
	t.Helper()
	for _, s := range []solver.Solver{solver.Z3(0), solver.CVC5()} {
		if err := s.Installed(); err != nil {
			t.Skip(err)
		}
	}
}

var cpuTimes = regexp.MustCompile(`, [\d.]+ s of CPU| \([\d.]+ s\)`)

// command runs the command, and returns its output without the times.
func command(t *testing.T, status int, args ...string) string {
	t.Helper()
	var out strings.Builder
	require.Equal(t, status, run(t.Context(), args, &out, &out), &out)
	return cpuTimes.ReplaceAllString(out.String(), "")
}

func writeSpec(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "test.spec")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	return file
}

// Goal: a correct protocol passes all phases. Method: an election by quorums.
func TestCorrectProtocolIsProved(t *testing.T) {
	requireSolvers(t)
	require.Regexp(t, `^testdata/election.spec: 2 steps, 2 guards, 3 invariants, 0 lemmas, 1 theorems, 1 axioms, 8 goals
  z3: 8 of 8 goals proved
  cvc5: 8 of 8 goals proved
  z3 with seed 1: 8 of 8 goals proved
  vacuity: 3 of 3 sets of assumptions do not prove false \(\d sat, \d unknown\)
  guards: 2 of 2 guards are needed \(\d sat, \d unknown\)
$`, command(t, 0, "-seeds", "1", election))
}

// Goal: each phase can fail (PROVE-1, PROVE-2, PROVE-3). Method: one small specification for each
// failure.
func TestFailuresAreReported(t *testing.T) {
	requireSolvers(t)
	const counter = `(var x () Int 0) (invariant small (< x 5)) `
	for _, c := range [][2]string{
		{counter + `(step Inc () (set x (+ x 1)))`, "FAILED z3: Inc/small: sat\n"},
		{counter + `(step Inc () (guard room (< x 4)) (guard idle (> x 0)) (set x (+ x 1)))`, "FAILED guards: Inc/idle: the proof does not need this guard\n"},
		{counter + `(step Look () (guard idle (> x 0)))`, "FAILED guards: Look/idle: the proof does not need this guard\n"},
		{counter + `(step Jump () (guard never (> x 7)) (set x 9))`, "FAILED vacuity: Jump/false: the assumptions are contradictory\n"},
		{
			`(function f (Int) Int) (axiom a (forall ((i Int)) (> (f i) i))) (axiom b (= (f 1) 0)) (theorem anything () false)`,
			"FAILED vacuity: init/false: the assumptions are contradictory\n",
		},
		{`(lemma a () (use b) false) (lemma b () (use a) false)`, "test.spec:1: a lemma may use only earlier lemmas"},
	} {
		require.Contains(t, command(t, exitFailed, "-solver", "z3", writeSpec(t, c[0])), c[1])
	}
}

// Goal: an importing specification can use a theorem of its base, and the steps of the base must
// preserve its invariants (PROOF-5). Method: two claims about a copy of a counter that only grows.
func TestImportsAreProvedTogether(t *testing.T) {
	requireSolvers(t)
	file := writeSpec(t, `(import counter.spec) (var copy () Int 0) (step Copy () (use not-negative) (set copy x))
		(invariant behind (from) (<= 0 copy x)) (invariant equal (from) (= copy x))`)
	counter := `(var x () Int 0) (step Inc () (set x (+ x 1))) (invariant grows (>= x 0)) (theorem not-negative () (>= x 0))`
	require.NoError(t, os.WriteFile(filepath.Join(filepath.Dir(file), "counter.spec"), []byte(counter), 0o644))
	require.Contains(t, command(t, exitFailed, "-solver", "z3", file), "\n  FAILED z3: Inc/equal: sat\n  z3: 5 of 6 goals proved\n")
}

// Goal: the flags for authors select checks and keep scripts, and a failure in one file is not
// hidden by a later file. Method: a specification with one false and one true lemma.
func TestFlagsSelectChecksAndKeepScripts(t *testing.T) {
	requireSolvers(t)
	file, dir := writeSpec(t, `(lemma right () true) (lemma wrong () false)`), filepath.Join(t.TempDir(), "goals")
	require.Contains(t, command(t, 0, "-only", "right", "-v", "-solver", "cvc5", file), "\n  ok cvc5: lemma/right: unsat\n  cvc5: 1 of 1 goals proved\n")
	require.Contains(t, command(t, exitFailed, "-only", "typo", file), "nothing was checked")
	require.Contains(t, command(t, exitFailed, "-quick", "-only", "lemma", "-keep", dir, file, election), "2 of 6 checks failed")
	kept, err := filepath.Glob(filepath.Join(dir, "*"))
	require.NoError(t, err)
	require.Equal(t, []string{filepath.Join(dir, "test.lemma.wrong.smt2")}, kept)
}

// Goal: a solver's error never counts as a proof, nor as a goal that cannot be proved. Method: each
// result in each kind of phase.
func TestSolverErrorsFailEveryPhase(t *testing.T) {
	crash := result{err: errors.New("crash")}
	for _, provable := range []bool{true, false} {
		ph := phase{provable: provable}
		require.False(t, ph.passes(crash))
		require.Equal(t, provable, ph.passes(result{answer: solver.Unsat}))
		require.Equal(t, !provable, ph.passes(result{answer: solver.Sat}))
		require.Equal(t, !provable, ph.passes(result{answer: solver.Unknown}))
	}
}

// Goal: an interrupted run fails, and reports no results. Method: a canceled context.
func TestInterruptedRunFails(t *testing.T) {
	requireSolvers(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out strings.Builder
	require.Equal(t, exitFailed, run(ctx, []string{election}, &out, &out))
	require.True(t, strings.HasSuffix(out.String(), " goals\nprove: interrupted\n"), &out)
}

// Goal: wrong usage and a missing solver are explained. Method: each of them, with an empty PATH.
func TestWrongUsageIsExplained(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	require.Contains(t, command(t, exitFailed, election), "z3 is not installed: on Debian, run `apt-get install z3`")
	require.Contains(t, command(t, exitUsage), "there is no spec/*.spec here")
	require.Contains(t, command(t, exitUsage, "-solver", "yices", election), "-solver must be z3, cvc5 or both")
	require.Contains(t, command(t, exitUsage, "-only", "(", election), "-only: ")
	require.Contains(t, command(t, exitUsage, "-jobs", "0", election), "-jobs must be positive")
	require.Contains(t, command(t, 0, "-h"), "-keep directory")
}
