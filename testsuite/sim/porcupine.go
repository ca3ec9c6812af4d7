package sim

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/sim/crosscheck"
)

// OraclePorcupine requires that Porcupine and checker/linear agree on each key.
const OraclePorcupine = "porcupine"

// Names of the counters of keys and operations, by whether Porcupine has reached a verdict within
// its budget. The operations are only those on keys with several writes.
const (
	CounterDecided             = "keys that Porcupine decided"
	CounterUndecided           = "keys that Porcupine left undecided"
	CounterDecidedOperations   = "contended operations that Porcupine decided"
	CounterUndecidedOperations = "contended operations that Porcupine left undecided"
)

// AskPorcupine adds a second verdict on some operations to a case: its counters, and a
// violation for each direction in which Porcupine contradicts our findings on those operations.
func AskPorcupine(c *verdict.Case, ops []history.Operation, ours []linear.Finding) {
	theirs := crosscheck.Check(ops)
	c.Evidence.Add(CounterDecided, int64(len(theirs.Accepted)+len(theirs.Rejected)))
	c.Evidence.Add(CounterUndecided, int64(len(theirs.Undecided)))
	c.Evidence.Add(CounterDecidedOperations, int64(theirs.Decided))
	c.Evidence.Add(CounterUndecidedOperations, int64(theirs.Contended-theirs.Decided))

	var onlyOurs, onlyTheirs []string
	for _, f := range ours {
		if slices.Contains(theirs.Accepted, f.Key) && !isStaleRead(ops, f.Operation) {
			onlyOurs = append(onlyOurs, f.Key)
		}
	}
	for _, key := range theirs.Rejected {
		found := slices.ContainsFunc(ours, func(f linear.Finding) bool { return f.Key == key })
		// Our checker takes the keys in order, and stops when it has enough findings.
		unchecked := len(ours) == linear.DefaultMaxFindings && key > ours[len(ours)-1].Key
		if !found && !unchecked {
			onlyTheirs = append(onlyTheirs, key)
		}
	}
	if len(onlyTheirs) > 0 {
		c.Violations = append(c.Violations, *verdict.Violationf(OraclePorcupine, "rejects",
			"Porcupine finds no linear order for the keys %q, although our own checker reports no violation on them", onlyTheirs))
	}
	if len(onlyOurs) > 0 {
		c.Violations = append(c.Violations, *verdict.Violationf(OraclePorcupine, "accepts",
			"Porcupine finds a linear order for the keys %q, although our own checker rejects them", onlyOurs))
	}
}

// isStaleRead reports whether an operation asked for a stale value. Porcupine ignores those.
func isStaleRead(ops []history.Operation, id history.OpID) bool {
	return slices.ContainsFunc(ops, func(op history.Operation) bool { return op.ID == id && op.Stale })
}
