package registers

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/node/front"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// retryTime is how long a request may take that is rejected until another one has finished: the
// longest backoff of a client, and a write.
const retryTime = 400 * time.Millisecond

// timeForLimits returns the time that small limits add to the recovery. They can make a cluster
// serve the final operations one at a time, for example because the window of each session has
// shrunk to 1. The time is for all workloads, since every plan has registers.
func timeForLimits(p *plan.Plan) time.Duration {
	if len(p.Limits) == 0 {
		return 0
	}
	const otherFinals = 50
	extra := time.Duration(len(p.Keys())+otherFinals) * retryTime
	if _, few := p.Limits[limit.ClusterSnapshots]; few {
		extra += front.SnapshotIdleTimeout // until the abandoned snapshots are gone
	}
	return extra
}
