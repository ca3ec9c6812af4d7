package machine

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// A small command can have a large result, one above maxInlineResult, which its session saves in
// the engine until the client acknowledges it. From LevelBounds on, two limits bound these results
// (MACH-19): Limits.SessionResultValues and Limits.GroupResultValues.

func (t *sessionTable) addLargeBytes(s *session, bytes int) {
	s.largeBytes += bytes
	t.largeBytes += bytes
}

// mustAcknowledge reports whether a command has to wait until its client has acknowledged earlier
// results. at is the command's position in s.saved. Only results with lower sequence numbers count,
// because the client cannot acknowledge the others before this command has completed.
func (t *sessionTable) mustAcknowledge(s *session, at int, c *Command) bool {
	allowed := t.limits.SessionResultValues * t.limits.MaxValue
	if s.largeBytes < allowed || !c.returnsValues() {
		return false
	}
	earlier := 0
	for i := range s.saved[:at] {
		earlier += s.saved[i].largeBytes
	}
	return t.limits.Observer.If(limit.SessionResultValues, earlier >= allowed)
}

// returnsValues reports whether a command's result may contain stored values: from a read, a failed
// condition or a participant. Unconditional writes and lease renewals ask for none, so large
// results never delay them.
func (c *Command) returnsValues() bool {
	if c.Keyspace != nil {
		return !keyspace.IsRenewal(c.Keyspace.Request)
	}
	if c.Txn != nil && valueBytes(c.Txn.Results) > maxInlineResult {
		return true
	}
	return slices.ContainsFunc(c.Ops, func(op kvop.Op) bool { return op.Kind.ReadOnly() || op.Cond != kvop.CondNone })
}

// evictLargeResults evicts the sessions with the most bytes of large results until the group is
// within its limit. Of two sessions with the same size, the less recently active one goes first.
func (t *sessionTable) evictLargeResults() {
	for t.largeBytes > t.limits.GroupResultValues*t.limits.MaxValue {
		t.limits.Observer.Reached(limit.GroupResultValues)
		largest := t.oldest
		for s := largest.newer; s != nil; s = s.newer {
			if s.largeBytes > largest.largeBytes {
				largest = s
			}
		}
		t.drop(largest)
	}
}

// valueBytes returns the total size of the values in results.
func valueBytes(results []OpResult) (bytes int) {
	for i := range results {
		bytes += len(results[i].Value)
	}
	return bytes
}
