package objects_test

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/internal/checkertest"
	"github.com/holdfastdb/holdfast/checker/objects"
)

var countsScale = flag.Int("counter-set-scale", 1, "multiplies the number of random histories of counters and sets")

func counterAdd(n int64) objects.Operation { return objects.Operation{Action: objects.Add, Number: n} }

func counterRead(n int64) objects.Operation {
	return objects.Operation{Action: objects.Count, Number: n}
}

func outcomeUnknown(o objects.Operation) objects.Operation {
	o.Return = objects.Never
	return o
}

// counterWorkloads give the amount of the n-th operation.
var counterWorkloads = []struct {
	name   string
	amount func(r *rand.Rand, n int) int64
}{
	{"ones", func(*rand.Rand, int) int64 { return 1 }},
	{"small", func(r *rand.Rand, _ int) int64 { return r.Int64N(5) }},
	{"consecutive", func(_ *rand.Rand, n int) int64 { return int64(n + 1) }},
	{"random", func(r *rand.Rand, _ int) int64 { return r.Int64N(1e9) }},
	{"up-and-down", func(r *rand.Rand, _ int) int64 { return 2*r.Int64N(2) - 1 }},
	{"signed", func(r *rand.Rand, _ int) int64 { return r.Int64N(11) - 5 }},
	{"minus-threes", func(*rand.Rand, int) int64 { return -3 }},
	{"negative", func(r *rand.Rand, _ int) int64 { return -r.Int64N(4) }},
	{"huge", func(r *rand.Rand, _ int) int64 { return []int64{math.MaxInt64, math.MinInt64, 1 << 61, -1}[r.IntN(4)] }},
}

// counterHistory runs clients against an atomic counter. Half of the operations are reads.
func counterHistory(r *rand.Rand, run storeRun, amount func(*rand.Rand, int) int64) []objects.Operation {
	var value int64
	run.request = func(n int) objects.Operation {
		if r.IntN(2) == 0 {
			return counterRead(0)
		}
		return counterAdd(amount(r, n))
	}
	run.step = func(o *objects.Operation, _ int) bool {
		if o.Action == objects.Add {
			value += o.Number
		} else {
			o.Number = value
		}
		return true
	}
	return run.history(r)
}

func applyToCounter(state string, o *objects.Operation) (string, bool) {
	value, _ := strconv.ParseInt(state, 10, 64)
	if o.Action == objects.Add {
		return strconv.FormatInt(value+o.Number, 10), true
	}
	return state, o.Return != objects.Never && o.Number == value
}

// smallRun returns the settings for a history that a brute force can decide.
func smallRun(r *rand.Rand) storeRun {
	return storeRun{clients: 1 + r.IntN(6), operations: 2 + r.IntN(13), unknown: []float64{0, 0.1, 0.4}[r.IntN(3)]}
}

// coarsenTimes sometimes rounds the times of a history, so that some of them are equal.
func coarsenTimes(r *rand.Rand, ops []objects.Operation) {
	if r.IntN(8) > 0 {
		return
	}
	for i := range ops {
		ops[i].Call /= 4
		if ops[i].Return != objects.Never {
			ops[i].Return = ops[i].Return/4 + 1
		}
	}
}

// requireSameVerdict compares the check of a small history with a brute force, and checks that the
// levels agree with each other. It returns the finding, if there is one.
func requireSameVerdict(t *testing.T, m objects.Model, ops []objects.Operation, legal bool) *objects.Finding {
	f := storeFinding(t, m, ops, objects.Options{})
	if legal != (f == nil) {
		t.Fatalf("the brute force says %v, but the finding is %+v\n%v", legal, f, describeHistory(ops))
	}
	weak, err := objects.Check(m, ops, objects.Options{Consistency: consistency.Eventual})
	require.NoError(t, err)
	if legal && len(weak.Findings) > 0 {
		t.Fatalf("linearizable, but not eventually consistent: %s\n%v", weak.Findings[0].Why, describeHistory(ops))
	}
	if f != nil {
		require.NotEmpty(t, f.Operations)
		require.Equal(t, len(weak.Findings)+len(weak.Undecided) == 0, f.Satisfies == consistency.Eventual)
	}
	return f
}

// Goal: OBJ-1, counters are decided exactly, whatever their amounts. Method: small histories of an
// atomic counter, most of them with changed reads, are compared with a brute force.
func TestCounterAgreesWithBruteForce(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for _, w := range counterWorkloads {
		verdicts := map[bool]int{}
		for range 300 * *countsScale {
			ops := counterHistory(r, smallRun(r), w.amount)
			for range r.IntN(4) {
				if o, other := &ops[r.IntN(len(ops))], &ops[r.IntN(len(ops))]; o.Action == objects.Count {
					o.Number = []int64{other.Number, o.Number + other.Number, o.Number - other.Number, o.Number + 1}[r.IntN(4)]
					o.Final = r.IntN(4) == 0
				}
			}
			coarsenTimes(r, ops)
			legal := storeLinearizable(ops, applyToCounter)
			requireSameVerdict(t, objects.Counter, ops, legal)
			verdicts[legal]++
		}
		require.Greater(t, min(verdicts[true], verdicts[false]), 30, w.name)
	}
}

