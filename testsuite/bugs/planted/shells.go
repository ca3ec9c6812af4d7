package planted

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/subprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
)

// Testbed is a kind of randomized run.
type Testbed string

const (
	// Simulation runs the pure code deterministically (testsuite/sim).
	Simulation Testbed = ""
	// InProcess runs real servers and clients in one process (testsuite/inprocess), with the
	// workloads and the faults of a plan.
	InProcess Testbed = "in-process"
	// Dialogs runs real servers without faults, and models predict every response.
	Dialogs Testbed = "dialogs"
	// Live runs real processes (testsuite/live).
	Live Testbed = "live"
)

// defaultSeeds are the budgets of mutants that name none. They reflect the cost of a run.
var defaultSeeds = map[Testbed]uint64{Simulation: DefaultSeeds, InProcess: 600, Dialogs: 100, Live: 20}

// shellReplays is how often a kept plan runs with real shells before the mutant is searched for.
// Live runs do not repeat exactly, and a change of the code changes the course of a schedule.
const shellReplays = 30

const (
	liveHunterPackage = "./testsuite/bugs/planted/livehunter"
	serverPackage     = "./cmd/holdfast"
)

// huntInProcess carries out a task with in-process runs. Drawn plans have the first schedule. The
// task's own plan keeps its seed, which also selects the settings of the servers, and is tried with
// its schedule and the following ones.
func (b *Builder) huntInProcess(ctx context.Context, m *Mutant, t Task) (*Report, error) {
	program, err := b.runner(ctx)
	if err != nil {
		return nil, err
	}
	runner := subprocess.Runner{Program: program, Env: Environ(m)}
	r := new(Report)
	for i := range t.Seeds {
		job := subprocess.Job{Seed: t.From + i, Dialogs: t.Testbed == Dialogs, Schedule: 1}
		if t.Plan != nil {
			job = subprocess.Job{Plan: t.Plan, Dialogs: t.Testbed == Dialogs, Schedule: max(t.Plan.Schedule, 1) + i}
		}
		outcome, err := runner.Run(ctx, job)
		if err != nil {
			return nil, err
		}
		r.CPU += outcome.CPU
		if r.Add(&t, outcome.Plan, &outcome.Verdict, outcome.Took) {
			break
		}
	}
	return r, nil
}

// huntLive carries out a task with live runs.
func (b *Builder) huntLive(ctx context.Context, m *Mutant, t Task) (*Report, error) {
	program, err := b.planted(ctx, liveHunterPackage)
	if err != nil {
		return nil, err
	}
	if t.Server, err = b.planted(ctx, serverPackage); err != nil {
		return nil, err
	}
	return RunHunter(ctx, program, Environ(m), t)
}

// Add records an in-process or a live run, and reports whether one of its violations ends the task.
func (r *Report) Add(t *Task, p *plan.Plan, v *verdict.Verdict, took time.Duration) bool {
	if r.Outcomes == nil {
		r.Outcomes = make(map[verdict.Outcome]uint64)
	}
	r.Runs++
	r.Outcomes[v.Outcome]++
	r.Virtual += took
	for _, bad := range v.Violations {
		wanted := t.Wants(bad.Fingerprint)
		if wanted || r.Found == nil {
			r.Found = &hunt.Found{
				Seed: p.Seed, Plan: p, Outcome: v.Outcome,
				Oracle: bad.Oracle, Fingerprint: bad.Fingerprint, Message: bad.Message, At: time.Duration(bad.At),
			}
		}
		if wanted {
			return true
		}
	}
	return false
}

// controlInShells checks that a plan which failed with a mutant passes without it (MUT-3).
func (b *Builder) controlInShells(ctx context.Context, m *Mutant, p *plan.Plan) (*Report, error) {
	t := replay(p, 1, AllOracles)
	t.Testbed = m.Testbed
	clean, err := b.hunt(ctx, nil, t)
	if err != nil {
		return nil, err
	}
	return clean, compareControls(clean, clean)
}
