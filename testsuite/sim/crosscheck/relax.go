package crosscheck

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// relax returns a weaker history of a key, which is linearizable if the given one is (CROSS-5).
//
// To reject a key, Porcupine must rule out every order, and each write with an unknown outcome
// doubles their number. The weaker history lacks those whose value nobody saw. It also lacks all
// that may depend on them: the conditions of writes, whether an erase found the key, and, if an
// erase has an unknown outcome, the responses that found no key. Erases report no version, so they
// fit into many orders too. Without withErases, all of them are left out.
func relax(ops []*history.Operation, withErases bool) []*history.Operation {
	seen := map[string]bool{}
	for _, op := range ops {
		if value, saw := op.Observed(); saw {
			seen[value] = true
		}
	}
	erasesAreKnown := withErases && !slices.ContainsFunc(ops, func(op *history.Operation) bool {
		return op.Kind == history.Erase && op.Outcome == history.Unknown
	})
	var relaxed []*history.Operation
	for _, op := range ops {
		weaker := *op
		switch {
		case op.Outcome == history.Unknown && op.Kind.CarriesValue() && seen[op.Value]:
			weaker.Kind = history.Put
		case op.Outcome == history.Unknown, op.Kind == history.Erase && !withErases:
			continue
		case op.Kind == history.Erase && (op.Result.Found || op.Result.FoundUnknown):
			weaker.Result = history.Result{FoundUnknown: true}
		case op.Wrote():
			weaker.Kind = history.Put
		case op.Result.Found || erasesAreKnown:
			weaker.Kind = history.Get
		default:
			continue
		}
		relaxed = append(relaxed, &weaker)
	}
	return relaxed
}
