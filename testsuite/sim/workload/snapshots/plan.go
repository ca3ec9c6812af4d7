package snapshots

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Snapshot is an attempt to take a cluster snapshot and to read it.
type Snapshot struct {
	At time.Duration `json:"at"`
	// Page is the number of keys in a page. If it is 0, the snapshot is not read.
	Page     int  `json:"page,omitempty"`
	Backward bool `json:"backward,omitempty"`
	// Changes reads only the values that are newer than the previous snapshot.
	Changes bool `json:"changes,omitempty"`
	// Pause is the delay before each page.
	Pause time.Duration `json:"pause,omitempty"`
	// Backup writes the contents to a disk, like `holdfast backup create DIR` (see package
	// backups).
	Backup bool `json:"backup,omitempty"`
}

// Workload is the workload of cluster snapshots.
var Workload = definition{plan.Section[Snapshot]{
	Field: "client_snapshots", Noun: "cluster snapshot", Scheduled: true, Max: 1000,
	At: func(s *Snapshot) *time.Duration { return &s.At },
}}

type definition struct{ plan.Section[Snapshot] }

func (definition) Name() string { return "snapshots" }

func (definition) Stage() plan.Stage { return plan.AfterFaults }

func (w definition) Draw(p *plan.Plan) {
	s := netsim.NewStream(p.Seed, "plan/client-snapshots")
	if s.IntN(3) == 0 && p.HealAt > 0 {
		w.Schedule(p, s)
	}
}

// Schedule adds snapshots to a plan, most of them just before an operation.
func (w definition) Schedule(p *plan.Plan, s *rand.Rand) {
	pause := plan.Pick(s, 0, 2*time.Millisecond, 50*time.Millisecond)
	var all []Snapshot
	for range plan.Pick(s, 10, 60, 60) {
		at := time.Duration(s.Int64N(int64(p.HealAt)))
		if len(p.Operations) > 0 && s.IntN(4) != 0 {
			at = max(0, p.Operations[s.IntN(len(p.Operations))].At-plan.Between(s, 0, 20*time.Millisecond))
		}
		all = append(all, Snapshot{
			At: at.Round(time.Microsecond), Page: plan.Pick(s, 0, 1, 2, 100), Backward: s.IntN(3) == 0, Changes: s.IntN(3) == 0,
			Pause: plan.Between(s, 0, pause),
		})
	}
	w.Add(p, all...)
	// Concurrent attempts mostly fail, because only one at a time can pause a partition's writes.
	gap, next := plan.Pick[time.Duration](s, 0, 100, 200, 200, 300)*time.Millisecond, time.Duration(0)
	w.Set(p, slices.DeleteFunc(w.Of(p), func(c Snapshot) bool {
		if c.At < next {
			return true
		}
		next = c.At + gap
		return false
	}))
}

func (w definition) Validate(p *plan.Plan) error {
	for i, s := range w.Of(p) {
		if s.Page < 0 || s.Page > plan.MaxScanPage || s.Pause < 0 {
			return w.Errorf(i, "page must be between 0 and %d, and pause must not be negative", plan.MaxScanPage)
		}
	}
	return nil
}
