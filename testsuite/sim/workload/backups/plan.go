package backups

import (
	"math/rand/v2"
	"slices"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/snapshots"
)

// Workload is the workload of backup and restore. Its part of a plan consists of the snapshots that
// are marked as backups, and of plan.Plan.Restored.
var Workload = definition{}

type definition struct{}

func (definition) Name() string { return "backups" }

func (definition) Stage() plan.Stage { return plan.SwarmOnly }

func (definition) In(p *plan.Plan) bool { return p.Restored != nil || writesBackups(p) }

func writesBackups(p *plan.Plan) bool {
	return slices.ContainsFunc(snapshots.Workload.Of(p), func(s snapshots.Snapshot) bool { return s.Backup })
}

// Validate has nothing to do, because package plan validates the plan of the restored cluster.
func (definition) Validate(*plan.Plan) error { return nil }

func (w definition) Draw(p *plan.Plan) {
	if s := netsim.NewStream(p.Seed, "plan/backups"); snapshots.Workload.In(p) && s.IntN(3) == 0 {
		w.draw(p, s)
	}
}

// Ensure implements plan.Ensurer.
func (w definition) Ensure(p *plan.Plan) {
	if p.Restored != nil {
		return
	}
	s := netsim.NewStream(p.Seed, "plan/always-backups")
	for !snapshots.Workload.In(p) {
		snapshots.Workload.Schedule(p, s)
	}
	w.draw(p, s)
}

// maxBackups limits the backups of a plan, because each backup reads the earlier ones.
const maxBackups = 8

// restoredPrefix keeps what clients write to the restored cluster apart from what the backup
// contains.
const restoredPrefix = "again-"

// draw marks some snapshots as backups, and draws the cluster that one of them is restored into.
func (w definition) draw(p *plan.Plan, s *rand.Rand) {
	all := snapshots.Workload.Of(p)
	for range maxBackups {
		chosen := &all[s.IntN(len(all))]
		chosen.Backup, chosen.Page = true, max(chosen.Page, 1)
	}
	target := plan.Unfinished(netsim.Derive(p.Seed, "plan/restored")>>11, s.IntN(2) == 0, w.Name()).Finish()
	// A new cluster stays at the first feature level until all its initial members are up.
	target.Upgrade, target.StayDead = nil, nil
	target.Limits = target.Limits.Without(limit.ValueBytes) // the values of the backup must fit
	for other := range plan.Workloads[plan.Prefixer] {
		other.Prefix(target, restoredPrefix)
	}
	p.Restored = target
}

func (definition) Cuts() []plan.Edit {
	restores := func(p *plan.Plan) int {
		if p.Restored == nil {
			return 0
		}
		return 1
	}
	return []plan.Edit{{Name: "restore nothing", Items: restores, Apply: func(p *plan.Plan, _, _ int) { p.Restored = nil }}}
}
