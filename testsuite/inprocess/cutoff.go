package inprocess

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// OracleCutOff requires that a node which cannot reach the others ends its watches.
const OracleCutOff = "cut-off"

// It must do so within cutOffTime and cutOffTimeouts election timeouts.
const cutOffTime, cutOffTimeouts = 3 * time.Second, 10

func cutOffBound(r *Run) time.Duration {
	return cutOffTime + cutOffTimeouts*r.Plan.Settings.ElectionTimeout
}

// newCutOff cuts a node of the healed cluster off from all other nodes, but not from its clients.
func newCutOff(r *Run) *Activity {
	s := r.Stream("cut-off")
	// Without check-quorum, which operators cannot disable, a leader never notices.
	if s.IntN(3) == 0 || r.Plan.Settings.NoCheckQuorum || r.Plan.Has(plan.HangDisk) {
		return nil
	}
	return &Activity{Finale: func(ctx context.Context) error {
		nodes := dependentNodes(r.Cluster)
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
		err = persist(ctx, func(context.Context) (err error) {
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
		block(r, s.IntN(3) == 0, func(from, to *Node) bool { return from == n || to == n })
		defer unblock(r)
		requireEnd(r, n, next, cancel)
		if outage == nil || ctx.Err() != nil {
			return nil
		}
		outage.during(ctx)
		unblock(r)
		return outage.after(ctx)
	}}
}

// dependentNodes returns the running members that are not the only voter of any group. A removed
// node may still count itself as a voter, but it has no leader.
func dependentNodes(c *Cluster) (nodes []*Node) {
	for _, st := range c.Statuses() {
		alone := func(g *kvpb.GroupStatus) bool { return slices.Equal(g.Voters, []uint64{st.Node}) }
		member := func(g *kvpb.GroupStatus) bool { return g.LeaderNode != 0 && slices.Contains(g.Voters, st.Node) }
		if slices.ContainsFunc(st.Groups, member) && !slices.ContainsFunc(st.Groups, alone) {
			nodes = append(nodes, c.Node(int(st.Node)))
		}
	}
	return nodes
}

// requireEnd reads a watch until it ends, or until it is time to cancel it.
func requireEnd(r *Run, n *Node, next func() (bool, error), cancel func()) {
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
