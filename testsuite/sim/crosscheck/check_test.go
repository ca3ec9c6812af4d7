package crosscheck

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

func put(value string, outcome history.Outcome) history.Operation {
	return history.Operation{Input: history.Input{Kind: history.Put, Key: "k", Value: value}, Outcome: outcome}
}

// get returns a read of a value, or of an absent key if the value is "".
func get(value string) history.Operation {
	return history.Operation{
		Input: history.Input{Kind: history.Get, Key: "k"}, Outcome: history.OK,
		Result: history.Result{Found: value != "", Value: value},
	}
}

// inTurn numbers the operations so that each is called after the previous one has ended.
func inTurn(ops ...history.Operation) []history.Operation {
	for i := range ops {
		ops[i].Call = int64(2*i + 1)
		ops[i].Return = int64(2*i + 2)
		if ops[i].Outcome == history.Unknown {
			ops[i].Return = history.Never
		}
	}
	return ops
}

// CROSS-1
func TestOutcomesDecideWhenAWriteMayTakeEffect(t *testing.T) {
	const ok, failed, unknown = history.OK, history.Failed, history.Unknown
	staleGet := get("")
	staleGet.Stale = true
	for name, c := range map[string]struct {
		ops          []history.Operation
		linearizable bool
	}{
		"acknowledged and seen":      {inTurn(put("a", ok), get("a")), true},
		"acknowledged and lost":      {inTurn(put("a", ok), get("")), false},
		"overwritten and seen":       {inTurn(put("a", ok), put("b", ok), get("a")), false},
		"missed by a stale read":     {inTurn(put("a", ok), staleGet), true},
		"failed and not seen":        {inTurn(put("a", failed), get("")), true},
		"failed and seen":            {inTurn(put("a", failed), get("a")), false},
		"unknown, at once":           {inTurn(put("a", unknown), get("a")), true},
		"unknown, much later":        {inTurn(put("a", unknown), get(""), put("b", ok), get("b"), get("a")), true},
		"unknown, never":             {inTurn(put("a", unknown), get("")), true},
		"unknown, before its call":   {inTurn(get("a"), put("a", unknown)), false},
		"unknown, twice":             {inTurn(put("a", unknown), get("a"), put("b", ok), get("a")), false},
		"unknown, seen and reverted": {inTurn(put("a", unknown), get("a"), get("")), false},
	} {
		res := Check(c.ops)
		got := res.Rejected
		if c.linearizable {
			got = res.Accepted
		}
		require.Equal(t, []string{"k"}, got, name)
		require.Equal(t, res.Contended, res.Decided, name)
	}
}

// Goal: CROSS-5: a stale read is rejected although the budget does not suffice to rule out every
// order. Method: many writes with unknown outcomes before it, which nobody sees.
func TestABusyKeyIsRejectedByItsWeakerHistory(t *testing.T) {
	var ops []history.Operation
	for i := range 40 {
		ops = append(ops, put(fmt.Sprint("lost-", i), history.Unknown), history.Operation{Input: history.Input{Kind: history.Erase, Key: "k"}, Outcome: history.Unknown})
	}
	for i := range 20 {
		ops = append(ops, put(fmt.Sprint(i), history.OK), get(""))
	}
	ops = inTurn(append(ops, put("old", history.OK), put("new", history.OK), get("old"))...)
	var all []*history.Operation
	for i := range ops {
		all = append(all, &ops[i])
	}
	require.Equal(t, porcupine.Unknown, search(all, maxSteps))
	require.Equal(t, []string{"k"}, Check(ops).Rejected)
}

// Goal: CROSS-2, CROSS-3: a search ends at its budget, and then has no verdict, whichever would be
// right. Method: a wrong read after many overlapping puts, and a correct history with too few
// steps.
func TestAKeyBeyondItsBudgetIsUndecided(t *testing.T) {
	const puts = 40
	var ops []history.Operation
	for i := range int64(puts) {
		op := put(fmt.Sprint(i), history.OK)
		op.Call = 1 + i
		op.Return = 1 + puts + i
		ops = append(ops, op)
	}
	read := get("never written")
	read.Call = 2*puts + 1
	read.Return = 2*puts + 2
	require.Equal(t, Result{Undecided: []string{"k"}, Contended: puts + 1}, Check(append(ops, read)))

	short := inTurn(put("a", history.OK), get("a"))
	require.Equal(t, porcupine.Unknown, search([]*history.Operation{&short[0], &short[1]}, 2))
	require.Equal(t, porcupine.Ok, search([]*history.Operation{&short[0], &short[1]}, 3))
}

// store is a correct store of one key, written without the model.
type store struct {
	rng *rand.Rand
	// current is what a get returns, and last the version of the last write.
	current history.Result
	last    uint64
}

