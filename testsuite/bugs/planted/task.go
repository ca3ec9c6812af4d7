package planted

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/search/explore"
	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
	"github.com/holdfastdb/holdfast/testsuite/search/shrink"
)

// Task is the input of a hunter.
type Task struct {
	// Testbed selects the hunter. Server is the program that the nodes of live runs execute.
	Testbed Testbed `json:"testbed,omitempty"`
	Server  string  `json:"server,omitempty"`
	// The hunter runs up to Seeds seeds, beginning with From, until one fails.
	From  uint64 `json:"from"`
	Seeds uint64 `json:"seeds"`
	// Plan is run with each seed. If it is nil, Strategy chooses plans, which have partitions if
	// Sharded is set.
	Plan     *plan.Plan       `json:"plan,omitempty"`
	Strategy explore.Strategy `json:"strategy,omitempty"`
	Sharded  bool             `json:"sharded,omitempty"`
	// Load draws only load trials, whatever the strategy.
	Load bool `json:"load,omitempty"`
	// Oracles are the oracles that are on.
	Oracles OracleSet `json:"oracles,omitempty"`
	// Wanted, if set, are the fingerprints, or prefixes of them, that end the search. If no run has
	// one, the first failure is reported.
	Wanted []string `json:"wanted,omitempty"`
	// Ablate is the time limit for each experiment of an Ablation; 0 runs none.
	Ablate time.Duration `json:"ablate_ns,omitempty"`
	// Shrink, if not nil, shrinks the plan that failed.
	Shrink *ShrinkTask `json:"shrink,omitempty"`
}

// Draw returns the plan that the task draws from a seed alone.
func (t *Task) Draw(seed uint64) *plan.Plan {
	if t.Load {
		return plan.DrawWith("load", seed, t.Sharded)
	}
	return plan.Swarm(seed, t.Sharded)
}

// Wants reports whether a violation ends the search.
func (t *Task) Wants(fingerprint string) bool {
	return len(t.Wanted) == 0 || hasPrefixIn(fingerprint, t.Wanted)
}

// ShrinkTask bounds the shrinking of a plan as shrink.Options does.
type ShrinkTask struct {
	Runs    int           `json:"runs"`
	Time    time.Duration `json:"time_ns"`
	Workers int           `json:"workers"`
	// Dir, if not empty, gets the shrunk run with its explanation. That requires AllOracles.
	Dir string `json:"dir,omitempty"`
}

// Report is the output of a hunter. Its Found, if not nil, always has a Plan.
type Report struct {
	hunt.Report
	CPU time.Duration `json:"cpu_ns"`
	// TraceHash is the trace hash of the last run of a Task's Plan.
	TraceHash uint64 `json:"trace_hash,omitempty"`
	// Panics counts the runs that a panic ended while that oracle was off.
	Panics uint64 `json:"panics,omitempty"`
	// Floods counts the runs that were ended because they sent too many messages.
	Floods uint64 `json:"floods,omitempty"`
	// Ablation is nil if it was not requested.
	Ablation *Ablation `json:"ablation,omitempty"`
	// Shrunk and ShrunkPlan are the result of shrinking, nil if that was not requested; ShrinkCPU
	// is its CPU time.
	Shrunk     *shrink.Report `json:"shrunk,omitempty"`
	ShrunkPlan *plan.Plan     `json:"shrunk_plan,omitempty"`
	ShrinkCPU  time.Duration  `json:"shrink_cpu_ns,omitempty"`
}

// search returns the task of hunting the mutant in the range of seeds that begins with from.
func (m *Mutant) search(from uint64, strategy explore.Strategy) Task {
	return Task{
		Testbed: m.Testbed, From: from, Seeds: m.Seeds, Strategy: strategy, Sharded: m.Sharded, Load: m.Load,
		Oracles: m.oracleSet(), Wanted: m.Oracles,
	}
}

