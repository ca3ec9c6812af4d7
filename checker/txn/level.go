package txn

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/consistency"
)

// level is an isolation level, as an index into consistency.Isolation.
type level int

const (
	readUncommitted level = iota
	readCommitted
	snapshotIsolation
	serializable
	strictSerializable
	// levels is the number of levels.
	levels
)

// levelOf converts a level; ok is false if it is not an isolation level.
func levelOf(c consistency.Level) (l level, ok bool) {
	if c.Strict() {
		return strictSerializable, true
	}
	l = level(slices.Index(consistency.Isolation(), c))
	return l, l >= 0
}

// name converts a level back. It returns "" for -1.
func (l level) name() consistency.Level {
	if l < 0 {
		return ""
	}
	return consistency.Isolation()[l]
}

// class is a kind of cycle.
type class struct {
	// facts are the kinds of facts that the cycle may have.
	facts fact
	limit limit
}

// limit restricts the anti-dependencies (rw) of a cycle.
type limit uint8

const (
	unlimited limit = iota
	// single allows at most one anti-dependency.
	single
	// nonadjacent allows no two anti-dependencies in a row.
	nonadjacent
)

// dependencies are all facts that hold regardless of real time.
const dependencies = ww | wr | rw | implied

// forbidden lists the cycles that each level forbids in addition to those of the weaker levels.
// The last class of a level includes all other classes that the level forbids. Cerone and Gotsman
// ("Analysing Snapshot Isolation") showed that snapshot isolation forbids exactly the cycles
// without adjacent anti-dependencies.
var forbidden = [levels][]class{
	readUncommitted:   {{ww, unlimited}},
	readCommitted:     {{ww | wr, unlimited}},
	snapshotIsolation: {{dependencies, single}, {dependencies, nonadjacent}},
	serializable:      {{dependencies, unlimited}},
	strictSerializable: {
		{ww | rt, unlimited},
		{ww | wr | rt, unlimited},
		{dependencies | rt, single},
		{dependencies | rt, nonadjacent},
		{dependencies | rt, unlimited},
	},
}

// widest returns the class of all cycles that the level forbids.
func (l level) widest() class { return forbidden[l][len(forbidden[l])-1] }

// follow reports whether a path of this class can continue with an edge. If blocked is set, the
// path may not continue with an anti-dependency; the first result says the same about the longer
// path.
func (c class) follow(blocked bool, f fact) (stillBlocked, ok bool) {
	switch {
	case !f.allowed(c.facts):
		return false, false
	case f == through || c.limit == unlimited:
		return blocked, true
	case f&rw != 0:
		return true, !blocked
	}
	return blocked && c.limit == single, true
}
