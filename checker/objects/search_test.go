package objects_test

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/objects"
)

// Goal: OBJ-1 and OBJ-4, the search with its reductions agrees with Porcupine, and its findings
// are contradictions. Method: small histories of each model, half of them with a changed answer.
func TestSearchAgreesWithPorcupine(t *testing.T) {
	r := rand.New(rand.NewPCG(4, uint64(*referenceScale)))
	for _, m := range simulatedModels {
		violations := 0
		for range 150 * *referenceScale {
			ops := simulate(r, m, 1+r.IntN(4), 4+r.IntN(9), []float64{0, 0.3}[r.IntN(2)], r.IntN(2) == 0)
			if r.IntN(2) == 0 {
				spoil(r, ops)
			}
			legal, decided := objects.SearchAlone(ops, fewSteps)
			if !decided {
				continue
			}
			result := objects.CheckBySearch(t.Context(), m, ops, objects.Options{})
			require.Empty(t, result.Undecided)
			require.Equal(t, legal, len(result.Findings) == 0, "%v", describeHistory(ops))
			if !legal {
				violations++
				checkCore(t, ops, &result.Findings[0])
			}
		}
		require.Positive(t, violations, m)
	}
}

// Goal: the search knows the actions of strings, and keeps an unknown append whose value no answer
// lists by itself.
func TestSearchOfStrings(t *testing.T) {
	for script, legal := range map[string]bool{
		"get: append:a append:b? get:ab put:c append:d get:cd": true,
		"put:a? append:b get:ab":                               true,
		"append:a append:b get:ba":                             false,
		"append:a put:b get:ab":                                false,
	} {
		r := objects.CheckBySearch(t.Context(), objects.String, scripted(script), objects.Options{})
		require.Empty(t, r.Undecided, script)
		require.Equal(t, legal, len(r.Findings) == 0, script)
	}
}

// hardQueue returns a history that no rule decides, and whose search has 2^60 configurations:
// concurrent enqueues of two repeated values, of which one copy is lost.
func hardQueue() []objects.Operation {
	var in, out string
	for range 60 {
		in, out = in+"enqueue:a+ enqueue:b+ . . ", out+"dequeue:a dequeue:b "
	}
	return scripted(in + "enqueue:a " + out + "dequeue:")
}

// endingContext ends after it has been polled a number of times, or lets time pass at that point.
type endingContext struct {
	context.Context
	polls int
	end   func()
}

func (c *endingContext) Err() error {
	c.polls--
	if c.polls == 0 {
		c.end()
	}
	return c.Context.Err()
}

// Goal: OBJ-2 and OBJ-7, each bound ends the search promptly, is reported as the reason, and leaves
// no goroutine. Method: count the steps of a hopeless search, in a bubble with a virtual clock.
func TestSearchStopsAtEachBound(t *testing.T) {
	interrupted := errors.New("interrupted")
	for reason, o := range map[error]objects.Options{
		budget.ErrSteps:   {MaxSteps: 10_000},
		budget.ErrMemory:  {MaxSteps: math.MaxInt, MaxMemory: 1 << 18},
		budget.ErrTimeout: {MaxSteps: math.MaxInt, Timeout: time.Second},
		interrupted:       {MaxSteps: math.MaxInt},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			end := func() { time.Sleep(time.Minute) }
			if errors.Is(reason, interrupted) {
				end = func() { cancel(interrupted) }
			}
			o.Progress = &budget.Progress{}
			ops := hardQueue()
			r, err := objects.CheckContext(&endingContext{ctx, 3, end}, objects.Queue, ops, o)
			require.NoError(t, err)
			require.Equal(t, []string{""}, r.Undecided)
			require.ErrorIs(t, r.Stopped[""], reason)
			require.Contains(t, r.Case().Undecided[0], reason.Error())
			done, total, steps := o.Progress.Counts()
			require.Equal(t, []int64{int64(len(ops)), int64(len(ops))}, []int64{done, total})
			require.Less(t, steps, int64(50_000))
		})
	}
}

// Goal: OBJ-4 and OBJ-7, a violation that the search has found survives the end of the budget, and
// its finding is short. Method: a long sequential history with a wrong last answer, with steps for
// the search but not for minimizing.
func TestFindingOfAnExhaustedSearchIsShort(t *testing.T) {
	var ops []objects.Operation
	for i := range int64(5000) {
		ops = append(ops, objects.Operation{Action: objects.Add, Number: 1, Call: 2 * i, Return: 2*i + 1})
	}
	ops[4000].Action = objects.Count
	progress := &budget.Progress{}
	r := objects.CheckBySearch(t.Context(), objects.Counter, ops, objects.Options{MaxSteps: 20_000, Progress: progress})
	require.Len(t, r.Findings, 1)
	f := r.Findings[0]
	require.Contains(t, f.Why, "no valid order up to count() = 1")
	require.Equal(t, ops[3977:4001], f.Operations)
	_, _, steps := progress.Counts()
	require.Less(t, steps, int64(100_000))
}

// Goal: the cost of the search is linear in the length of a history with little concurrency.
func TestSearchOfALongHistoryIsLinear(t *testing.T) {
	const operations = 20_000
	r := rand.New(rand.NewPCG(5, 0))
	ops := queueHistory(r, workload{clients: 2, operations: operations}, func(index int) objects.Operation {
		if index%3 == 0 {
			return objects.Operation{Action: objects.Enqueue, Value: strconv.Itoa(r.IntN(2))}
		}
		return objects.Operation{Action: objects.Dequeue}
	})
	result := objects.CheckBySearch(t.Context(), objects.Queue, ops, objects.Options{MaxSteps: 10 * operations, MaxMemory: 300 * operations})
	require.Equal(t, &objects.Result{}, result)
}

// Goal: OBJ-2, a context that has ended leaves all objects undecided, with its cause.
func TestEndedContextDecidesNothing(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	ops := scripted("enqueue:a dequeue:a dequeue? drain:")
	ops[3].Object = "other"
	r, err := objects.CheckContext(ctx, objects.Queue, ops, objects.Options{})
	require.NoError(t, err)
	require.Equal(t, &objects.Result{
		Undecided: []string{"", "other"}, Stopped: map[string]error{"": context.Canceled, "other": context.Canceled},
		Objects: 2, Answered: 3, Observed: 2,
	}, r)
}

// Goal: invalid input is an error that says what is wrong, not a verdict.
func TestInvalidInputIsRejected(t *testing.T) {
	backwards := scripted("enqueue:a")
	backwards[0].Return, backwards[0].Position.Line = -1, 7
	for _, c := range []struct {
		model objects.Model
		ops   []objects.Operation
		o     objects.Options
		want  string
	}{
		{"stack", nil, objects.Options{}, `unknown model "stack"`},
		{objects.Queue, nil, objects.Options{Consistency: consistency.Eventual}, `cannot be checked at the level "eventual"`},
		{objects.Queue, nil, objects.Options{MaxMemory: -1}, "must not be negative"},
		{objects.Queue, scripted("enqueue:a acquire:a"), objects.Options{}, `operation 2: "acquire" is not an action of the queue model`},
		{objects.Queue, backwards, objects.Options{}, "operation on line 7 ends before it begins"},
	} {
		_, err := objects.Check(c.model, c.ops, c.o)
		require.ErrorContains(t, err, c.want)
	}
}
