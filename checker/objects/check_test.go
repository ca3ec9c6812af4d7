package objects_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/internal/property"
)

// simulate lets clients use one correct object. Values are unique unless repeat is set.
func simulate(r *rand.Rand, m objects.Model, clients, operations int, unknown float64, repeat bool) []objects.Operation {
	run := storeRun{clients: clients, operations: operations, unknown: unknown}
	w := workload{clients: clients, operations: operations, unknown: unknown}
	value, elements := strconv.Itoa, 0
	if repeat {
		elements = 3
		value = func(int) string { return strconv.Itoa(r.IntN(elements)) }
	}
	switch m {
	case objects.Counter:
		return counterHistory(r, run, func(r *rand.Rand, _ int) int64 { return r.Int64N(5) - 1 })
	case objects.Set:
		// In half of the histories nothing is removed.
		return setWorkload{inserts: 2, removals: r.IntN(2), lookups: 1, reads: 1, elements: elements}.history(r, run)
	case objects.List:
		return listHistory(r, run, operations, 0.5, value)
	case objects.Lock:
		return lockHistory(r, w, false, func(client, _ int) string { return strconv.Itoa(client) })
	}
	return queueHistory(r, w, func(index int) objects.Operation {
		if r.IntN(2) == 0 {
			return objects.Operation{Action: objects.Dequeue}
		}
		return objects.Operation{Action: objects.Enqueue, Value: value(index)}
	})
}

// spoil changes an answer.
func spoil(r *rand.Rand, ops []objects.Operation) {
	o := &ops[r.IntN(len(ops))]
	switch o.Action {
	case objects.Count:
		o.Number += int64(r.IntN(5) - 2)
	case objects.Contains, objects.Acquire:
		o.Yes = !o.Yes
	case objects.Members, objects.Read:
		if n := len(o.Values); n > 0 {
			o.Values = slices.Delete(slices.Clone(o.Values), n-1-r.IntN(min(n, 2)), n)
		}
	case objects.Dequeue:
		o.Yes, o.Value = r.IntN(3) > 0, ops[r.IntN(len(ops))].Value
	}
}

// simulatedModels are the models that simulate supports.
var simulatedModels = []objects.Model{objects.Counter, objects.Set, objects.Queue, objects.Lock, objects.List}

// fewSteps decide most of the small histories here.
const fewSteps = 20_000

// Goal: OBJ-1 and OBJ-4, and that the rules overlook nothing: both together say what the search
// alone says. Method: histories of atomic objects, half of them with changed answers.
func TestRulesAgreeWithTheSearch(t *testing.T) {
	violations := map[objects.Model]int{}
	property.Check(t, func(t *rapid.T) {
		r := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		for _, m := range simulatedModels {
			for range 5 {
				ops := simulate(r, m, 1+r.IntN(4), 4+r.IntN(10), []float64{0, 0.2}[r.IntN(2)], r.IntN(4) == 0)
				spoiled := r.IntN(2) == 0
				if spoiled {
					spoil(r, ops)
				}
				legal, decided := objects.SearchAlone(ops, fewSteps)
				result, err := objects.Check(m, ops, objects.Options{MaxSteps: fewSteps})
				require.NoError(t, err)
				if !decided || len(result.Undecided) > 0 {
					continue
				}
				require.Equal(t, legal, len(result.Findings) == 0, "%s: %v\n%+v", m, ops, result.Findings)
				require.True(t, legal || spoiled)
				for _, f := range result.Findings {
					violations[m]++
					checkCore(t, ops, &f)
				}
			}
		}
	})
	for _, m := range simulatedModels {
		require.Positive(t, violations[m], "no %s was wrong", m)
	}
}

// checkCore holds a finding to OBJ-4: its operations contradict each other though the answers of
// all others are forgotten.
func checkCore(t require.TestingT, ops []objects.Operation, f *objects.Finding) {
	require.NotEmpty(t, f.Why)
	require.NotEmpty(t, f.Operations)
	if f.Model != objects.Set && f.Model != objects.List && !strings.HasPrefix(f.Why, "no order") {
		return // the sentence speaks of the others, too
	}
	legal, decided := objects.SearchAlone(storeForget(ops, f), fewSteps)
	require.True(t, !legal || !decided, "%s\n%v\nof %v", f.Why, f.Operations, ops)
}

// Goal: OBJ-2 and OBJ-3, too many orders leave an object undecided, always after the same steps.
// Method: additions that all overlap, and answers that need most of them in a certain order.
func TestBoundLeavesAnObjectUndecided(t *testing.T) {
	var ops []objects.Operation
	for i := range int64(30) {
		ops = append(ops, objects.Operation{Client: int(i), Action: objects.Add, Number: 1<<40 + 1<<i, Call: i + 1, Return: 1000 + i})
	}
	for i, sum := range []int64{15<<40 + 0x15555555, 30<<40 + 1<<30 - 1} {
		ops = append(ops, objects.Operation{Client: 40, Action: objects.Count, Number: sum, Call: 100 + 2*int64(i), Return: 101 + 2*int64(i)})
	}
	for range 3 {
		r, err := objects.Check(objects.Counter, ops, objects.Options{MaxSteps: 1000})
		require.NoError(t, err)
		require.Equal(t, []string{""}, r.Undecided)
		require.Empty(t, r.Findings)
	}
}
