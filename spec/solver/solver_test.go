package solver_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/spec/solver"
)

// TestMain lets the test binary act as a solver that prints its input. Its second argument says
// what it does then.
func TestMain(m *testing.M) {
	if len(os.Args) != 4 || os.Args[1] != "fake-solver" {
		os.Exit(m.Run())
	}
	_, _ = io.Copy(os.Stdout, os.Stdin)
	switch os.Args[2] {
	case "crash":
		os.Exit(1)
	case "warn":
		fmt.Fprintln(os.Stderr, "warning")
	case "hang":
		time.Sleep(time.Hour)
	}
}

func fake(then string) solver.Solver {
	return solver.Solver{Program: os.Args[0], Args: []string{"fake-solver", then, "limit="}}
}

// Goal: only an exact answer of a solver that exits normally counts (SOLVER-1). Method: a fake
// solver with each answer, and with other output around an answer.
func TestOnlyExactAnswersCount(t *testing.T) {
	for _, want := range []solver.Answer{solver.Unsat, solver.Sat, solver.Unknown} {
		answer, _, err := fake("exit").Check(t.Context(), string(want)+"\n")
		require.NoError(t, err)
		require.Equal(t, want, answer)
	}
	for _, c := range [][2]string{
		{"exit", ""},
		{"exit", "(error \"unknown constant\")\nunsat\n"},
		{"exit", "sat\nunsat\n"},
		{"exit", "unsatisfiable\n"},
		{"crash", "unsat\n"},
		{"crash", "unknown\n"},
		{"warn", "unsat\n"},
	} {
		answer, _, err := fake(c[0]).Check(t.Context(), c[1])
		require.Error(t, err, c)
		require.Empty(t, answer, c)
	}
}

// Goal: canceling ends a solver, and what it printed does not count (SOLVER-3). Method: cancel a
// fake solver that would not end.
func TestCancelEndsTheSolver(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	answer, _, err := fake("hang").Check(ctx, "unsat\n")
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.Empty(t, answer)
}

// Goal: a missing solver is an error that says how to install it. Method: an empty PATH.
func TestMissingSolverIsAnError(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	require.EqualError(t, solver.CVC5().Installed(), "cvc5 is not installed: on Debian, run `apt-get install cvc5`")
	_, _, err := solver.Z3(0).Check(t.Context(), "(check-sat)")
	require.Error(t, err)
}

// Goal: the real solvers accept their arguments, and the resource limit stops them (SOLVER-2).
// Method: a trivial script, a wrong script, and a script that has only infinite models.
func TestRealSolversAnswerWithinTheirLimits(t *testing.T) {
	const hard = `(set-logic UFLIA) (declare-sort S 0) (declare-fun less (S S) Bool) (declare-fun next (S) S)
		(assert (forall ((x S)) (and (less x (next x)) (not (less x x)))))
		(assert (forall ((x S) (y S) (z S)) (=> (and (less x y) (less y z)) (less x z))))
		(check-sat)`
	for _, s := range []solver.Solver{solver.Z3(1), solver.CVC5()} {
		s.Limit /= 20 // the usual limit takes seconds to reach
		if err := s.Installed(); err != nil {
			t.Skip(err)
		}
		answer, _, err := s.Check(t.Context(), "(set-logic UFLIA) (assert false) (check-sat)")
		require.NoError(t, err)
		require.Equal(t, solver.Unsat, answer, s.Name)
		_, _, err = s.Check(t.Context(), "(set-logic UFLIA) (assert undeclared) (assert false) (check-sat)")
		require.Error(t, err, s.Name)
		answer, _, err = s.Check(t.Context(), hard)
		require.NoError(t, err)
		require.Equal(t, solver.Unknown, answer, s.Name)
	}
}
