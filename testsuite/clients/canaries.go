package clients

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/canaries"
)

// canaryDriver writes the canaries as operations on registers, and reads them back after healing.
type canaryDriver struct {
	registers *registerDriver
	canaries  []canaries.Canary
}

func newCanaries(r *Run) driver {
	return &canaryDriver{registers: newRegisterDriver(r), canaries: canaries.Workload.Of(r.plan)}
}

func (d *canaryDriver) start() {
	r := d.registers
	r.schedule(len(d.canaries), func(i int) time.Duration { return d.canaries[i].At }, func(i int) {
		r.execute(r.stream("canaries", i), d.canaries[i].Put())
	})
}

func (d *canaryDriver) finish(ctx context.Context) error {
	r := d.registers
	return inParallel(r.actors[:r.plan.Clients], func(a *actor) error {
		for _, c := range d.canaries {
			if c.Client != a.number {
				continue
			}
			if err := r.insist(ctx, a, history.Get, c.Key); err != nil {
				return err
			}
		}
		return nil
	})
}
