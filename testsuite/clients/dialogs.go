package clients

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/keydialog"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// dialogDriver holds short dialogs through Redis, Store and KV while the faults are active. Each
// has keys of its own, so its model predicts every response up to the first unknown outcome.
type dialogDriver struct{ *Run }

var underFaults = &dialog.Condition{Name: "faults are active", Faults: true}

func (d dialogDriver) start() {
	const dialogs = 8
	s := d.stream("dialogs", 0)
	if s.IntN(2) == 0 {
		return
	}
	offset := plan.Between(s, 0, d.plan.HealAt/dialogs)
	at := func(i int) time.Duration { return offset + d.plan.HealAt*time.Duration(i)/dialogs }
	d.schedule(dialogs, at, func(i int) {
		s := d.stream("dialogs", 1+i)
		d.converse(s, d.makeCalls)
	})
}

// finish sends every Redis command to the cluster that has been through the faults.
func (d dialogDriver) finish(context.Context) error {
	d.converse(d.stream("dialogs/healed", 0), func(ctx context.Context, talk *keydialog.Dialog) { talk.EveryCommand(ctx) })
	return nil
}

func (d dialogDriver) makeCalls(ctx context.Context, talk *keydialog.Dialog) {
	const calls = 24
	switch {
	case !talk.OneIn(3):
		talk.RandomPipeline(ctx)
	case d.plan.Limits[limit.Leases] == 0: // A small limit leaves only room for the leases of the plan.
		talk.ConverseWithLeases(ctx, calls)
	default:
		talk.Converse(ctx, calls)
	}
}

func (d dialogDriver) converse(s *rand.Rand, hold func(context.Context, *keydialog.Dialog)) {
	a := d.anyActor(s)
	ctx, cancel := a.context(s)
	defer cancel()
	through := &keydialog.Client{DialRedis: func(ctx context.Context, node int) (net.Conn, error) {
		return d.cfg.DialRedis(ctx, a.number, node+1)
	}}
	for node := range d.plan.Nodes {
		conn, err := a.grpc.conn(node + 1)
		if err != nil {
			return
		}
		through.Conns = append(through.Conns, conn)
	}
	talk := &keydialog.Dialog{
		Session: &dialog.Session{Recorder: dialogRecorder(d), Rand: s, Condition: underFaults},
		Client:  through, Keys: keydialog.NewKeys(), Prefix: fmt.Sprintf("dialog/%x/", s.Uint32()),
	}
	hold(ctx, talk)
	// A partition with a TTL never becomes quiescent. This call may fail like any other.
	_, _ = callAnyNode(a, s, storepb.StoreClient.DeleteRange, &storepb.DeleteRangeRequest{Prefix: []byte(talk.Prefix)})
}

// dialogRecorder implements dialog.Recorder.
type dialogRecorder struct{ *Run }

func (r dialogRecorder) Report(v *verdict.Violation) { r.report(v) }

func (r dialogRecorder) Count(name string, n int64) { r.count(name+" under faults", int(n)) }

// Note does nothing, because faults may keep any call from succeeding.
func (dialogRecorder) Note(string, bool) {}
