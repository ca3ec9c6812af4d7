package operations

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
)

// OracleContents requires that the replicas of a group have the same records at the same log index.
const OracleContents = "contents"

// verification does what `check cluster --scrub --compare` does, while the faults are injected. A
// node that takes intact files for damaged stops, which the checks of every run report.
type verification struct {
	run *inprocess.Run
	// digests has the first digest that was seen for each group and index.
	digests map[[2]uint64]*kvpb.ReplicaDigest
}

// NewVerification requests passes and digests during the faults, and compares them.
func NewVerification(r *inprocess.Run) *inprocess.Activity {
	const rounds = 6
	random := r.Stream("verification")
	if random.IntN(2) == 0 {
		return nil
	}
	v := &verification{run: r, digests: map[[2]uint64]*kvpb.ReplicaDigest{}}
	return &inprocess.Activity{Attack: func(ctx context.Context) {
		o := inprocess.NewOperator(r)
		defer o.Close()
		for sleep.For(ctx, plan.Between(random, 0, 2*r.Plan.HealAt/rounds)) {
			v.compare()
			v.request(ctx, o, plan.Pick(random, r.Cluster.Groups()...))
		}
		v.compare()
	}}
}

// request asks the leader of a group for digests, and for a pass over its own files. Either may
// fail.
func (v *verification) request(ctx context.Context, o *inprocess.Operator, group uint64) {
	leader, _ := scenario.LeaderOf(v.run.Cluster.Statuses(), group)
	if leader == nil {
		return
	}
	conn, err := o.Connect(v.run.Cluster.Node(int(leader.Node)))
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	c := kvpb.NewClusterClient(conn)
	_, _ = c.Digest(ctx, &kvpb.DigestRequest{Partition: group})
	if _, err := c.Scrub(ctx, &kvpb.ScrubRequest{}); err == nil {
		v.run.Count("scrubs completed", 1)
	}
}

func (v *verification) compare() {
	for _, st := range v.run.Cluster.Statuses() {
		for _, g := range st.GetGroups() {
			if !g.Digest.GetDone() {
				continue
			}
			at := [2]uint64{g.Group, g.Digest.Index}
			first := v.digests[at]
			if first == nil {
				v.digests[at] = g.Digest
				continue
			}
			if first.Sum != g.Digest.Sum {
				v.run.Report(verdict.Violationf(OracleContents, "digest", "node %d has the digest %v of group %d, and another node %v", st.Node, g.Digest, g.Group, first))
			}
			v.run.Count("digests compared", 1)
		}
	}
}
