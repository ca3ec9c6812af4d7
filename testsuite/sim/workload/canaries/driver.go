package canaries

import (
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/registers"
)

type driver struct {
	canaries  []Canary
	registers *registers.Driver
}

// Oracles returns no names, because package sim checks the history.
func (definition) Oracles() []string { return nil }

func (w definition) NewDriver(r *workload.Run) workload.Driver {
	return &driver{canaries: w.Of(r.Plan), registers: workload.DriverOf[*registers.Driver](r)}
}

// Start implements workload.Driver.
func (d *driver) Start() {
	for i := range d.canaries {
		d.registers.Schedule(d.canaries[i].Put())
	}
}

// Final implements workload.Finisher. It reads each canary, whatever the outcome of its put.
func (d *driver) Final() {
	for _, c := range d.canaries {
		d.registers.AddFinal(c.Client, history.Get, c.Key)
	}
}
