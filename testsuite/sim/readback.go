package sim

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// CounterReadBack counts the writes whose loss the run would have noticed: each was acknowledged, a
// fault was active afterwards, and a later operation saw its value.
const CounterReadBack = "writes read back after a fault"

// Period is a time in which a fault that took effect was active, on the clock of the history.
type Period struct{ Begin, End int64 }

// RequireReadBack counts the writes for CounterReadBack, and makes a case inconclusive without any
// (RUN-7).
func RequireReadBack(c *verdict.Case, ops []history.Operation, faults []Period) {
	type pair struct{ key, value string }
	// The operations are in the order of their calls, so the last reader of a value remains.
	lastReader := map[pair]*history.Operation{}
	for i := range ops {
		op := &ops[i]
		if value, saw := op.Observed(); saw && !op.Stale {
			lastReader[pair{op.Key, value}] = op
		}
	}
	count := int64(0)
	for i := range ops {
		write := &ops[i]
		read := lastReader[pair{write.Key, write.Value}]
		if !write.Wrote() || !write.Kind.CarriesValue() || read == nil || read.Call < write.Return {
			continue
		}
		between := func(f Period) bool { return f.End > write.ReturnTime && f.Begin < read.CallTime }
		if slices.ContainsFunc(faults, between) {
			count++
		}
	}
	c.Evidence.Add(CounterReadBack, count)
	c.Requirements = append(c.Requirements, verdict.Requirement{
		Counter: CounterReadBack, AtLeast: 1,
		Because: "the run could not have noticed a lost write, since none was acknowledged before a fault and read afterwards",
	})
}