// Goal: each rule for counters names the reads at fault and says what they should have returned.
func TestCounterFindings(t *testing.T) {
	slow := func(n int64) objects.Operation { return storeDuring(n, 1000+n, counterAdd(n)) }
	storeCases(t, objects.Counter, map[string]storeCase{
		"lost": {
			ops: []objects.Operation{counterAdd(2), outcomeUnknown(counterAdd(3)), counterRead(0)},
			why: "the counter was 0, but all that had been added by then makes 2 to 5", core: []int64{2},
		},
		"late": {ops: []objects.Operation{outcomeUnknown(counterAdd(3)), counterRead(0), counterRead(3)}},
		"backwards": {
			ops: []objects.Operation{outcomeUnknown(counterAdd(3)), counterRead(3), counterRead(0)},
			why: "the counter went from 3 to 0, but the additions between the two reads change it by 0 to 3", core: []int64{1, 2},
		},
		"backlog": {
			ops: []objects.Operation{outcomeUnknown(counterAdd(1)), counterRead(1), storeDuring(30, 48, counterAdd(1)), counterRead(1), counterRead(1)},
			why: "the counter was 1, but earlier reads and the additions after them make it at least 2", core: []int64{1, 4},
		},
		"half an addition": {
			ops: []objects.Operation{slow(2), slow(4), counterRead(3)},
			why: "the counter was 3, but every addition is a multiple of 2", core: []int64{2},
		},
		"no order": {
			ops: []objects.Operation{slow(1), slow(2), counterRead(0), counterRead(1), counterRead(2), counterRead(3)},
			why: "the additions cannot take effect in any order that explains these reads", core: []int64{3, 4},
		},
		"wraps around": {ops: []objects.Operation{counterAdd(math.MaxInt64), counterAdd(1), counterRead(math.MinInt64)}},
	})
}

// stepsOf checks one object, which must be decided, and returns its finding and the steps it took.
func stepsOf(t testing.TB, m objects.Model, ops []objects.Operation) (*objects.Finding, int64) {
	var progress budget.Progress
	f := storeFinding(t, m, ops, objects.Options{Progress: &progress})
	_, _, steps := progress.Counts()
	return f, steps
}

// lateRead returns the index of an answered read near the end of a history.
func lateRead(ops []objects.Operation, action objects.Action) int {
	from := len(ops) * 9 / 10
	return from + slices.IndexFunc(ops[from:], func(o objects.Operation) bool { return o.Action == action && o.Return != objects.Never })
}

// largeCounterHistory has 1% unknown outcomes. If it is broken, one read is stale or, where amounts
// of both signs could explain that, far too high.
func largeCounterHistory(operations, workload int, broken bool) []objects.Operation {
	w, run := counterWorkloads[workload], storeRun{clients: 32, operations: operations, unknown: 0.01}
	if w.name == "signed" {
		run.clients = 10
	}
	ops := counterHistory(rand.New(rand.NewPCG(2, 2)), run, w.amount)
	if at := lateRead(ops, objects.Count); broken && (w.name == "signed" || w.name == "up-and-down") {
		ops[at].Number += int64(operations / 50)
	} else if broken {
		ops[at].Number = ops[lateRead(ops[:at-100], objects.Count)].Number
	}
	return ops
}

// Goal: long histories of busy counters are decided in a few steps for each operation.
func TestLongCountersAreDecided(t *testing.T) {
	const operations = 5000
	for k, w := range counterWorkloads[:6] {
		for _, broken := range []bool{false, true} {
			f, steps := stepsOf(t, objects.Counter, largeCounterHistory(operations, k, broken))
			require.Equal(t, broken, f != nil, w.name)
			require.Less(t, steps, int64(15*operations), w.name)
		}
	}
}

// Goal: a violation that breaks no rule is found deep in a long history, and is shown with few
// reads. Method: one read is off by one, which no subset of the large amounts explains.
func TestCounterSearchFindsALateViolation(t *testing.T) {
	ops := counterHistory(rand.New(rand.NewPCG(3, 3)), storeRun{clients: 8, operations: 10_000}, counterWorkloads[3].amount)
	at := lateRead(ops, objects.Count)
	for slices.ContainsFunc(ops, func(o objects.Operation) bool { return o.Call != ops[at].Call && o.Number == ops[at].Number }) {
		at += 1 + slices.IndexFunc(ops[at+1:], func(o objects.Operation) bool { return o.Action == objects.Count })
	}
	ops[at].Number++
	f, steps := stepsOf(t, objects.Counter, ops)
	require.NotNil(t, f)
	require.Contains(t, f.Why, "cannot take effect in any order")
	require.Contains(t, f.Operations, ops[at])
	require.LessOrEqual(t, len(f.Operations), 3)
	require.Less(t, steps, int64(200_000))
}

// BenchmarkMillionCounter checks a million operations with 1% unknown outcomes. There are 32
// clients, except for the signed amounts, which have 10.
func BenchmarkMillionCounter(b *testing.B) {
	for k, w := range counterWorkloads[:6] {
		for _, broken := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s/violation=%v", w.name, broken), func(b *testing.B) {
				benchmarkVerdict(b, objects.Counter, largeCounterHistory(1_000_000, k, broken), broken)
			})
		}
	}
}

func benchmarkVerdict(b *testing.B, m objects.Model, ops []objects.Operation, broken bool) {
	checkertest.BenchmarkCPU(b, func() {
		f, steps := stepsOf(b, m, ops)
		require.Equal(b, broken, f != nil)
		b.ReportMetric(float64(steps), "steps/op")
	})
}
