package attack

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// Summary is live.json (sim.LiveFile): what was played and how it ended.
type Summary struct {
	Format  string        `json:"format"`
	Version int           `json:"version"`
	Store   string        `json:"store"`
	Seed    uint64        `json:"seed"`
	Outcome string        `json:"outcome"`
	Scale   float64       `json:"scale"`
	Took    time.Duration `json:"took_ns"`
	scenario.Differences
}

// Write saves the run in a directory, which it creates: the files of scenario.Result.Save, and
// live.json. The logs of the nodes are where the store has them.
func (r *Result) Write(dir string) error {
	err := r.Save(dir, scenario.Page{
		Title: "live run of " + r.Store, Replay: r.commands(dir),
		Facts: []report.Fact{
			{Name: "took", Value: r.Took.Round(time.Millisecond).String()},
			{Name: "times of the plan", Value: fmt.Sprintf("× %.3g", r.Scale)},
		},
	})
	if err != nil {
		return fmt.Errorf("attack: %w", err)
	}
	return sim.WriteFiles(dir, sim.File{Name: sim.LiveFile, Write: sim.JSON(Summary{
		Format: sim.LiveFormat, Version: 1, Store: r.Store, Seed: r.Plan.Seed, Outcome: string(r.Verdict.Outcome),
		Scale: r.Scale, Took: r.Took, Differences: r.Differences,
	})})
}

// commands are the next steps after a live run.
func (r *Result) commands(dir string) []report.Replay {
	again := report.Replay{Command: "holdfast live run --plan " + filepath.Join(dir, "plan.json"), Shows: "Plays the plan again. Real processes do not take the same course twice."}
	if r.Store != nameOfHoldfast {
		again = report.Replay{
			Command: "holdfast check history " + filepath.Join(dir, "history.jsonl"),
			Shows:   "Checks again what the clients saw.",
		}
		return []report.Replay{again}
	}
	simulated := filepath.Join(dir, "simulated")
	return []report.Replay{
		again,
		{Command: fmt.Sprintf("holdfast sim replay %s --seeds 100 --keep %s", dir, simulated), Shows: "Simulates the plan with one seed after the other until one fails, and keeps that run."},
		{Command: "holdfast sim shrink " + simulated, Shows: "If one did, finds a smaller plan that fails in the same way."},
		{Command: "holdfast check history " + filepath.Join(dir, "history.jsonl"), Shows: "Checks again what the clients saw."},
	}
}

// nameOfHoldfast is the only store that can be simulated.
const nameOfHoldfast = "holdfast"
