package canaries

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Canary is one write.
type Canary struct {
	At     time.Duration `json:"at"`
	Client int           `json:"client"`
	Key    string        `json:"key"`
}

// Put returns the operation that writes the canary.
func (c *Canary) Put() *plan.Operation {
	return &plan.Operation{At: c.At, Client: c.Client, Kind: history.Put, Key: c.Key, Value: "of-" + c.Key}
}

// Workload is the workload of canaries.
var Workload = definition{plan.Section[Canary]{
	Field: "canaries", Noun: "canary", Scheduled: true,
	At:     func(c *Canary) *time.Duration { return &c.At },
	Client: func(c *Canary) *int { return &c.Client },
}}

type definition struct{ plan.Section[Canary] }

func (definition) Name() string { return "canaries" }

func (definition) Stage() plan.Stage { return plan.Last }

// A plan has one batch before a fault in the first half of its faults, and one in the second half.
const (
	batches   = 2
	batchSize = 32
)

func (w definition) Draw(p *plan.Plan) {
	s := netsim.NewStream(p.Seed, "plan/canaries")
	// The writes do not come faster than a slow cluster can commit them.
	length := settleTime(p) + batchSize*writeTime(p)/2
	for batch := range batches {
		candidates := followers(p)
		if len(candidates) == 0 {
			return
		}
		fault := candidates[(batch*len(candidates)+s.IntN(len(candidates)))/batches]
		// Some batches end early, so that the fault meets a cluster that is idle again.
		lead := plan.Pick[time.Duration](s, 0, 0, 0, 4) * p.Settings.ElectionTimeout
		end := p.LeaveGap(fault, length+lead) - lead
		w.Schedule(p, s, batchSize, end-length*3/4, end)
	}
}

// harmless are the classes of faults that seldom endanger a write, or often have nothing to do.
var harmless = []plan.Class{plan.ClassClient, plan.ClassClock, plan.ClassMembers}

// followers returns the indexes of the faults that may follow a batch. It prefers those that can
// make a node lose a write, and leaves those that hit the start of the cluster where they are.
func followers(p *plan.Plan) []int {
	var best []int
	bestRank := 0
	for i := range p.Faults {
		f := &p.Faults[i]
		if f.At >= p.HealAt {
			continue
		}
		rank := 1
		if f.At >= 2*p.Settings.ElectionTimeout {
			rank++
		}
		if !slices.Contains(harmless, f.Kind.Class) {
			rank += 2
		}
		if rank > bestRank {
			best, bestRank = nil, rank
		}
		if rank == bestRank {
			best = append(best, i)
		}
	}
	return best
}

// settleTime returns how long a cluster usually needs to start or to recover from faults, and its
// clients to find the leaders.
func settleTime(p *plan.Plan) time.Duration {
	settle := 6*p.Settings.ElectionTimeout + p.Settings.AttemptTimeout
	if p.Sharded() {
		settle += 2 * p.Sharding.ReportEvery
	}
	return settle
}

// writeTime returns about how long a write takes without faults.
func writeTime(p *plan.Plan) time.Duration {
	n, d := &p.Network, &p.Disk
	return 2*n.DelayBase + n.DelayJitter + d.FsyncBase + (d.FsyncJitter+d.ApplyJitter)/2
}

// Schedule adds a number of canaries at random times of a period, most of them near its end.
func (w definition) Schedule(p *plan.Plan, s *rand.Rand, count int, from, to time.Duration) {
	batch := make([]Canary, count)
	for i := range batch {
		at := to - plan.Between(s, 0, to-from)
		batch[i] = Canary{At: at, Client: 1 + s.IntN(p.Clients), Key: fmt.Sprint("w", w.Len(p)+i+1)}
	}
	w.Add(p, batch...)
}

func (w definition) Validate(p *plan.Plan) error {
	used := p.Keys()
	for i, c := range w.Of(p) {
		if c.Key == "" || slices.Contains(used, c.Key) {
			return w.Errorf(i, "key %q is empty, or is also written by an operation or another canary", c.Key)
		}
		used = append(used, c.Key)
	}
	return nil
}

// Prefix implements plan.Prefixer.
func (w definition) Prefix(p *plan.Plan, prefix string) {
	all := w.Of(p)
	for i := range all {
		all[i].Key = prefix + all[i].Key
	}
}