// replay returns the task of running a plan with its own seed, and then with the following ones.
func replay(p *plan.Plan, seeds uint64, oracles OracleSet) Task {
	return Task{From: p.Seed, Seeds: seeds, Plan: p, Oracles: oracles}
}

// replay returns the task of running a plan until it exposes the mutant, at most so many times.
func (m *Mutant) replay(p *plan.Plan, runs uint64) Task {
	t := replay(p, runs, m.oracleSet())
	t.Testbed, t.Wanted = m.Testbed, m.Oracles
	return t
}

// finds reports whether a hunter found the mutant by an oracle that the mutant names (MUT-2).
func (r *Report) finds(m *Mutant) bool { return r.Found != nil && m.Names(r.Found.Fingerprint) }

// hunt carries out a task with a mutant switched on, or with none if m is nil.
func (b *Builder) hunt(ctx context.Context, m *Mutant, t Task) (*Report, error) {
	switch t.Testbed {
	case InProcess, Dialogs:
		return b.huntInProcess(ctx, m, t)
	case Live:
		return b.huntLive(ctx, m, t)
	}
	program, err := b.planted(ctx, HunterPackage)
	if err != nil {
		return nil, err
	}
	return RunHunter(ctx, program, Environ(m), t)
}

// RunHunter carries out a task in a process of the given program, with the environment env.
func RunHunter(ctx context.Context, program string, env []string, t Task) (*Report, error) {
	input, err := json.Marshal(t)
	if err != nil {
		return nil, err
	}
	var out, complaint bytes.Buffer
	cmd := exec.CommandContext(ctx, program)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = env, bytes.NewReader(input), &out, &complaint
	if err := cmd.Run(); ctx.Err() != nil {
		return nil, ctx.Err()
	} else if err != nil {
		return nil, fmt.Errorf("the hunter failed: %w\n%s", err, complaint.Bytes())
	}
	r := new(Report)
	if err := json.Unmarshal(out.Bytes(), r); err != nil {
		return nil, fmt.Errorf("the hunter printed no report: %w", err)
	}
	return r, nil
}

// control runs a plan that failed with a mutant again: in the clean program, where it must not
// fail (MUT-3), and with all switches off, where it must take the same course (MUT-4). It returns
// the report of the clean program. A plan that fails these checks is saved, because finding it
// again may take minutes.
func (b *Builder) control(ctx context.Context, m *Mutant, p *plan.Plan) (*Report, error) {
	if m.Testbed != Simulation {
		return b.controlInShells(ctx, m, p)
	}
	program, err := b.cleanHunter(ctx)
	if err != nil {
		return nil, err
	}
	clean, err := RunHunter(ctx, program, Environ(nil), replay(p, 1, AllOracles))
	if err != nil {
		return nil, err
	}
	off, err := b.hunt(ctx, nil, replay(p, 1, AllOracles))
	if err != nil {
		return nil, err
	}
	if err := compareControls(clean, off); err != nil {
		dir := filepath.Join(b.root, "runs", "without-"+m.ID)
		if saveErr := savePlan(dir, "plan.json", p); saveErr != nil {
			return nil, errors.Join(err, saveErr)
		}
		return nil, fmt.Errorf("%w\nrepeat it with `holdfast sim replay %s`", err, filepath.Join(dir, "plan.json"))
	}
	return clean, nil
}

func compareControls(clean, off *Report) error {
	if f := clean.Found; f != nil {
		return fmt.Errorf("the plan with seed %d fails without the planted bug too, so Holdfast or an oracle has a real one: %s: %s",
			f.Seed, f.Fingerprint, f.Message)
	}
	if clean.TraceHash != off.TraceHash {
		return fmt.Errorf("a run has the trace hash %016x with all bugs switched off, but %016x in the clean program: "+
			"either the overlay changes the program, or the simulation is not deterministic", off.TraceHash, clean.TraceHash)
	}
	return nil
}
