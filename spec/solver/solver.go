package solver

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Answer is what a solver says about a script.
type Answer string

// The answers of a solver.
const (
	Unsat   Answer = "unsat"   // the goal is proved
	Sat     Answer = "sat"     // the goal has a counterexample
	Unknown Answer = "unknown" // the solver gave up, or reached its resource limit
)

// Solver is a command that reads an SMT-LIB script from its standard input.
type Solver struct {
	Name    string // for reports
	Program string
	Args    []string
	// Limit is the solver's resource limit, in its own units. It is appended to the last of Args.
	Limit int
}

// Z3 returns z3 with a random seed. Its default seed is 0.
func Z3(seed int) Solver {
	s := Solver{Name: "z3", Program: "z3", Args: []string{"-in", fmt.Sprintf("smt.random_seed=%d", seed), "rlimit="}, Limit: 1_500_000}
	if seed != 0 {
		s.Name = fmt.Sprintf("z3 with seed %d", seed)
	}
	return s
}

// CVC5 returns cvc5.
func CVC5() Solver {
	return Solver{Name: "cvc5", Program: "cvc5", Args: []string{"--lang", "smt2", "--enum-inst", "--rlimit="}, Limit: 300_000}
}

// Installed returns an error if the program is not on the PATH.
func (s Solver) Installed() error {
	if _, err := exec.LookPath(s.Program); err != nil {
		return fmt.Errorf("%s is not installed: on Debian, run `apt-get install %s`", s.Program, s.Program)
	}
	return nil
}

// Check runs the solver on a script with one check-sat command, and also returns its CPU time.
func (s Solver) Check(ctx context.Context, script string) (Answer, time.Duration, error) {
	args := slices.Clone(s.Args)
	args[len(args)-1] += strconv.Itoa(s.Limit)
	cmd := exec.CommandContext(ctx, s.Program, args...)
	cmd.Stdin = strings.NewReader(script)
	out, err := cmd.CombinedOutput()
	var cpu time.Duration
	if state := cmd.ProcessState; state != nil {
		cpu = state.UserTime() + state.SystemTime()
	}
	answer := Answer(strings.TrimSpace(string(out)))
	switch {
	case ctx.Err() != nil:
		return "", cpu, ctx.Err()
	case err != nil:
		return "", cpu, fmt.Errorf("%s failed (%w): %.300q", s.Program, err, answer)
	case answer != Unsat && answer != Sat && answer != Unknown:
		return "", cpu, fmt.Errorf("%s printed %.300q", s.Program, answer)
	}
	return answer, cpu, nil
}
