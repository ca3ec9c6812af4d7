package planted

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// plansDir is the directory of the kept plans in the source tree.
const plansDir = "testsuite/bugs/planted/plans"

// replaySeeds is the number of seeds that a kept plan is tried with. A change of the code changes
// the course of most runs, but the plan usually still exposes its bug with another seed, and a
// shrunk plan runs much faster than a drawn one.
const replaySeeds = 2000

// recordRuns bounds the shrinking of a plan that is to be kept. There is no time limit, so that the
// result does not depend on the machine.
const recordRuns = 400

// needsPlan reports whether the mutant is replayed from a kept plan where a hunt takes too long.
// Dialogs use only the seed of a plan.
func (m *Mutant) needsPlan() bool { return !m.Quick && !m.IsDirected() && m.Testbed != Dialogs }

func (m *Mutant) planFile() string { return m.ID + ".json" }

// readKept returns the mutant's plan in a directory of the source tree, or nil if there is none.
// A plan that was recorded for the mutant itself replaces a shared one.
func (b *Builder) readKept(dir string, m *Mutant) (*plan.Plan, error) {
	p, _, err := sim.ReadPlan(filepath.Join(b.root, dir, m.planFile()))
	if errors.Is(err, fs.ErrNotExist) && dir == plansDir && m.SharedPlan != "" {
		p, _, err = sim.ReadPlan(filepath.Join(b.root, dir, m.SharedPlan+".json"))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return p, err
}

// replayKept runs the kept plan of a mutant. It returns nil if there is no plan, or if the plan no
// longer exposes the mutant.
func (b *Builder) replayKept(ctx context.Context, m *Mutant) (*Report, error) {
	p, err := b.readKept(plansDir, m)
	if p == nil {
		return nil, err
	}
	t := m.replay(p, replaySeeds)
	if m.Testbed != Simulation {
		t.Seeds = shellReplays
	}
	if m.Load { // shrinking does not make a trial shorter
		t.Seeds = m.Seeds
	}
	r, err := b.hunt(ctx, m, t)
	if err != nil || !r.finds(m) {
		return nil, err
	}
	if m.Testbed == Simulation { // the other runs are slow, and their plans were checked when they were kept
		_, err = b.control(ctx, m, r.Found.Plan)
	}
	return r, err
}

// record keeps a plan that exposes a mutant. A plan of the simulation is shrunk first.
func (b *Builder) record(ctx context.Context, m *Mutant, p *plan.Plan) (err error) {
	if m.Simulated() {
		p, err = b.shrunk(ctx, m, p, m.oracleSet())
	} else {
		_, err = b.control(ctx, m, p)
	}
	if err != nil {
		return err
	}
	return b.keep(m, p)
}

// shrunk shrinks a plan in which some oracles expose a mutant.
func (b *Builder) shrunk(ctx context.Context, m *Mutant, p *plan.Plan, oracles OracleSet) (*plan.Plan, error) {
	t := replay(p, 1, oracles)
	t.Shrink = &ShrinkTask{Runs: recordRuns, Workers: 1}
	r, err := b.hunt(ctx, m, t)
	if err != nil {
		return nil, err
	}
	if r.ShrunkPlan == nil {
		return nil, errors.New("the plan that exposed the bug passed when it was run again")
	}
	_, err = b.control(ctx, m, r.ShrunkPlan)
	return r.ShrunkPlan, err
}

// keep writes the kept plan of a mutant.
func (b *Builder) keep(m *Mutant, p *plan.Plan) error {
	return savePlan(filepath.Join(b.root, plansDir), m.planFile(), p)
}

func savePlan(dir, name string, p *plan.Plan) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return sim.Replace(filepath.Join(dir, name), p.Encode)
}
