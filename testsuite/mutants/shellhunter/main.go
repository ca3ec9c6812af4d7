package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/bench"
	"github.com/holdfastdb/holdfast/testsuite/hunt"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/live"
	"github.com/holdfastdb/holdfast/testsuite/live/attack"
	"github.com/holdfastdb/holdfast/testsuite/mutants"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// main runs the search as a test, because testing/synctest needs a *testing.T.
func main() {
	hunt.EaseGC()
	all := func(string, string) (bool, error) { return true, nil }
	testing.Main(all, []testing.InternalTest{{Name: "search", F: search}}, nil, nil)
}

func search(t *testing.T) {
	var task mutants.Task
	if err := json.NewDecoder(os.Stdin).Decode(&task); err != nil {
		t.Fatalf("reading the task: %v", err)
	}
	r := mutants.Report{Report: hunt.Report{Outcomes: map[verdict.Outcome]uint64{}}}
	for seed := task.From; seed-task.From < task.Seeds; seed++ {
		p := planOf(&task, seed)
		r.Runs++
		// This report counts if a server's panic ends the process.
		ifCrashed := r
		ifCrashed.Found = &hunt.Found{
			Seed: seed, Plan: p, Outcome: verdict.Violated, Oracle: inprocess.OracleCrash, Fingerprint: inprocess.OracleCrash + "/process",
		}
		printReport(t, ifCrashed)

		v, elapsed := execute(t, &task, p)
		r.Outcomes[v.Outcome]++
		r.Virtual += elapsed
		if note(&r, &task, p, &v) {
			break
		}
	}
	printReport(t, r)
}

// note records the violations of a run, and reports whether one of them ends the search.
func note(r *mutants.Report, task *mutants.Task, p *plan.Plan, v *verdict.Verdict) bool {
	for _, bad := range v.Violations {
		wanted := task.Wants(bad.Fingerprint)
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

func printReport(t *testing.T, r mutants.Report) {
	r.CPU = bench.CPU()
	if err := json.NewEncoder(os.Stdout).Encode(r); err != nil {
		t.Fatal(err)
	}
}

// planOf returns the plan of a run. A task's own plan keeps its seed, which also selects the
// settings of the servers; its runs differ anyway.
func planOf(task *mutants.Task, seed uint64) *plan.Plan {
	switch {
	case task.Plan != nil:
		return task.Plan.Clone()
	case task.Testbed == mutants.Live:
		return attack.Draw(seed, task.Sharded)
	default:
		return inprocess.Draw(seed)
	}
}

func execute(t *testing.T, task *mutants.Task, p *plan.Plan) (verdict.Verdict, time.Duration) {
	if task.Testbed != mutants.Live {
		res := inprocess.Execute(t, p, inprocess.Options{})
		return res.Verdict, res.Took
	}
	res, err := executeLive(t.Context(), task.Server, p)
	if err != nil {
		t.Fatalf("seed %d: %v", p.Seed, err)
	}
	return res.Verdict, res.Took
}

func executeLive(ctx context.Context, server string, p *plan.Plan) (*attack.Result, error) {
	dir, err := os.MkdirTemp("", "holdfast-live-mutant-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	scale := attack.Scale(p)
	store, err := live.NewHoldfast(server, dir, p, scale)
	if err != nil {
		return nil, err
	}
	res, err := (&attack.Run{Store: store, Plan: p, Scale: scale}).Play(ctx)
	return res, errors.Join(err, store.Close())
}
