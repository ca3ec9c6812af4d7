package machine

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// A small command can have a large result, which its session saves in the engine until the client
// acknowledges it. From LevelBounds on, two limits bound these results (MACH-19). Both are
// multiples of Limits.MaxValue, and like the limits they must never change.
const (
	// sessionResultValues is the limit at which a session's commands wait for acknowledgements.
	sessionResultValues = 64
	// groupResultValues is the limit for all sessions together, above which sessions are evicted.
	groupResultValues = 1024
)

// mustAcknowledge reports whether a command has to wait until its client has acknowledged earlier
// results. at is its place in s.saved. Only results with lower sequence numbers count, because the
// client cannot acknowledge the others before this command has completed.
func (m *Machine) mustAcknowledge(s *session, at int, c *Command) bool {
	limit := sessionResultValues * m.limits.MaxValue
	if s.large < limit || !c.returnsValues() {
		return false
	}
	earlier := 0
	for i := range s.saved[:at] {
		earlier += s.saved[i].large
	}
	return earlier >= limit
}

// returnsValues reports whether a command asks for values. Plain writes and renewals of leases do
// not, so large results never delay them.
func (c *Command) returnsValues() bool {
	if c.Txn != nil && valueBytes(c.Txn.Results) > inlineResult {
		return true
	}
	return slices.ContainsFunc(c.Ops, func(op kvop.Op) bool { return op.Kind == kvop.Get || op.Cond != kvop.CondNone })
}

// evictLargeResults evicts the sessions with the most bytes of large results, the least recently
// active one first, until the group is within its limit.
func (m *Machine) evictLargeResults() {
	for m.sessions.large > groupResultValues*m.limits.MaxValue {
		largest := m.sessions.oldest
		for s := largest.newer; s != nil; s = s.newer {
			if s.large > largest.large {
				largest = s
			}
		}
		m.dropSession(largest)
	}
}

// valueBytes is the size of the values in results.
func valueBytes(results []OpResult) (bytes int) {
	for i := range results {
		bytes += len(results[i].Value)
	}
	return bytes
}

// releaseValues drops the large values that prepared transactions have read, once the engine has
// their records. Only a repeated CmdPrepare needs them again.
func (t *txns) releaseValues() {
	for _, p := range t.unreleased {
		for i := range p.ops {
			if p.ops[i].Kind == kvop.Get {
				p.results[i].Value = nil
			}
		}
		p.released = true
	}
	clear(t.unreleased)
	t.unreleased = t.unreleased[:0]
}

// preparedResults returns the complete results of a prepared transaction.
func (m *Machine) preparedResults(p *promise) ([]OpResult, error) {
	m.produced += p.readBytes
	if !p.released {
		return slices.Clone(p.results), nil
	}
	record, found, err := m.engine.Get(m.keys.indexed(nil, kindPromise, p.index))
	if err != nil {
		return nil, fmt.Errorf("read the prepared transaction of entry %d: %w", p.index, err)
	}
	if !found {
		return nil, damagef("the prepared transaction of entry %d is missing", p.index)
	}
	stored, err := decodePromise(p.index, m.restore.version(p.index), record)
	if err != nil {
		return nil, damagef("the prepared transaction of entry %d is damaged: %w", p.index, err)
	}
	return stored.results, nil
}
