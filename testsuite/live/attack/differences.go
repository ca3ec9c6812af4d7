package attack

import (
	"fmt"

	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/all"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/registers"
)

// describeStore lists what real processes do not do as the plan says, apart from the kinds of
// faults that have no injector.
func describeStore(rec *scenario.Record, p *plan.Plan, store target.Store) {
	noLinks := checkLinks(store)
	if noLinks != nil {
		rec.Skipped("faults and delays of the network", noLinks.Error())
	}
	for _, f := range p.Faults {
		switch {
		case f.At >= p.HealAt:
		case f.Kind == plan.Split && noLinks == nil:
			rec.Differently(f.Kind.Name, "as a cut between nodes: clients reach both sides")
		case f.Kind == plan.AddNode && f.Param == 1:
			rec.Differently(f.Kind.Name, "as a voter instead of a learner")
		case f.Kind == plan.HangDisk:
			if _, err := powered(store); err == nil {
				rec.Differently(f.Kind.Name, "all syncs of the node hang, but only until the faults end")
			}
		case f.Kind == plan.PowerLoss || f.Kind == plan.Blackout:
			if _, err := powered(store); err != nil {
				rec.Differently(f.Kind.Name, fmt.Sprintf("as kill -9, which loses no unsynced data: %v", err))
			}
		}
	}
	if p.Network.Loss > 0 || p.Network.Duplicate > 0 {
		rec.Skipped("loss and duplication of single messages", "TCP hides the one and cannot do the other")
	}
	if p.Disk != (plan.Disk{}) {
		rec.Skipped("latency of disks", "they are real")
	}
	if p.Sharded() && (len(p.Sharding.Weights) > 0 || len(p.Sharding.Zones) > 0) {
		rec.Skipped("weights and zones from the beginning", "all nodes begin alike")
	}
	if p.Upgrade != nil {
		rec.Skipped("upgrade", "all nodes run the current program")
	}
	if p.Quirks != (plan.Quirks{}) || len(p.Limits) > 0 {
		rec.Skipped("quirks and small limits", "real servers have no settings for them")
	}
}

// describeClients lists the workloads and operations of a plan that a target.Client cannot run as
// planned.
func describeClients(rec *scenario.Record, p *plan.Plan, client target.Client) {
	for _, w := range all.Workloads {
		if w.In(p) && w.Name() != registers.Workload.Name() {
			rec.Skipped(w.Name(), "the clients of this store only have registers")
		}
	}
	if _, can := client.(target.Several); can {
		return
	}
	many, scans := 0, 0
	for i := range p.Operations {
		switch op := &p.Operations[i]; {
		case op.Scan > 0:
			scans++
		case len(op.Also) > 0:
			many++
		}
	}
	if many > 0 {
		rec.Differently("several keys at once", fmt.Sprintf("%d operations; each key with a request of its own, at the same time", many))
	}
	if scans > 0 {
		rec.Differently("scans", fmt.Sprintf("%d; as a get of each key of the plan, at the same time", scans))
	}
}
