package objects_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/checker/objects"
)

// simulated is an object whose operations really are atomic.
type simulated struct {
	values []string
	number int64
	owner  string
}

// do executes the operation and sets its answer.
func (s *simulated) do(o *objects.Operation) {
	at := slices.Index(s.values, o.Value)
	switch o.Action {
	case objects.Add:
		s.number += o.Number
	case objects.Count:
		o.Number = s.number
	case objects.Insert:
		if at < 0 {
			s.values = append(s.values, o.Value)
		}
	case objects.Remove:
		if at >= 0 {
			s.values = slices.Delete(s.values, at, at+1)
		}
	case objects.Contains:
		o.Yes = at >= 0
	case objects.Enqueue, objects.Append:
		s.values = append(s.values, o.Value)
	case objects.Dequeue:
		o.Yes = len(s.values) > 0
		if o.Yes {
			o.Value, s.values = s.values[0], s.values[1:]
		}
	case objects.Members, objects.Read:
		o.Values = slices.Clone(s.values)
	case objects.Acquire:
		o.Yes = s.owner == ""
		if o.Yes {
			s.owner = o.Value
		}
	case objects.Release:
		s.owner = ""
	}
}

// simulate lets clients use one object. Each operation takes effect somewhere between its call and
// its return; lost ones have no answer, and may have none.
func simulate(r *rand.Rand, m objects.Model, clients, operations int, lost float64, repeat bool) []objects.Operation {
	actions := map[objects.Model][]objects.Action{
		objects.Counter: {objects.Add, objects.Add, objects.Count},
		objects.Set:     {objects.Insert, objects.Insert, objects.Members, objects.Remove, objects.Contains},
		objects.Queue:   {objects.Enqueue, objects.Dequeue},
		objects.Lock:    {objects.Acquire, objects.Release},
		objects.List:    {objects.Append, objects.Read},
	}[m]
	if m == objects.Set && r.IntN(2) == 0 {
		actions = actions[:3] // nothing is removed
	}
	var object simulated
	w := workload{clients: clients, operations: operations, unknown: lost}
	w.call = func(client, index int) objects.Operation {
		o := objects.Operation{Object: "o", Action: actions[r.IntN(len(actions))], Value: fmt.Sprint("v", index)}
		if repeat {
			o.Value = fmt.Sprint("v", r.IntN(3))
		}
		switch o.Action {
		case objects.Add:
			o.Value, o.Number = "", int64(r.IntN(5)-1)
		case objects.Acquire, objects.Release:
			o.Action, o.Value = objects.Acquire, fmt.Sprint("client", client)
			if object.owner == o.Value {
				o.Action = objects.Release
			}
		case objects.Remove, objects.Contains:
			o.Value = fmt.Sprint("v", r.IntN(index+1))
		}
		return o
	}
	w.execute = func(o *objects.Operation, _ bool) bool {
		object.do(o)
		return true
	}
	return w.run(r)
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
	rapid.Check(t, func(t *rapid.T) {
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
