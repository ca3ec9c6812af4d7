package objects_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/objects"
)

// listHistory runs linearizable lists. A new list begins after so many operations.
func listHistory(r *rand.Rand, run storeRun, perList int, reads float64, value func(n int) string) []objects.Operation {
	lists := map[string][]string{}
	run.request = func(n int) objects.Operation {
		if r.Float64() < reads {
			return objects.Operation{Object: strconv.Itoa(n / perList), Action: objects.Read}
		}
		return objects.Operation{Object: strconv.Itoa(n / perList), Action: objects.Append, Value: value(n)}
	}
	run.step = func(o *objects.Operation, _ int) bool {
		if o.Action == objects.Read {
			o.Values = slices.Clip(lists[o.Object])
		} else {
			lists[o.Object] = append(lists[o.Object], o.Value)
		}
		return true
	}
	return run.history(r)
}

func listModel(state string, o *objects.Operation) (string, bool) {
	if o.Action == objects.Append {
		return state + o.Value + ",", true
	}
	return state, o.Return != objects.Never && state == strings.Join(append(slices.Clip(o.Values), ""), ",")
}

// listSpoil changes the answer or the time of an operation.
func listSpoil(r *rand.Rand, ops []objects.Operation) {
	o, other := &ops[r.IntN(len(ops))], &ops[r.IntN(len(ops))]
	values := slices.Clone(o.Values)
	switch at := r.IntN(len(values) + 1); {
	case o.Action == objects.Append || r.IntN(4) == 0:
		o.Call, o.Return, other.Call, other.Return = other.Call, other.Return, o.Call, o.Return
	case other.Action == objects.Append:
		o.Values = slices.Insert(values, at, other.Value)
	case at < len(values) && r.IntN(2) == 0:
		o.Values = slices.Delete(values, at, at+1)
	default:
		o.Values = other.Values
	}
}

// Goal: OBJ-1 and OBJ-4 for lists, and that no violation is missed, whether or not values repeat.
// Method: small histories, most of them spoiled, against a brute force. The operations of a finding
// must contradict each other when all other answers are forgotten.
func TestListAgreesWithBruteForce(t *testing.T) {
	violations := 0
	for seed := range 1500 * *storeRunScale {
		r := rand.New(rand.NewPCG(uint64(seed), 1))
		value := strconv.Itoa
		if seed%2 == 1 {
			value = func(int) string { return strconv.Itoa(r.IntN(2)) }
		}
		ops := listHistory(r, storeRun{clients: 1 + r.IntN(4), operations: 2 + r.IntN(8), unknown: 0.3 * float64(r.IntN(2))}, 100, 0.5, value)
		for range r.IntN(3) {
			listSpoil(r, ops)
		}
		f := storeFinding(t, objects.List, ops, objects.Options{MaxSteps: 1})
		require.Equal(t, storeLinearizable(ops, listModel), f == nil, "seed %d: %+v", seed, f)
		if f != nil {
			violations++
			require.False(t, storeLinearizable(storeForget(ops, f), listModel), "seed %d: %+v", seed, f)
		}
	}
	require.Greater(t, violations, 300)
}

// Goal: lists need no search. Method: long histories with unknown outcomes, with unique values and
// with three values, pass with a limit of one step.
func TestLongListsNeedNoSearch(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for _, value := range []func(int) string{strconv.Itoa, func(int) string { return strconv.Itoa(r.IntN(3)) }} {
		ops := listHistory(r, storeRun{clients: 30, operations: 10_000, unknown: 0.01}, 10_000, 0.01, value)
		require.Nil(t, storeFinding(t, objects.List, ops, objects.Options{MaxSteps: 1}))
	}
}

// Goal: a finding about a list says what is wrong, and refers to the file. Method: one history for
// each sentence.
func TestListFindings(t *testing.T) {
	add := func(v string) objects.Operation { return objects.Operation{Action: objects.Append, Value: v} }
	read := func(v ...string) objects.Operation { return objects.Operation{Action: objects.Read, Values: v} }
	type ops = []objects.Operation
	storeCases(t, objects.List, map[string]storeCase{
		"late unknown append": {ops: ops{storeDuring(1, objects.Never, add("a")), add("b"), read("b"), read("b", "a")}},
		"stale": {
			ops: ops{add("a"), read()}, core: []int64{0, 1},
			why: `a read (operation :index 1) lacks "a", although the append of that value (operation :index 0) had completed before the read began`,
		},
		"future": {
			ops: ops{read("a"), add("a")}, core: []int64{0, 1},
			why: `a read (operation :index 0) shows "a", but it returned before the append of that value (operation :index 1) began`,
		},
		"shrinking": {
			ops: ops{storeDuring(1, 99, add("a")), read("a"), read()}, core: []int64{1, 2},
			why: `a read (operation :index 2) lacks appends that an earlier read (operation :index 1) had already shown`,
		},
		"reordered": {
			ops: ops{add("a"), add("b"), read("b", "a")}, core: []int64{0, 1, 2},
			why: `a read (operation :index 2) shows "b" without "a" before it, although the append of "a" (operation :index 0) ` +
				`had completed before the append of "b" (operation :index 1) began`,
		},
		"phantom": {ops: ops{read("a")}, core: []int64{0}, why: `a read (operation :index 0) shows "a", which nobody appended or whose append failed`},
		"twice":   {ops: ops{add("a"), read("a", "a")}, core: []int64{0, 1}, why: `a read (operation :index 1) shows "a" twice, but it was appended once`},
		"too often": {
			ops: ops{add("a"), add("a"), read("a", "a", "a")}, core: []int64{2},
			why: `a read (operation :index 2) shows "a" more often than the 2 times that it was appended`,
		},
		"too seldom": {
			ops: ops{add("a"), add("a"), read("a")}, core: []int64{0, 1, 2},
			why: `a read (operation :index 2) shows too few appends of "a": another one (operation :index 1) had completed before the read began`,
		},
	})
}

// BenchmarkMillionList checks a million operations of 32 clients, 1 % of them without an answer.
func BenchmarkMillionList(b *testing.B) {
	run := storeRun{clients: 32, operations: 1_000_000, unknown: 0.01}
	b.Run("1000 lists, half reads", func(b *testing.B) {
		storeBenchmark(b, objects.List, listHistory(rand.New(rand.NewPCG(1, 1)), run, 1000, 0.5, strconv.Itoa))
	})
	b.Run("one list, 100 reads", func(b *testing.B) {
		storeBenchmark(b, objects.List, listHistory(rand.New(rand.NewPCG(1, 1)), run, run.operations, 1e-4, strconv.Itoa))
	})
}
