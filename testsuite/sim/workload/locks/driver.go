package locks

import (
	"fmt"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

type driver struct {
	run     *workload.Run
	checker *checker
	clients []*lockClient
}

func (w definition) NewDriver(r *workload.Run) workload.Driver {
	d := &driver{run: r, checker: newChecker(r.Plan)}
	if restored, ok := r.Imported.(interface{ VersionBase() uint64 }); ok {
		d.checker.versionBase = restored.VersionBase()
	}
	for i, spec := range w.Of(r.Plan) {
		l := &lockClient{
			Client: spec, driver: d, run: r, index: i, random: netsim.NewStream(r.Plan.Seed, "locks", uint64(i)), lastFailure: "it had not started",
		}
		l.proc = r.AddClient(func(h env.Host) (env.Program, error) { return l, l.boot(h) })
		l.proc.Clock().SetDrift(l.Drift)
		d.clients = append(d.clients, l)
	}
	if w.In(r.Plan) {
		r.Oracle.OnCommit(func(group uint64, before, after []machine.Pair) {
			if wrong := d.checker.unguarded(before, after); wrong != "" {
				r.Oracle.Check(verdict.Violationf(Oracle, "unguarded-write", "partition %d: %s", group, wrong).On(group, 0))
			}
		})
	}
	return d
}

// Start starts each client at its time, or later if a restore has paused the clients.
func (d *driver) Start() {
	for _, l := range d.clients {
		d.run.World.After(l.At, func() { d.run.WhenUnpaused(func() { workload.MustStart(l.proc) }) })
	}
}

// Healed implements workload.Healer.
func (d *driver) Healed() {
	for _, l := range d.clients {
		l.finish()
	}
}

// Unfinished implements workload.LivenessChecker.
func (d *driver) Unfinished() string {
	for _, l := range d.clients {
		if !l.done {
			return fmt.Sprintf("client %d did not get the lock %q; before that %s", l.number(), l.Name, l.lastFailure)
		}
	}
	return ""
}
