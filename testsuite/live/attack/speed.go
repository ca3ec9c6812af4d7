package attack

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/attack/disk"
	faults "github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
)

// delaySyncs makes the syncs of a node slow, or lets them hang.
func (n *nemesis) delaySyncs(_ context.Context, f *scenario.Fault) {
	delay := disk.Forever
	lasts := f.Lasts
	switch f.Kind {
	case plan.SlowDisk:
		delay = n.run.scaled(time.Duration(f.Param) * time.Millisecond)
	case plan.HangDisk:
		lasts = f.Attack
	}
	f.AddEffects(int64(faults.DelaySyncs(lasts, n.disks(), delay, uint64(f.Target))))
}

// throttle limits the bandwidth of the links from a node to the others.
func (n *nemesis) throttle(ctx context.Context, f *scenario.Fault) {
	var links []relay.Link
	for _, peer := range n.nodes {
		if peer != uint64(f.Target) {
			links = append(links, relay.Link{From: uint64(f.Target), To: peer})
		}
	}
	rule := relay.Rule{BytesPerSecond: max(1, int(float64(f.Param)/n.run.Scale)), Shared: true}
	n.end(ctx, f, n.begin(f, func(a *faults.Active) { n.Disturb(a, links, rule) }))
}

var speedFaults = []plan.FaultKind{plan.SlowDisk, plan.StallDisk, plan.Throttle}

// drawSpeedFaults adds slow disks, stalled disks and throttled links to half of the plans.
func drawSpeedFaults(p *plan.Plan) {
	s := netsim.NewStream(p.Seed, "live/speed")
	for range pick(s, 0, 0, 0, 1, 2, 4) {
		f := plan.Fault{
			At: plan.Between(s, 500*time.Millisecond, p.HealAt-4*time.Second), For: plan.Between(s, time.Second, 4*time.Second),
			Kind: pick(s, speedFaults...), Leader: s.IntN(2) == 0, Targets: []int{1 + s.IntN(p.Nodes)},
		}
		switch f.Kind {
		case plan.SlowDisk:
			f.Param = pick[int64](s, 50, 200, 500)
		case plan.Throttle:
			f.Param = pick[int64](s, 3000, 10_000, 100_000)
		}
		p.Faults = append(p.Faults, f)
	}
	p.SortFaults()
}
