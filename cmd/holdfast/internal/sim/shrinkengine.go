package sim

import (
	"context"
	"os"
	"path/filepath"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/subprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/search/shrink"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// shrinkEngine executes the plans that the shrinker tries, and saves the result.
type shrinkEngine struct {
	probe shrink.Probe
	save  func(r *shrink.Report, dir string) error
	close func()
}

// engineOf returns in-process runs for a plan with a schedule, and otherwise the simulation.
func (o *shrinkOptions) engineOf(ctx context.Context, streams *style.Streams, p *plan.Plan) (*shrinkEngine, error) {
	if p.Schedule == 0 {
		save := func(r *shrink.Report, dir string) error { return r.Write(dir, "") }
		return &shrinkEngine{probe: shrink.Simulation(p), save: save, close: func() {}}, nil
	}
	programDir, err := os.MkdirTemp("", "holdfast-shrink-")
	if err != nil {
		return nil, err
	}
	remove := func() { _ = os.RemoveAll(programDir) }
	streams.Talk("building the servers for schedule %d", p.Schedule)
	runner, err := subprocess.Build(ctx, o.root, programDir)
	if err != nil {
		remove()
		return nil, err
	}
	// An interrupted search still confirms and saves its result.
	ctx = context.WithoutCancel(ctx)
	save := func(r *shrink.Report, dir string) error {
		dir, err := filepath.Abs(dir)
		if err != nil {
			return err
		}
		if _, err := runner.Run(ctx, subprocess.Job{Plan: r.Plan, Schedule: r.Plan.Schedule, Dir: dir}); err != nil {
			return err
		}
		return sim.WriteFiles(dir, sim.File{Name: "shrink.json", Write: sim.JSON(r)})
	}
	return &shrinkEngine{probe: runner.Probe(ctx), save: save, close: remove}, nil
}
