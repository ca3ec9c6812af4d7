package generated

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/internal/schedule"
	"github.com/holdfastdb/holdfast/testsuite/bugs/generated/switches"
	"github.com/holdfastdb/holdfast/testsuite/bugs/planted"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/subprocess"
	"github.com/holdfastdb/holdfast/testsuite/search/explore"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// cpuSeconds is the CPU time after which a run counts as endless (MTN-4). A slower machine may make
// the unmodified code exceed it, which is reported, and blames no mutant.
var cpuSeconds = map[Testbed]int{Simulation: 15, Dialogs: 45, Chaos: 120}

// programs are the testbeds, built with a list of mutants.
type programs struct {
	// dir holds the programs and the files of running trials.
	dir      string
	switches int
}

// build compiles the testbeds into dir. Both get the scheduler, so that they share their compiled
// packages. It has no effect on the simulation.
func build(ctx context.Context, root, dir string, list []*Mutant) (*programs, error) {
	compiler, err := schedule.NewCompiler(ctx, root, dir, render(list))
	if err != nil {
		return nil, err
	}
	p := &programs{dir: dir, switches: len(list)}
	if err := compiler.BuildCommand(ctx, subprocess.RunnerPackage, p.runner()); err != nil {
		return nil, err
	}
	return p, compiler.BuildCommand(ctx, planted.HunterPackage, p.hunter())
}

// Windows needs the suffix of these paths.
func (p *programs) hunter() string { return filepath.Join(p.dir, "hunter.exe") }
func (p *programs) runner() string { return filepath.Join(p.dir, "runner.exe") }

// execute is an executor.
func (p *programs) execute(ctx context.Context, t Trial, on []int) (outcome, error) {
	record, err := os.CreateTemp(p.dir, "reached-")
	if err != nil {
		return outcome{}, err
	}
	defer os.Remove(record.Name())
	if err := record.Close(); err != nil {
		return outcome{}, err
	}
	state := bytes.Repeat([]byte{'0'}, p.switches)
	for _, number := range on {
		state[number] = '1'
	}
	env := []string{
		switches.StateVariable + "=" + string(state),
		switches.ReachedVariable + "=" + record.Name(),
		switches.CPUVariable + "=" + strconv.Itoa(cpuSeconds[t.Testbed]),
	}
	runTrial := p.simulate
	if t.Testbed != Simulation {
		runTrial = p.runInProcess
	}
	failure, err := runTrial(ctx, t, env)
	if ctx.Err() != nil {
		return outcome{}, ctx.Err()
	}
	if err != nil {
		// The process was killed at a limit, or has crashed. If no mutant is the cause, the run
		// with all switches off shows that.
		failure = &Failure{Trial: t, Fingerprint: "process ended", Message: err.Error()}
	}
	reached, err := readReached(record.Name())
	return outcome{failure: failure, reached: reached}, err
}

func readReached(path string) (numbers []int, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	for field := range strings.FieldsSeq(string(text)) {
		number, err := strconv.Atoi(field)
		if err != nil {
			return nil, fmt.Errorf("the list of reached switches is damaged: %w", err)
		}
		numbers = append(numbers, number)
	}
	return numbers, nil
}

// simulate runs a plan of `holdfast sim run`, which is sharded if its seed is odd.
func (p *programs) simulate(ctx context.Context, t Trial, env []string) (*Failure, error) {
	task := planted.Task{From: t.Seed + t.Attempt, Seeds: 1, Strategy: explore.Swarm, Sharded: t.Seed%2 == 1}
	if t.Attempt > 0 {
		task.Plan = task.Draw(t.Seed)
	}
	report, err := planted.RunHunter(ctx, p.hunter(), slices.Concat(os.Environ(), env, []string{"GOMAXPROCS=1"}), task)
	if err != nil || report.Found == nil {
		return nil, err
	}
	return &Failure{Trial: t, Fingerprint: report.Found.Fingerprint, Message: report.Found.Message}, nil
}

func (p *programs) runInProcess(ctx context.Context, t Trial, env []string) (*Failure, error) {
	runner := subprocess.Runner{Program: p.runner(), Env: env}
	result, err := runner.Run(ctx, subprocess.Job{Seed: t.Seed, Dialogs: t.Testbed == Dialogs, Schedule: 1 + t.Attempt})
	if err != nil || sim.Sound(&result.Verdict) || len(result.Verdict.Violations) == 0 {
		return nil, err
	}
	v := result.Verdict.Violations[0]
	return &Failure{Trial: t, Fingerprint: v.Fingerprint, Message: v.Message}, nil
}
