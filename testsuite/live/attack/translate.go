package attack

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/workload/all"
	"github.com/holdfastdb/holdfast/testsuite/workload/registers"
)

// played are the fault kinds that can be applied to any process, with a remark if they are weaker
// than in the simulation.
var played = map[plan.FaultKind]string{
	plan.Kill: "", plan.Pause: "", plan.Isolate: "", plan.OneWay: "", plan.Bridge: "", plan.Ring: "", plan.Clog: "",
	plan.Split:     "as a cut between nodes: clients reach both sides",
	plan.PowerLoss: "", plan.Blackout: "",
}

// Translation is the part of a plan that can be applied to real processes.
type Translation struct {
	// Faults are the faults that are injected.
	Faults []plan.Fault `json:"-"`
	// Differently describes faults that are weaker than in the simulation, and Skipped describes
	// what is left out.
	Differently []string `json:"differently"`
	Skipped     []string `json:"skipped"`
}

// Translate adapts a plan to a store.
func Translate(p *plan.Plan, store target.Store) *Translation {
	t := &Translation{Differently: []string{}, Skipped: []string{}}
	changer, _ := store.(target.Changer)
	skipped := map[plan.FaultKind]int{}
	for _, f := range p.Faults {
		remark, ok := played[f.Kind]
		if !ok && (changer == nil || !changer.Changes(f.Kind)) {
			skipped[f.Kind]++
			continue
		}
		if f.At >= p.HealAt {
			continue
		}
		if f.Kind == plan.PowerLoss || f.Kind == plan.Blackout {
			if _, err := powered(store); err != nil {
				remark = fmt.Sprintf("as kill -9, which loses no unsynced data: %v", err)
			}
		}
		if remark != "" {
			note(&t.Differently, fmt.Sprintf("%s: %s", f.Kind, remark))
		}
		t.Faults = append(t.Faults, f)
	}
	for kind, n := range skipped {
		note(&t.Skipped, fmt.Sprintf("%s: %d faults; it cannot be done to processes of this store", kind, n))
	}
	n := &p.Network
	if n.Loss > 0 || n.Duplicate > 0 {
		note(&t.Skipped, "loss and duplication of single messages: TCP hides the one and cannot do the other")
	}
	if p.Disk != (plan.Disk{}) {
		note(&t.Skipped, "latency of disks: they are real")
	}
	if p.Sharded() && (len(p.Sharding.Weights) > 0 || len(p.Sharding.Zones) > 0) {
		note(&t.Skipped, "weights and zones from the beginning: all nodes begin alike")
	}
	t.skipWorkloads(p)
	slices.Sort(t.Skipped)
	return t
}

// skipWorkloads lists the workloads of a plan that target.Client cannot run.
func (t *Translation) skipWorkloads(p *plan.Plan) {
	for _, w := range all.Workloads {
		if w.In(p) && w.Name() != registers.Workload.Name() {
			note(&t.Skipped, w.Name()+": the clients of this store only have registers")
		}
	}
}

func note(list *[]string, text string) {
	if !slices.Contains(*list, text) {
		*list = append(*list, text)
	}
}
