package zone

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
)

// reduction shrinks a history that has no linear order. Removing an operation must not be what
// makes the history non-linearizable, so a reduction only forgets responses. An operation that
// changed nothing is left out: any order of the whole history yields an order of the rest, so if
// the rest has no order, neither has the whole. A write or a delete stays, but its outcome becomes
// unknown: any order of the whole history remains valid, since an unknown outcome allows any
// result. Leaving such an operation out would be wrong, because it may explain another response.
//
// Operations without a response are then left out if they cannot explain any remaining response
// (see matters). That test uses their actual return times.
type reduction struct {
	ops     []*history.Operation
	horizon int64
	// responses are the operations that got a response by the horizon, sorted by return. kept
	// marks the operations whose responses have not been forgotten.
	responses []int
	kept      []bool
	// blank holds a copy without the response of each operation that may have changed the key.
	blank []*history.Operation
	// work is the number of operations that the reduction may still examine.
	work   int64
	limits *budget.Budget
}

// The work of a reduction grows with the history.
const (
	reducePerItem = 48
	spareReduce   = 1 << 17
)

func newReduction(ops []*history.Operation, horizon int64, limits *budget.Budget) *reduction {
	d := &reduction{
		ops: ops, horizon: horizon, kept: make([]bool, len(ops)), blank: make([]*history.Operation, len(ops)),
		work: reducePerItem*int64(len(ops)) + spareReduce, limits: limits,
	}
	for i, op := range ops {
		if op.Outcome == history.Failed || op.Stale || op.Call > horizon {
			continue
		}
		responded := op.Outcome == history.OK && op.Return <= horizon
		if responded {
			d.responses = append(d.responses, i)
			d.kept[i] = true
		}
		if op.Wrote() || !responded && op.Kind != history.Get && !refused(op) {
			b := *op
			b.Outcome, b.Return, b.Result = history.Unknown, history.Never, history.Result{}
			d.blank[i] = &b
		}
	}
	slices.SortFunc(d.responses, func(a, b int) int { return int(ops[a].Return - ops[b].Return) })
	return d
}

// minimal forgets ever smaller runs of responses for as long as the remaining history has no
// order, and returns the result for that history. Its set consists of the remaining responses and
// the operations that may explain them. If the limits are exhausted first, minimal returns j
// unchanged.
func (d *reduction) minimal(j Result) Result {
	for size := (len(d.responses) + 1) / 2; size > 0; size /= 2 {
		before := len(d.responses)
		for from := len(d.responses) - size; from > -size && d.work > 0 && d.limits.Err() == nil; from -= size {
			run := slices.Clone(d.responses[max(from, 0) : from+size])
			if smaller := d.without(run); smaller.Answer == Reject {
				d.responses = slices.Delete(d.responses, max(from, 0), from+size)
				if smaller.Rule != RuleSearch {
					return smaller
				}
			}
		}
		if size == 1 && len(d.responses) < before {
			size = 2 // another pass: a check that was undecided before may be easy now
		}
	}
	if _, set := d.rest(); d.limits.Err() == nil {
		j.Set = set
	}
	return j
}

// without forgets a run of responses and checks the remaining history. It restores the responses
// unless that history is rejected.
func (d *reduction) without(run []int) Result {
	for _, at := range run {
		d.kept[at] = false
	}
	j := d.check()
	if j.Answer != Reject {
		for _, at := range run {
			d.kept[at] = true
		}
	}
	return j
}

// around looks for a contradiction near the operation at which the search got stuck. It keeps only
// the responses that returned shortly before or after that operation.
func (d *reduction) around(stuck int) Result {
	all := d.responses
	at := max(0, slices.Index(all, stuck))
	for _, width := range []int{16, 64, 256} {
		clear(d.kept)
		d.responses = slices.Clone(all[max(0, at-width):min(len(all), at+width/2)])
		for _, i := range d.responses {
			d.kept[i] = true
		}
		if j := d.check(); j.Answer == Reject {
			return j
		}
	}
	return Result{}
}

// check decides the remaining history.
func (d *reduction) check() Result {
	list, from := d.rest()
	d.work -= int64(len(list)) + 1
	j, _ := decide(list, history.Never, true, d.limits)
	j.Order = nil
	for i, at := range j.Set {
		j.Set[i] = from[at]
	}
	return j
}

// rest returns the remaining history, and the index of each of its operations in the whole
// history.
func (d *reduction) rest() (list []*history.Operation, from []int) {
	matters := d.matters()
	for i, op := range d.ops {
		switch {
		case d.kept[i]:
			list = append(list, op)
		case d.blank[i] != nil && matters(i):
			list = append(list, d.blank[i])
		default:
			continue
		}
		from = append(from, i)
	}
	return list, from
}
