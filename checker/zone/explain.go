package zone

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// needed returns the relevant values: those that a kept response shows or expects and,
// transitively, those expected by a compare-and-set that wrote a relevant value. The set is
// incomplete if the limits are exhausted.
func (d *reduction) needed() map[string]bool {
	values := make(map[string]bool)
	for again := true; again && d.limits.Spend(int64(len(d.ops))); {
		again = false
		for i, op := range d.ops {
			value, needs := "", false
			switch {
			case op.Kind == history.CASValue && d.blank[i] != nil && (d.kept[i] || values[op.Value]):
				value, needs = op.ExpectValue, true
			case d.kept[i]:
				value, needs = op.Observed()
			}
			if needs && !values[value] {
				values[value], again = true, true
			}
		}
	}
	return values
}

// matters returns a predicate that reports whether an operation with a forgotten or unknown
// outcome can explain a kept response. The predicate takes the indexes of such operations, and
// must be called in call order. An operation that was called after the last kept response explains
// nothing. A write whose value is needed may. Any other write can only be the one that a delete
// found or that a compare-and-set by version replaced. It must then come directly before that
// operation, which is impossible if a kept change has to come between them. An order that has the
// write elsewhere remains valid without it. Any unconditional write that was called earlier serves
// equally well, so only the first puts matter, as many as there are such responses. Likewise, a
// delete matters only directly before an operation that needs the key to be absent, and the first
// deletes suffice. A put-if-absent that may serve as such a write also needs the key to be absent.
func (d *reduction) matters() func(int) bool {
	e := explained{reduction: d, values: d.needed()}
	for i, op := range d.ops {
		if d.kept[i] {
			e.last = max(e.last, op.Return)
			if d.blank[i] != nil {
				e.changes.add(op.Call, op.Return)
			}
		} else if d.blank[i] == nil || !op.Kind.CarriesValue() || !e.values[op.Value] {
			continue
		}
		e.need(i)
	}
	e.changes.sort(period.begin, period.end)
	e.found.sort(period.end, period.begin)
	e.puts = len(e.found.list)
	if e.versioned {
		for i, op := range d.ops {
			if d.blank[i] != nil && !d.kept[i] && !e.values[op.Value] && op.Kind.CarriesValue() && e.writes(i) && op.Kind == history.PutIfAbsent {
				e.absent.add(op.Call, d.until(op))
			}
		}
		e.puts = len(e.found.list)
	}
	e.absent.sort(period.end, period.begin)
	e.deletions = len(e.absent.list)
	return e.by
}

// until returns the event at which an operation returned, or history.Never if its outcome is
// unknown at the horizon.
func (d *reduction) until(op *history.Operation) int64 {
	if op.Outcome == history.OK && op.Return <= d.horizon {
		return op.Return
	}
	return history.Never
}

// explained collects the kept responses that need an explanation.
type explained struct {
	*reduction
	values map[string]bool // the needed values
	last   int64           // the latest return of a kept response
	// found are the changes that found the key with an arbitrary value, and versioned is set if
	// any of them expects a version. absent are the operations that need the key to be absent, and
	// changes are the kept changes.
	found, absent, changes between
	versioned              bool
	// puts and deletions count how many more puts and deletes may matter.
	puts, deletions int
}

func (e *explained) need(i int) {
	op := e.ops[i]
	switch changed := e.blank[i] != nil; {
	case changed && (op.Kind == history.Erase || op.Kind == history.CASVersion):
		e.found.add(op.Call, e.until(op))
		e.versioned = e.versioned || op.Kind == history.CASVersion
	case changed && op.Kind == history.PutIfAbsent, !changed && !op.Result.Found:
		e.absent.add(op.Call, e.until(op))
	}
}

// by reports whether an operation without a response can explain a kept response.
func (e *explained) by(i int) bool {
	op := e.ops[i]
	switch {
	case op.Call > e.last:
		return false
	case op.Kind == history.Erase:
		if e.absent.least(op.Call) > e.cut(op) {
			return false
		}
		e.deletions--
		return e.deletions >= 0
	}
	return e.values[op.Value] || e.writes(i)
}

// writes reports whether a write matters although its value is not needed.
func (e *explained) writes(i int) bool {
	op := e.ops[i]
	if op.Call > e.last || e.found.least(op.Call) > e.cut(op) {
		return false
	}
	if op.Kind == history.Put {
		e.puts--
		return e.puts >= 0
	}
	return e.puts > 0
}

// cut returns the earliest return among the kept changes that must come after op, or history.Never
// if there is no such change.
func (e *explained) cut(op *history.Operation) int64 {
	if ret := e.until(op); ret != history.Never {
		return e.changes.least(ret)
	}
	return history.Never
}

// period is the interval during which an operation was pending.
type period struct{ call, ret int64 }

func (p period) begin() int64 { return p.call }
func (p period) end() int64   { return p.ret }

// between is an index of periods, sorted by one endpoint (the key). It finds the minimum of the
// other endpoint among the periods whose key is later than a given event.
type between struct {
	list []period
	keys []int64
	// low[i] is the minimum of the other endpoint in list[i:].
	low []int64
}

func (b *between) add(call, ret int64) { b.list = append(b.list, period{call, ret}) }

func (b *between) sort(key, other func(period) int64) {
	slices.SortFunc(b.list, func(p, q period) int { return cmp.Compare(key(p), key(q)) })
	b.keys, b.low = make([]int64, len(b.list)), make([]int64, len(b.list)+1)
	b.low[len(b.list)] = history.Never
	for i := len(b.list) - 1; i >= 0; i-- {
		b.keys[i], b.low[i] = key(b.list[i]), min(b.low[i+1], other(b.list[i]))
	}
}

// least returns that minimum for the keys later than after, or history.Never if there are none.
func (b *between) least(after int64) int64 {
	at, _ := slices.BinarySearch(b.keys, after+1)
	return b.low[at]
}
