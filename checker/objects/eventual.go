package objects

import (
	"errors"
	"math"

	"github.com/holdfastdb/holdfast/checker/consistency"
)

// ErrNoFinalRead is the reason why an object is undecided at the level consistency.Eventual if no
// read shows its converged state.
var ErrNoFinalRead = errors.New("no final read began after the last acknowledged update: " +
	"stop the updates, wait for the system to converge, then read again and mark that read as final")

// atLevel runs the check for the level of the options. If an object is not linearizable, it also
// finds out whether the object is eventually consistent.
func (c *checking) atLevel(linearizable, eventual func() decision) decision {
	if c.Consistency == consistency.Eventual {
		return eventual()
	}
	d := linearizable()
	if d.core != nil {
		if weaker := eventual(); weaker.core == nil && !weaker.undecided {
			d.satisfies = consistency.Eventual
		}
	}
	return d
}

// finalReads determines which reads of an object must show its converged state. These are the reads
// that are marked Final. If no read is marked, the last read is final, provided that it is settled.
type finalReads struct {
	marked bool
	// last is the read of the whole object that was called last, or nil.
	last *Operation
	// quiet is the time at which the last acknowledged update returned.
	quiet int64
}

func findFinalReads(ops []*Operation) finalReads {
	f := finalReads{quiet: math.MinInt64}
	for _, o := range ops {
		switch {
		case observes(o.Action):
			f.marked = f.marked || o.Final
			if o.answered() && o.Action != Contains {
				f.last = o
			}
		case o.answered():
			f.quiet = max(f.quiet, o.Return)
		}
	}
	return f
}

// settled reports whether a read began after every acknowledged update had returned.
func (f *finalReads) settled(read *Operation) bool {
	return read.Call > f.quiet || f.quiet == math.MinInt64
}

// includes reports whether an operation is a final read.
func (f *finalReads) includes(o *Operation) bool {
	if f.marked {
		return o.Final && o.answered() && observes(o.Action)
	}
	return o == f.last && f.settled(o)
}

// lacksFinalRead ends the check of an object whose converged state was not read.
func (c *checking) lacksFinalRead() decision {
	c.budget.Stop(ErrNoFinalRead)
	return decision{undecided: true}
}
