package load

import (
	"time"

	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// recordsPerCall is how many records of the engine a call may read and write, if it has
// a batch of its own.
var recordsPerCall = map[string]time.Duration{
	puts: 4, putsAndGets: 4, largePuts: 4, bulkyGets: 1, gets: keysPerGet, keyspacePuts: 7, transactions: 12,
	lists: storedKeys, keyspaceRanges: storedKeys,
}

// largeShare is the inverse of the share of a node that large writes get beside small ones. They
// run for a quarter of the time, and do not overlap their steps.
const largeShare = 8

// plannedPerCall returns the time for which a call occupies a cluster with a single leader, by the
// costs of the plan alone. The measured capacity must reach that, or a store that has become
// slower would get an easier trial.
func (t *Trial) plannedPerCall(p *plan.Plan) time.Duration {
	costs := &p.Costs
	perCall := recordsPerCall[t.Calls] * costs.Record
	for _, rate := range []int64{costs.LinkBytesPerSecond, costs.ClientBytesPerSecond, costs.DiskBytesPerSecond} {
		if rate > 0 {
			perCall = max(perCall, time.Duration(t.ValueBytes)*time.Second/time.Duration(rate))
		}
	}
	switch {
	case t.Calls == largePuts:
		perCall *= largeShare
	case t.Calls == transactions && p.Sharded():
		perCall *= 2 // The value goes to its participant, and from there to the followers.
	}
	return perCall
}
