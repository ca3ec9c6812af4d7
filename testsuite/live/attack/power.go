package attack

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	faults "github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
)

// powered returns the store's means to cut the power, or the reason why it has none.
func powered(store target.Store) (target.Powered, error) {
	p, ok := store.(target.Powered)
	if !ok {
		return nil, errors.New("the syncs of this store are not tracked")
	}
	return p, p.CanLosePower()
}

// losePower cuts the power of members. If that is not possible it kills them, as the run reports.
func (n *nemesis) losePower(ctx context.Context, a *faults.Active, ids []uint64) {
	if _, err := powered(n.run.Store); err != nil {
		n.Kill(ctx, a, ids...)
		return
	}
	members := n.run.Store.Members()
	ids = slices.DeleteFunc(slices.Clone(ids), func(id uint64) bool { return !slices.Contains(members, id) })
	for _, loss := range n.LosePower(ctx, a, ids...) {
		if loss.LostBytes > 0 {
			n.logf("node %d lost %d unsynced bytes of %s", loss.Node, loss.LostBytes, strings.Join(loss.LostFiles, ", "))
		}
	}
}

func (n *nemesis) powerLoss(ctx context.Context, f *scenario.Fault) {
	n.end(ctx, f, n.begin(f, func(a *faults.Active) { n.losePower(ctx, a, []uint64{uint64(f.Target)}) }))
}

// blackout cuts the power of all members. If the plan asks for that, it spreads their restarts over
// its duration. The first majority then has to manage without the data of the other nodes.
func (n *nemesis) blackout(ctx context.Context, f *scenario.Fault) {
	a := n.begin(f, func(a *faults.Active) { n.losePower(ctx, a, n.run.Store.Members()) })
	if f.Param != 0 {
		for _, i := range netsim.NewStream(uint64(f.Param), "live/blackout").Perm(len(a.Killed)) {
			n.revive(ctx, a.Killed[i])
			f.Sleep(f.For / time.Duration(len(a.Killed)))
		}
	}
	n.end(ctx, f, a)
}

// drawPowerLosses adds blackouts and power losses of single nodes to two of three plans. The other
// nodes can repair what one node has lost, so each such plan gets at least one blackout. It comes
// first, and often before all other faults, when writes are certain to be in flight.
func drawPowerLosses(p *plan.Plan) {
	s := netsim.NewStream(p.Seed, "live/power")
	if s.IntN(3) == 0 {
		return
	}
	milliseconds := func(from, to time.Duration) time.Duration {
		return (from + time.Duration(s.Int64N(int64(to-from)))).Round(time.Millisecond)
	}
	latest := pick(s, time.Second, p.HealAt-2*time.Second)
	for i := range 1 + s.IntN(3) {
		f := plan.Fault{At: milliseconds(300*time.Millisecond, latest), For: milliseconds(200*time.Millisecond, 1500*time.Millisecond)}
		if i == 0 || s.IntN(2) == 0 {
			f.Kind, f.Param = plan.Blackout, pick(s, 0, 1+s.Int64N(1000))
		} else {
			f.Kind, f.Leader, f.Targets = plan.PowerLoss, true, []int{1 + s.IntN(p.Nodes)}
		}
		p.Faults = append(p.Faults, f)
		latest = p.HealAt - 2*time.Second
	}
	slices.SortStableFunc(p.Faults, func(a, b plan.Fault) int { return cmp.Compare(a.At, b.At) })
}
