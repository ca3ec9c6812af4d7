package connections

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// OracleCutOff requires that a node which cannot reach the others ends its watches.
const OracleCutOff = "cut-off"

// It must do so within cutOffTime and cutOffTimeouts election timeouts.
const cutOffTime, cutOffTimeouts = 3 * time.Second, 10

func cutOffBound(r *inprocess.Run) time.Duration {
	return cutOffTime + cutOffTimeouts*r.Plan.Settings.ElectionTimeout
}

// NewCutOff cuts a node of the healed cluster off from all other nodes, but not from its clients.
func NewCutOff(r *inprocess.Run) *inprocess.Activity {
	s := r.Stream("cut-off")
	// Without check-quorum, which operators cannot disable, a leader never notices.
	if s.IntN(3) == 0 || r.Plan.Settings.NoCheckQuorum || r.Plan.Has(plan.HangDisk) {
		return nil
	}
	// Below the highest feature level an import ends watches in another way, and few other
	// activities serve a keyspace there.
	if !r.Plan.ReachesMaxLevel() && len(r.Cluster.KeyspaceNames) == 0 {
		r.Cluster.ServeKeyspace("cut-off")
	}
	return &inprocess.Activity{Finale: func(ctx context.Context) error {
		nodes := r.Cluster.DependentNodes()
		if len(nodes) == 0 {
			return nil
		}
		n := plan.Pick(s, nodes...)
		conn, err := r.Operator.DialGRPC(n)
		if err != nil {
			return err
		}
		defer conn.Close()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		prefix := []byte("cut-off/")
		watch := func() (next func() (synced bool, err error), err error) {
			stream, err := storepb.NewStoreClient(conn).Watch(ctx, &storepb.WatchRequest{Prefix: prefix})
			return func() (bool, error) { resp, err := stream.Recv(); return resp.GetSynced(), err }, err
		}
		if s.IntN(3) == 0 {
			watch = func() (func() (bool, error), error) {
				stream, err := kvpb.NewKVClient(conn).Watch(ctx, &kvpb.WatchRequest{Prefix: prefix})
				return func() (bool, error) { resp, err := stream.Recv(); return resp.GetSynced(), err }, err
			}
		}
		var next func() (bool, error)
		err = inprocess.Persist(ctx, func(context.Context) (err error) {
			next, err = watch()
			for synced := false; err == nil && !synced; {
				synced, err = next()
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("watching on %v: %w", n, err)
		}
		outage := prepareEtcdOutage(ctx, r, n)
		// Some groups become quiescent meanwhile.
		sleep.For(ctx, plan.Between(s, 0, 15*r.Plan.Settings.ElectionTimeout))
		r.Logf("CUTTING OFF %v", n)
		r.Block(s.IntN(3) == 0, func(from, to *inprocess.Node) bool { return from == n || to == n })
		defer r.Unblock()
		requireEnd(r, n, next, cancel)
		if outage == nil || ctx.Err() != nil {
			return nil
		}
		outage.during(ctx)
		r.Unblock()
		return outage.after(ctx)
	}}
}

// requireEnd reads a watch until it ends, or until it is time to cancel it.
func requireEnd(r *inprocess.Run, n *inprocess.Node, next func() (bool, error), cancel func()) {
	bound, began := cutOffBound(r), time.Now()
	defer time.AfterFunc(bound, cancel).Stop()
	var err error
	for err == nil {
		_, err = next()
	}
	switch took := time.Since(began); {
	case status.Code(err) == codes.Unavailable:
		r.Count("watches ended by a node that was cut off", 1)
	case took >= bound:
		r.Report(verdict.Violationf(OracleCutOff, "silent", "%v has been cut off for %v, and has not ended its watch", n, bound))
	case status.Code(err) != codes.Canceled && status.Code(err) != codes.DeadlineExceeded:
		r.Report(verdict.Violationf(OracleCutOff, "code", "%v was cut off, and ended its watch after %v with: %v", n, took, err))
	}
}
