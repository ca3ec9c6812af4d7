package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// Custom is a workload that a Go test implements itself. Its operations may have any Kind that the
// test's driver knows. Those that may change data must set Op.Writes.
type Custom struct {
	// Probe succeeds once a node serves. It is not recorded, so it must not change anything.
	Probe driver.Op
	// Next returns the next operation of a client. All clients call it concurrently.
	Next func(client int, random *rand.Rand) driver.Op
	// Final are the reads that each client makes after the faults. Each is repeated until it
	// succeeds, and there must be at least one.
	Final []driver.Op
	// Check returns the violations in a history, which is in the order of the calls.
	Check func(history []Entry) []Finding
}

// customWorkload runs a Custom.
type customWorkload struct {
	name string
	own  *Custom
}

func newCustom(o Options) (Workload, error) {
	if c := o.Custom; c.Probe.Kind == "" || c.Next == nil || len(c.Final) == 0 || c.Check == nil {
		return nil, driver.Within(errors.New("a custom workload needs Probe, Next, Final and Check"), "workload")
	}
	return &customWorkload{cmp.Or(o.Name, "custom"), o.Custom}, nil
}

func (w *customWorkload) Name() string         { return w.name }
func (w *customWorkload) Kinds() []driver.Kind { return []driver.Kind{w.own.Probe.Kind} }
func (w *customWorkload) Probe() driver.Op     { return w.own.Probe }

func (w *customWorkload) Step(ctx context.Context, s Session) {
	s.Do(ctx, w.own.Next(s.Client(), s.Rand()))
}

func (w *customWorkload) Final(ctx context.Context, s Session) error {
	for _, op := range w.own.Final {
		if _, err := Retry(ctx, s, op); err != nil {
			return err
		}
	}
	return nil
}

func (w *customWorkload) Check(_ context.Context, run *Run) *Checked {
	r := NewReview(run)
	r.requireWritesAndFinalReads()
	for _, f := range w.own.Check(run.Entries) {
		f.Oracle, f.Aspect = cmp.Or(f.Oracle, w.name), cmp.Or(f.Aspect, "violated")
		r.Add(f)
	}
	return r.Checked(fmt.Sprintf("Checked %s with the test's own check.", plural.Of(len(run.Entries), "operation")))
}
