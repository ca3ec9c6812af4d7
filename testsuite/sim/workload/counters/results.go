package counters

import (
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
)

// Result is how an increment ended for a client outside the simulation.
type Result struct {
	Increment
	// Final is set if the call added 0. Only one final call of a counter may have the outcome OK.
	Final bool
	// Call and Return order the calls and returns of all increments.
	Call, Return int64
	Outcome      core.Outcome
	// Value is the sum if the outcome is OK.
	Value int64
}

// Check applies the rules of Oracle to results. It needs no versions: counters only grow, so their
// values give the order of the increments.
func Check(results []Result) (acknowledged int64, violation *verdict.Violation) {
	var calls []*call
	for i := range results {
		r := &results[i]
		c := &call{
			Increment: &r.Increment, final: r.Final, began: env.Instant(r.Call), ended: env.Instant(r.Return),
			outcome: r.Outcome, value: r.Value, version: uint64(r.Value),
		}
		if r.Final {
			c.version = 1 << 63
		}
		calls = append(calls, c)
	}
	return check(calls)
}
