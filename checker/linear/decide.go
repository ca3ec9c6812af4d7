package linear

import (
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/zone"
)

// zoneMemory is the approximate memory use of checker/zone in bytes per operation.
const zoneMemory = 512

// decide decides a key's history up to the horizon. It tries the zones, then the sweep if values
// repeat, and finally a search. If last is not nil, the history stops being linearizable when last
// returns (LIN-5).
func (c *checking) decide(ops []*history.Operation, horizon int64) (result decision, last *history.Operation) {
	if j := c.byZones(ops, horizon, zone.Decide); j.Answer != zone.Undecided {
		if j.Answer == zone.Accept {
			return legal, nil
		}
		return illegal, nil
	}
	if !c.PorcupineOnly && !c.stopped() && valuesRepeat(ops) {
		if result, last = c.byStates(ops, horizon); result != undecided {
			return result, last
		}
	}
	return c.bySearch(ops, horizon), nil
}

// valuesRepeat reports whether a value is written again, and no response reports a version.
func valuesRepeat(ops []*history.Operation) bool {
	written, repeat := make(map[string]bool), false
	for _, op := range ops {
		if op.Result.Version != 0 || op.Kind == history.CASVersion {
			return false
		}
		if op.Kind.CarriesValue() {
			repeat = repeat || written[op.Value]
			written[op.Value] = true
		}
	}
	return repeat
}

// bySearch searches for an order of the steps. It uses porcupine only if too many steps overlap
// for the lazy search.
func (c *checking) bySearch(ops []*history.Operation, horizon int64) decision {
	p := prepare(ops, horizon, c.limits)
	if p == nil {
		return undecided
	}
	if !c.PorcupineOnly {
		if result, full := c.lazily(p); !full {
			return result
		}
	}
	return c.search(p)
}

// byZones runs checker/zone if the history fits within the bounds of the search. ask is
// zone.Decide, or zone.Check if the caller needs a small set of contradicting operations.
func (c *checking) byZones(ops []*history.Operation, horizon int64, ask func([]*history.Operation, int64, *budget.Budget) zone.Result) zone.Result {
	n := int64(len(ops))
	if c.PorcupineOnly || n > c.MaxSteps || n > c.MaxMemory/zoneMemory {
		return zone.Result{}
	}
	return ask(ops, horizon, c.limits)
}

// contradiction explains why the operations up to last have no linear order. It also returns a few
// operations that have no order by themselves, in call order, or nil if it finds no such subset.
func (c *checking) contradiction(h *history.History, ops []*history.Operation, last *history.Operation) (why string, few []*history.Operation) {
	j := c.byZones(ops, last.Return, zone.Check)
	if j.Answer != zone.Reject || c.stopped() {
		return "", nil
	}
	for _, at := range j.Set {
		if ops[at] != last {
			few = append(few, ops[at])
		}
	}
	few = append([]*history.Operation{last}, few...)
	why = ": " + j.Reason + among(h, few)
	few = withWrites(ops, few)
	// The subset may be linearizable by itself, since the other operations also show what did not
	// happen.
	if c.bySearch(few, last.Return) == illegal {
		return why, few
	}
	return why, nil
}

func among(h *history.History, few []*history.Operation) string {
	const most = 6
	var refs []string
	for _, op := range few {
		if op.ID != 0 && len(refs) < most { // 0 is the initial value
			refs = append(refs, h.Ref(op.ID))
		}
	}
	return " (operations " + strings.Join(refs, ", ") + ")"
}

// withWrites adds the writes of the values that operations saw or expected, in the order of calls.
func withWrites(ops, few []*history.Operation) []*history.Operation {
	needed, in := make(map[string]bool), make(map[*history.Operation]bool)
	for _, op := range few {
		in[op] = true
		if value, saw := op.Observed(); saw {
			needed[value] = true
		}
		if op.Kind == history.CASValue {
			needed[op.ExpectValue] = true
		}
	}
	var list []*history.Operation
	for _, op := range ops {
		if in[op] || op.Kind.CarriesValue() && needed[op.Value] && !refused(op) {
			list = append(list, op)
		}
	}
	return slices.Clip(list)
}
