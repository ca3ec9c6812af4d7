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

// queueHistory runs a workload on a correct queue. choose returns the operation with an index.
func queueHistory(r *rand.Rand, w workload, choose func(index int) objects.Operation) []objects.Operation {
	var queue []string
	w.call = func(_, index int) objects.Operation { return choose(index) }
	w.execute = func(o *objects.Operation, _ bool) bool {
		switch {
		case o.Action == objects.Enqueue:
			queue = append(queue, o.Value)
		case o.Action == objects.Drain:
			o.Values, queue = queue, nil
		case len(queue) > 0:
			o.Yes, o.Value, queue = true, queue[0], queue[1:]
		}
		return true
	}
	return w.run(r)
}

// smallQueueHistory returns a history that may have been corrupted. Unless alphabet is 0, it limits
// the number of distinct values.
func smallQueueHistory(r *rand.Rand, alphabet int) []objects.Operation {
	w := workload{clients: 1 + r.IntN(4), operations: 2 + r.IntN(9), unknown: []float64{0, 0.15, 0.4}[r.IntN(3)]}
	drains := r.IntN(3)
	ops := queueHistory(r, w, func(index int) objects.Operation {
		if alphabet > 0 {
			index = r.IntN(alphabet)
		}
		switch n := r.IntN(10); {
		case n < drains:
			return objects.Operation{Action: objects.Drain}
		case n < 5:
			return objects.Operation{Action: objects.Dequeue}
		}
		return objects.Operation{Action: objects.Enqueue, Value: string(rune('a' + index))}
	})
	for r.IntN(2) == 0 {
		switch a, b := &ops[r.IntN(len(ops))], &ops[r.IntN(len(ops))]; {
		case a.Action == objects.Dequeue && b.Action == objects.Dequeue:
			a.Yes, a.Value, b.Yes, b.Value = b.Yes, b.Value, a.Yes, a.Value
		case a.Action == objects.Dequeue:
			a.Yes, a.Value = b.Value != "" && r.IntN(2) == 0, b.Value
		case a.Action == objects.Drain && len(a.Values) > 0:
			i := r.IntN(len(a.Values))
			a.Values = slices.Delete(slices.Clone(a.Values), i, i+1)
		case a.Action == objects.Drain && b.Value != "":
			a.Values = []string{b.Value}
		}
	}
	return disturbTimes(r, ops)
}

// Goal: OBJ-1 and OBJ-5, a queue with unique values is decided exactly and without a search, and
// one with repeated values is decided correctly. Method: compare with a brute force on small
// histories with drains, unknown outcomes, changed answers and changed times.
func TestQueueAgreesWithBruteForce(t *testing.T) {
	r := rand.New(rand.NewPCG(1, uint64(*referenceScale)))
	var unique, repeated referenceTally
	for range 1500 * *referenceScale {
		unique.compare(t, objects.Queue, smallQueueHistory(r, 0))
		repeated.compare(t, objects.Queue, smallQueueHistory(r, 1+r.IntN(5)))
	}
	t.Logf("unique values: %+v, repeated values: %+v", unique, repeated)
	require.Zero(t, unique.searched)
	require.Greater(t, min(unique.legal, unique.illegal, repeated.legal, repeated.illegal), 150)
	require.Positive(t, repeated.searched)
}

// scripted builds a history from words such as "enqueue:a", "dequeue:" (empty), "drain:a,b",
// "acquire:a" and "refused:a" (a failed acquire). The operations run one after the other. A suffix
// "?" makes the outcome unknown, and a suffix "+" delays the return until the next "." word.
func scripted(script string) (ops []objects.Operation) {
	var open []int
	for i, word := range strings.Fields(script) {
		now := int64(2 * i)
		if word == "." {
			ops[open[0]].Return, open = now, open[1:]
			continue
		}
		action, value, _ := strings.Cut(strings.TrimRight(word, "?+"), ":")
		o := objects.Operation{Action: objects.Action(action), Value: value, Yes: value != "", Call: now, Return: now + 1}
		switch action {
		case "refused":
			o.Action, o.Yes = objects.Acquire, false
		case "drain":
			o.Value, o.Values = "", strings.FieldsFunc(value, func(r rune) bool { return r == ',' })
		}
		switch word[len(word)-1] {
		case '?':
			o.Return = objects.Never
		case '+':
			open = append(open, len(ops))
		}
		ops = append(ops, o)
	}
	return ops
}

// scriptedCase is a history with a part of its finding and the number of operations that
// the finding lists. An empty why means that the history is correct.
type scriptedCase struct {
	script, why string
	listed      int
}

func checkScripted(t *testing.T, m objects.Model, cases []scriptedCase) {
	for _, c := range cases {
		t.Run(c.script, func(t *testing.T) {
			f := storeFinding(t, m, scripted(c.script), withoutSearch)
			require.Equal(t, c.why == "", f == nil, "%+v", f)
			if f != nil {
				require.Contains(t, f.Why, c.why)
				require.Len(t, f.Operations, c.listed)
			}
		})
	}
}

