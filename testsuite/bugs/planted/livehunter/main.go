package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"

	"github.com/holdfastdb/holdfast/testsuite/bugs/planted"
	"github.com/holdfastdb/holdfast/testsuite/live"
	"github.com/holdfastdb/holdfast/testsuite/live/attack"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/bench"
)

func main() {
	var task planted.Task
	if err := json.NewDecoder(os.Stdin).Decode(&task); err != nil {
		log.Fatalf("reading the task: %v", err)
	}
	var r planted.Report
	for i := range task.Seeds {
		p := planOf(&task, task.From+i)
		res, err := executeLive(context.Background(), task.Server, p)
		if err != nil {
			log.Fatalf("seed %d: %v", p.Seed, err)
		}
		if r.Add(&task, p, &res.Verdict, res.Took) {
			break
		}
	}
	r.CPU = bench.CPU()
	if err := json.NewEncoder(os.Stdout).Encode(r); err != nil {
		log.Fatal(err)
	}
}

// planOf returns the plan of a run. A task's own plan keeps its seed, since its runs differ anyway.
func planOf(task *planted.Task, seed uint64) *plan.Plan {
	if task.Plan != nil {
		return task.Plan.Clone()
	}
	return attack.Draw(seed, task.Sharded)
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