func (s *store) execute(in history.Input) history.Result {
	before := s.current
	refused := (in.Kind == history.PutIfAbsent && before.Found) ||
		(in.Kind == history.CASValue && before.Value != in.ExpectValue) ||
		(in.Kind == history.CASVersion && before.Version != in.ExpectVersion)
	if in.Kind == history.Get || refused || (in.Kind == history.Erase && !before.Found) {
		return before
	}
	s.last += 1 + s.rng.Uint64N(2)
	if in.Kind == history.Erase {
		s.current = history.Result{}
		return history.Result{Found: true, Version: s.last}
	}
	s.current = history.Result{Found: true, Value: in.Value, Version: s.last}
	return history.Result{Swapped: in.Kind.Conditional(), Version: s.last}
}

// drawInput returns a request whose condition, if it has one, often holds.
func (s *store) drawInput(values int) history.Input {
	value := func() string { return fmt.Sprint(s.rng.IntN(values)) }
	in := history.Input{Kind: history.Get + history.Kind(s.rng.IntN(int(history.PutIfAbsent))), Key: "k"}
	if in.Kind.CarriesValue() {
		in.Value = value()
	}
	switch {
	case in.Kind == history.CASVersion:
		in.ExpectVersion = max(1, s.last+s.rng.Uint64N(2))
	case in.Kind == history.CASValue && s.current.Found:
		in.ExpectValue = s.current.Value
	case in.Kind == history.CASValue:
		in.ExpectValue = value()
	}
	return in
}

// conceal removes from a response what some APIs do not report.
func (s *store) conceal(kind history.Kind, r history.Result) history.Result {
	if kind == history.Erase && s.rng.IntN(4) == 0 {
		return history.Result{FoundUnknown: true}
	}
	if kind != history.CASVersion && s.rng.IntN(2) == 0 {
		r.Version = 0
	}
	return r
}

// drawHistory returns a linearizable history of overlapping operations. A third of them get no
// response, and take effect before their client gives up, after that, or never.
func drawHistory(rng *rand.Rand, size int) *history.History {
	s := &store{rng: rng}
	values := []int{3, 1000}[rng.IntN(2)]
	recorder := history.NewRecorder()
	// Each action may schedule the next one of its operation.
	var actions []func()
	call := func() {
		in := s.drawInput(values)
		id := recorder.Invoke(1, in, 0)
		switch rng.IntN(9) {
		case 0:
			recorder.Complete(id, history.Failed, history.Result{}, "refused", 0)
		case 1:
			recorder.Complete(id, history.Unknown, history.Result{}, "lost", 0)
		case 2, 3:
			actions = append(actions, func() { s.execute(in) }, func() {
				recorder.Complete(id, history.Unknown, history.Result{}, "late", 0)
			})
		default:
			actions = append(actions, func() {
				result := s.conceal(in.Kind, s.execute(in))
				actions = append(actions, func() { recorder.Complete(id, history.OK, result, "", 0) })
			})
		}
	}
	for recorder.Len() < size || len(actions) > 0 {
		i := rng.IntN(len(actions) + 1)
		if i < len(actions) {
			action := actions[i]
			actions = slices.Delete(actions, i, i+1)
			action()
		} else if recorder.Len() < size {
			call()
		}
	}
	return recorder.History(history.Header{})
}

// Goal: CROSS-1, CROSS-4: whenever and whether a write without a response takes effect, the history
// is accepted. Method: random histories of a correct store.
func TestHistoriesOfACorrectStoreAreAccepted(t *testing.T) {
	for seed := range testsize.Pick[uint64](2000, 10_000, 300_000) {
		h := drawHistory(rand.New(rand.NewPCG(seed, 1)), 14)
		require.NoError(t, h.Validate())
		res := Check(h.Operations)
		require.Empty(t, res.Rejected, "seed %d", seed)
		require.Empty(t, res.Undecided, "seed %d", seed)

		var ops []*history.Operation
		for i := range h.Operations {
			if op := &h.Operations[i]; matters(op) {
				ops = append(ops, op)
			}
		}
		for _, withErases := range []bool{false, true} {
			require.Equal(t, porcupine.Ok, search(relax(ops, withErases), maxSteps), "seed %d: CROSS-5", seed)
		}
	}
}

// Goal: the two checkers mean the same by linearizable, so that a disagreement in a run is a bug.
// Method: random histories in which an operation gets the response of another, or is said to have
// failed although its outcome is unknown.
func TestVerdictsAreThoseOfOurOwnChecker(t *testing.T) {
	seeds := testsize.Pick[uint64](5000, 30_000, 1_000_000)
	rejected := uint64(0)
	for seed := range seeds {
		rng := rand.New(rand.NewPCG(seed, 2))
		h := drawHistory(rng, 10)
		op := &h.Operations[rng.IntN(len(h.Operations))]
		other := h.Operations[rng.IntN(len(h.Operations))]
		if op.Outcome == history.Unknown {
			op.Outcome = history.Failed
			op.Return = history.Never - int64(op.ID) - 1
		} else {
			op.Result = other.Result
		}
		if h.Validate() != nil {
			continue
		}
		ours := linear.Check(h, linear.Options{})
		require.Len(t, Check(h.Operations).Rejected, len(ours.Findings), "seed %d: %+v", seed, h.Operations)
		rejected += uint64(len(ours.Findings))
	}
	require.Greater(t, rejected, seeds/20, "too few histories were wrong")
}