// Goal: OBJ-4, each kind of violation of a queue has its own sentence and few operations. Method:
// one minimal history for each, next to similar histories that are correct.
func TestQueueFindings(t *testing.T) {
	checkScripted(t, objects.Queue, []scriptedCase{
		{"dequeue:a", `"a" was taken from the queue, but nobody had added it`, 1},
		{"dequeue:a enqueue:a?", `"a" was taken from the queue before it was added`, 2},
		{"enqueue:a dequeue:a drain:a", `"a" was taken from the queue twice, but added once`, 3},
		{"enqueue:a dequeue:a dequeue:a enqueue:a", "dequeued 2 times when it had been enqueued only once", 3},
		{"enqueue:a enqueue:b dequeue:b dequeue:a", `reordered two values: "a" was enqueued before "b"`, 4},
		{"enqueue:a+ enqueue:b . dequeue:b dequeue:a", "", 0},
		{"enqueue:a enqueue:b dequeue:b", `"a" was lost: it was enqueued before "b"`, 3},
		{"enqueue:a enqueue:b dequeue:b dequeue?", `"a" was lost`, 3},
		{"dequeue? enqueue:a enqueue:b dequeue:b", "", 0},
		{"dequeue? enqueue:a enqueue:b enqueue:c dequeue:c", "2 values are missing by then, and dequeues with an unknown outcome account for at most 1", 5},
		{"drain? enqueue:a enqueue:b enqueue:c dequeue:c", "", 0},
		{"enqueue:a enqueue:b drain:a", `"b" was lost: it was enqueued and never dequeued, but a drain emptied the queue`, 2},
		{"enqueue:a enqueue:b drain:b,a", "", 0},
		{"drain:b+ enqueue:a+ . . enqueue:b", `"b" was taken from the queue before`, 2},
		{"enqueue:a enqueue:b enqueue:c drain:a,c+ dequeue:b .", "", 0},
		{"enqueue:a dequeue: dequeue:a", `found the queue empty, but "a" was certainly still in it`, 3},
		{"enqueue:a dequeue:+ enqueue:b dequeue:a . dequeue:b", `one of these values: "a", "b"`, 5},
		{"enqueue:a dequeue:+ dequeue:a enqueue:b . dequeue:b", "", 0},
		{"enqueue:a? enqueue:b enqueue:a dequeue:b dequeue:a dequeue:", "", 0},
		{"enqueue:x enqueue:x enqueue:a enqueue:b dequeue:b", `"a" was lost`, 3},
	})
}

// largeQueueHistory has 32 clients, and 1% unknown outcomes. With a backlog, nearly all enqueues
// precede the dequeues. If broken is set, two dequeues far apart exchange their values.
func largeQueueHistory(operations int, backlog, broken bool) []objects.Operation {
	r := rand.New(rand.NewPCG(2, 0))
	ops := queueHistory(r, workload{clients: 32, operations: operations, unknown: 0.01}, func(index int) objects.Operation {
		enqueue := r.IntN(2) == 0
		if backlog {
			enqueue = index < operations/2 != (r.IntN(20) == 0)
		}
		if enqueue {
			return objects.Operation{Action: objects.Enqueue, Value: strconv.Itoa(index)}
		}
		return objects.Operation{Action: objects.Dequeue}
	})
	if broken {
		dequeueAfter := func(i int) *objects.Operation {
			return &ops[i+slices.IndexFunc(ops[i:], func(o objects.Operation) bool { return o.Yes })]
		}
		a, b := dequeueAfter(operations*8/10), dequeueAfter(operations*9/10)
		a.Value, b.Value = b.Value, a.Value
	}
	return ops
}

// Goal: OBJ-5, long histories of a queue need no search, with or without a backlog.
func TestLargeQueuesNeedNoSearch(t *testing.T) {
	for _, backlog := range []bool{false, true} {
		for _, broken := range []bool{false, true} {
			requireFastVerdict(t, objects.Queue, largeQueueHistory(10_000, backlog, broken), broken)
		}
	}
}

// Goal: a history in which producers occasionally repeat a value, as retries do, needs no search.
func TestRetriedEnqueuesNeedNoSearch(t *testing.T) {
	r, value := rand.New(rand.NewPCG(6, 0)), 0
	ops := queueHistory(r, workload{clients: 8, operations: 10_000, unknown: 0.02}, func(index int) objects.Operation {
		if r.IntN(2) == 0 {
			return objects.Operation{Action: objects.Dequeue}
		}
		if r.IntN(50) > 0 {
			value = index
		}
		return objects.Operation{Action: objects.Enqueue, Value: strconv.Itoa(value)}
	})
	requireFastVerdict(t, objects.Queue, ops, false)
}

func requireFastVerdict(t testing.TB, m objects.Model, ops []objects.Operation, broken bool) {
	f := storeFinding(t, m, ops, withoutSearch)
	require.Equal(t, broken, f != nil, "%+v", f)
}
