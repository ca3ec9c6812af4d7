package subprocess

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/schedule"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/search/shrink"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// RunnerPackage is the command that executes a job.
const RunnerPackage = "github.com/holdfastdb/holdfast/testsuite/inprocess/subprocess/runner"

// OutcomeFile is the file in its working directory to which the command writes the outcome. Until
// the run has ended, the file has only the plan.
const OutcomeFile = "outcome.json"

// timeoutFlag ends a run that spins without advancing virtual time, even if its parent is gone.
const timeoutFlag = "-test.timeout=30m"

// Runner executes jobs. It is safe for concurrent use.
type Runner struct {
	// Program is the absolute path of RunnerPackage, built by schedule.NewCompiler.
	Program string
	// Env is added to the environment of each process.
	Env []string
}

// Build builds a runner from the module that contains the directory root. The caller must remove
// dir, which must be absolute, when it no longer needs the runner.
func Build(ctx context.Context, root, dir string) (*Runner, error) {
	compiler, err := schedule.NewCompiler(ctx, root, dir, nil)
	if err != nil {
		return nil, err
	}
	program := filepath.Join(dir, "runner.exe") // Windows needs the suffix.
	return &Runner{Program: program}, compiler.BuildCommand(ctx, RunnerPackage, program)
}

// Run executes a job, which must have a schedule. A panic that ends the process is a violation.
func (r *Runner) Run(ctx context.Context, job Job) (*Outcome, error) {
	input, err := json.Marshal(job)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "holdfast-subprocess-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	cmd := exec.CommandContext(ctx, r.Program, timeoutFlag)
	cmd.Stdin = bytes.NewReader(input)
	// With relative paths, the files of certificates have the same names in each run.
	cmd.Dir = dir
	cmd.Env = slices.Concat(os.Environ(), r.Env, schedule.Environ(job.Schedule), []string{"TMPDIR=."})
	output, failure := cmd.CombinedOutput()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	outcome, err := readOutcome(dir)
	crashed := bytes.Contains(output, []byte("\ngoroutine ")) && !bytes.Contains(output, []byte("panic: test timed out"))
	if err != nil || (failure != nil && !crashed) {
		return nil, fmt.Errorf("the process of an in-process run failed: %w\n%s", cmp.Or(failure, err), output)
	}
	outcome.Output = strings.TrimSuffix(string(output), "PASS\n")
	outcome.CPU = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	if failure != nil {
		return outcome, outcome.recordCrash(job.Dir)
	}
	return outcome, nil
}

func readOutcome(dir string) (*Outcome, error) {
	text, err := os.ReadFile(filepath.Join(dir, OutcomeFile))
	if err != nil {
		return nil, err
	}
	outcome := new(Outcome)
	return outcome, json.Unmarshal(text, outcome)
}

// recordCrash gives the outcome its verdict. It saves what is known of the run, unless dir is
// empty.
func (o *Outcome) recordCrash(dir string) error {
	crash := verdict.Violationf(sim.OracleCrash, "process", "%s", o.Output)
	o.Verdict = verdict.Judge(verdict.Case{Violations: []verdict.Violation{*crash}})
	if dir == "" {
		return nil
	}
	return sim.WriteFiles(dir, sim.File{Name: "plan.json", Write: o.Plan.Encode}, sim.File{Name: "verdict.json", Write: o.Verdict.Encode})
}

// Probe lets the shrinker execute plans, each with its own schedule.
func (r *Runner) Probe(ctx context.Context) shrink.Probe {
	return func(p *plan.Plan) shrink.Sighting {
		outcome, err := r.Run(ctx, Job{Plan: p, Schedule: p.Schedule})
		if err != nil {
			// The testbed failed at a plan that no seed draws. That is not the violation.
			return shrink.Sighting{}
		}
		seen := shrink.Sighting{TraceHash: outcome.Hash}
		if v := outcome.Verdict.Violations; len(v) > 0 {
			seen.Fingerprint = v[0].Fingerprint
			seen.At = time.Duration(v[0].At)
		}
		return seen
	}
}
