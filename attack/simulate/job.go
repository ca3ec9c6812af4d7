package simulate

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/simulate/internal/plan"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/schedule"
)

// jobVariable has the directory through which a simulating process gets its job, and returns its
// outcome.
const (
	jobVariable = "HOLDFAST_SIMULATE_JOB"
	jobFile     = "job.json"
	outcomeFile = "outcome.json"
)

// job is one simulated run.
type job struct {
	Plan plan.Plan
	// Dir, unless it is "", is the directory that keeps the run with its report.
	Dir string
	// Replay and Modules are shown in the report.
	Replay  []report.Replay
	Modules []module
}

// outcome is the result of a job.
type outcome struct {
	// Hash covers the order of the goroutines, and all bytes that were sent.
	Hash string
	// Verdict is empty if there is a Problem, which is an error or a limit of the simulation.
	Verdict verdict.Outcome
	Problem string
	// Fingerprints name the kinds of violations, and Details explain the verdict.
	Fingerprints, Details []string
	// Cause tells the first violation from others, more finely than its fingerprint.
	Cause    string
	Evidence verdict.Evidence
	// Unsupported and Shared say where the run has differed from real machines.
	Unsupported, Shared []string
	Course              plan.Course
	Operations          int
	Simulated, CPU      time.Duration
}

// run executes a job in a process of its own.
func (s *session) run(ctx context.Context, p *program, j job) *outcome {
	o, err := s.spawn(ctx, p, j)
	if err != nil {
		return &outcome{Problem: err.Error()}
	}
	return o
}

func (s *session) spawn(ctx context.Context, p *program, j job) (*outcome, error) {
	scratch, err := os.MkdirTemp("", "holdfast-simulate-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(scratch)
	j.Modules = p.modules
	if err := writeJSON(filepath.Join(scratch, jobFile), j); err != nil {
		return nil, err
	}
	// A run that is kept repeats an earlier one. If it collects at other times, it also shows that
	// the course does not depend on that.
	gcPercent := 400
	if j.Dir != "" {
		gcPercent = 100
	}
	cmd := exec.CommandContext(ctx, p.path())
	cmd.Args = append([]string{"simulation"}, s.arguments()...)
	cmd.Dir = packageDir
	cmd.Env = slices.Concat(cmd.Environ(), schedule.Environ(j.Plan.Seed), []string{
		fmt.Sprint(callVariable, "=", s.call), jobVariable + "=" + scratch, fmt.Sprint("GOGC=", gcPercent),
		"TMPDIR=" + scratch, "TZ=UTC", "NO_PROXY=*",
	})
	output := &process.LastBytes{Max: 1 << 20}
	cmd.Stdout, cmd.Stderr = output, output
	failure := cmd.Run()
	if text := output.String(); j.Dir != "" && text != "" {
		_ = os.WriteFile(filepath.Join(j.Dir, "output.log"), []byte(text), 0o644) // The verdict matters more.
	}
	o := new(outcome)
	if err := readJSON(filepath.Join(scratch, outcomeFile), o); err != nil {
		if failure == nil {
			return nil, fmt.Errorf("the test did not get to simulate.Run in the process of the seed:\n%.2000s", output)
		}
		return nil, fmt.Errorf("the process of the seed ended with %w:\n%.4000s", failure, output)
	}
	o.CPU = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return o, nil
}

func writeJSON(file string, value any) error {
	text, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(file, append(text, '\n'), 0o644)
}

func readJSON(file string, into any) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}
