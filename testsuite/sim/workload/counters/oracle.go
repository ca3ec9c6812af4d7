package counters

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

// Oracle requires that each increment takes effect once, atomically, between its call and its
// response.
const Oracle = "counters"

func (definition) Oracles() []string { return []string{Oracle} }

// Check implements workload.Checker.
func (d *driver) Check(evidence *verdict.Evidence) *verdict.Violation {
	acknowledged, violation := check(d.calls)
	evidence.Add("increments acknowledged", acknowledged)
	return violation
}

// check finds an increment that was lost, took effect twice, or took effect in an impossible order.
func check(calls []*call) (acknowledged int64, violation *verdict.Violation) {
	all := slices.Clone(calls)
	slices.SortStableFunc(all, func(a, b *call) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.version, b.version)) })
	var before *call
	for _, x := range all {
		if x.outcome != core.OK {
			continue
		}
		acknowledged++
		if before != nil && before.Key == x.Key && (before.version == x.version || !before.containedIn(x.value)) {
			return acknowledged, verdict.Violationf(Oracle, "order", "counter %q was %s at version %d, and %s at version %d",
				x.Key, digits(before.value), before.version, digits(x.value), x.version)
		}
		before = x
		if why := x.contradiction(all); why != "" {
			return acknowledged, verdict.Violationf(Oracle, "value", "counter %q was %s for client %d, but %s", x.Key, digits(x.value), x.Client, why)
		}
	}
	return acknowledged, nil
}

// contradiction compares the value that an increment returned with all calls.
func (x *call) contradiction(all []*call) string {
	called := int64(0)
	for _, other := range all {
		if other.Key != x.Key || other.final {
			continue
		}
		called |= other.Delta()
		has := x.value&other.Delta() != 0
		switch {
		case has && other.outcome == core.Failed:
			return fmt.Sprintf("increment %d failed", other.Digit)
		case has && other.began > x.ended:
			return fmt.Sprintf("increment %d began later", other.Digit)
		case !has && other.outcome == core.OK && (other == x || other.ended < x.began):
			return fmt.Sprintf("increment %d was already acknowledged", other.Digit)
		}
	}
	if x.value&^called != 0 {
		return "no increments have this sum, unless one took effect twice"
	}
	return ""
}

// containedIn reports whether a later value includes all increments of this call's value.
func (x *call) containedIn(later int64) bool { return x.value&^later == 0 }

// digits formats a value in base 4, so that each digit is one increment.
func digits(value int64) string { return strconv.FormatInt(value, 4) }
