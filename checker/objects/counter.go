package objects

import (
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/checker/objects/internal/sweep"
)

// checkCounter decides one counter. A counter starts at 0 and wraps around like an int64.
func checkCounter(c *checking, ops []*Operation) decision {
	finals := findFinalReads(ops)
	ops = slices.DeleteFunc(slices.Clone(ops), func(o *Operation) bool {
		return o.Action == Count && !o.answered() || o.Action == Add && o.Number == 0
	})
	return c.atLevel(
		func() decision { return linearizableCounter(c, ops) },
		func() decision { return eventualCounter(c, ops, &finals) })
}

// linearizableCounter applies rules that take log-linear time. They decide a counter whose
// additions are all equal. Other counters are NP-hard to decide, and need a search if they break no
// rule.
func linearizableCounter(c *checking, ops []*Operation) decision {
	amounts := summarizeAmounts(ops)
	switch {
	case !slices.ContainsFunc(ops, func(o *Operation) bool { return o.Action == Count }):
		return decision{}
	case amounts.overflow:
		return c.search(ops)
	}
	events := counterEvents(ops)
	if d := counterBounds(ops, events, amounts.unit); d.core != nil {
		return d
	}
	// A counter that only shrinks is checked as its mirror image.
	sign := int64(1)
	if !amounts.positive {
		sign = -1
	}
	if !amounts.positive || !amounts.negative {
		if d := counterBacklog(ops, events, sign); d.core != nil || amounts.equal {
			return d
		}
	}
	history := make([]sweep.Op, len(ops))
	for i, o := range ops {
		history[i] = sweep.Op{Call: o.Call, Return: o.Return, Number: sign * o.Number, Read: o.Action == Count, Element: sweep.All}
	}
	return sweepDecision(sweep.Counter(history, c.budget, c.MaxMemory), ops,
		"the additions cannot take effect in any order that explains these reads")
}

// sweepDecision translates the result of a search through the given operations.
func sweepDecision(r sweep.Result, ops []*Operation, why string) decision {
	if r.Core == nil {
		return decision{undecided: !r.Decided}
	}
	d := decision{why: why}
	for _, i := range r.Core {
		d.core = append(d.core, ops[i])
	}
	return d
}

// counterAmounts describes the amounts of a counter's additions.
type counterAmounts struct {
	// unit is their greatest common divisor, or 0 if there are no additions.
	unit                      uint64
	positive, negative, equal bool
	// overflow is set if the sum of their magnitudes does not fit into an int64.
	overflow bool
}

func summarizeAmounts(ops []*Operation) counterAmounts {
	a := counterAmounts{equal: true}
	var total uint64
	var previous int64
	for _, o := range ops {
		if o.Action != Add {
			continue
		}
		a.unit = commonDivisor(magnitude(o.Number), a.unit)
		a.positive, a.negative = a.positive || o.Number > 0, a.negative || o.Number < 0
		a.equal, previous = a.equal && (previous == 0 || previous == o.Number), o.Number
		total += magnitude(o.Number)
		a.overflow = a.overflow || total > math.MaxInt64
	}
	return a
}

func magnitude(n int64) uint64 {
	if n < 0 {
		return -uint64(n)
	}
	return uint64(n)
}

func commonDivisor(a, b uint64) uint64 {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
