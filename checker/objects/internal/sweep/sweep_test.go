package sweep_test

import (
	"context"
	"flag"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/objects/internal/sweep"
)

var scale = flag.Int("scale", 1, "multiplies the number of random histories")

func steps(n int64) *budget.Budget { return budget.New(context.Background(), n, 0, nil) }

// apply runs an operation on a counter, or on a set whose members are the bits of the value. It
// reports whether a read returned the right result, and corrects the result.
func apply(set bool, value int64, o *sweep.Op) (next int64, fits bool) {
	switch {
	case !set && !o.Read:
		return value + o.Number, true
	case !o.Read && o.Present:
		return value | 1<<o.Element, true
	case !o.Read:
		return value &^ (1 << o.Element), true
	case o.Element != sweep.All:
		was := o.Present
		o.Present = value>>o.Element&1 != 0
		return value, was == o.Present
	}
	fits, o.Number, o.Members = o.Number == value, value, nil
	for v := int32(0); set && value>>v > 0; v++ {
		if value>>v&1 != 0 {
			o.Members = append(o.Members, v)
		}
	}
	return value, fits
}

// randomHistory runs operations in order, and gives each a random interval around its turn. A few
// reads see a wrong value.
func randomHistory(r *rand.Rand, set bool) []sweep.Op {
	ops, value := make([]sweep.Op, 4+r.IntN(14)), int64(0)
	spread, amounts := 1+r.Int64N(50), [][]int64{{1, 2, 3}, {1, 2, 4, 7, 12, 20}, {-2, -1, 1, 3}}[r.IntN(3)]
	for i := range ops {
		o := &ops[i]
		*o = sweep.Op{Call: int64(10*i) - r.Int64N(spread), Return: int64(10*i+1) + r.Int64N(spread), Read: r.IntN(2) == 0, Element: sweep.All}
		if set && (!o.Read || r.IntN(3) == 0) {
			o.Element, o.Present = r.Int32N(3), r.IntN(2) == 0
		}
		o.Number = amounts[r.IntN(len(amounts))]
		switch {
		case o.Read && r.IntN(6) == 0:
			apply(set, value^1<<r.IntN(3), o)
		case !o.Read && r.IntN(5) == 0:
			o.Return = sweep.Never
			if r.IntN(2) == 0 {
				continue
			}
			fallthrough
		default:
			value, _ = apply(set, value, o)
		}
	}
	slices.SortStableFunc(ops, func(a, b sweep.Op) int { return int(a.Call - b.Call) })
	return ops
}

// linearizable tries all orders.
func linearizable(set bool, ops []sweep.Op, done, value int64, failed map[[2]int64]bool) bool {
	horizon := sweep.Never
	for i := range ops {
		if done>>i&1 == 0 {
			horizon = min(horizon, ops[i].Return)
		}
	}
	if horizon == sweep.Never || failed[[2]int64{done, value}] {
		return horizon == sweep.Never
	}
	for i, o := range ops {
		if done>>i&1 == 0 && o.Call <= horizon {
			if next, fits := apply(set, value, &o); fits && linearizable(set, ops, done|1<<i, next, failed) {
				return true
			}
		}
	}
	failed[[2]int64{done, value}] = true
	return false
}

// Goal: SWEEP-1 and SWEEP-2, the verdict is exact however often the search commits and retreats,
// and no window of a linearizable history is impossible. Method: stages of a few operations, and a
// brute force.
func TestAgreesWithBruteForce(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	verdicts, refuted := map[bool]int{}, 0
	for n := range 2000 * *scale {
		set := n%3 == 0
		ops := randomHistory(r, set)
		legal := linearizable(set, ops, 0, 0, map[[2]int64]bool{})
		result := sweep.InStages(set, ops, steps(1e7), 1+r.Int32N(10))
		if !result.Decided || legal != (result.Core == nil) {
			t.Fatalf("the brute force says %v, but the result is %+v for %+v", legal, result, ops)
		}
		verdicts[legal]++
		if at := r.IntN(len(ops)); ops[at].Read && ops[at].Element == sweep.All &&
			sweep.WindowIsImpossible(set, ops, at, ops[at].Return+r.Int64N(150), steps(1e7)) {
			require.False(t, legal, "%+v", ops)
			refuted++
		}
	}
	require.Greater(t, min(verdicts[true], verdicts[false], refuted), 50)
}

// Goal: SWEEP-1, the replay rejects an order that omits an operation, breaks real time, or gives a
// read the wrong value.
func TestReplayRejectsWrongOrders(t *testing.T) {
	ops := []sweep.Op{{Call: 1, Return: 2, Number: 1}, {Call: 3, Return: 6, Number: 2}, {Call: 4, Return: 5, Number: 3, Read: true}}
	require.True(t, sweep.ReplayCounter(ops, 0, 1, 2))
	for _, order := range [][]int32{{0, 1}, {1, 0, 2}, {0, 2, 1}, {0, 1, 2, 1}} {
		require.False(t, sweep.ReplayCounter(ops, order...), "%v", order)
	}
}

// concurrentAdditions returns n large additions that all overlap a read of every other addition.
func concurrentAdditions(n int64, sign func(i int64) int64) []sweep.Op {
	r := rand.New(rand.NewPCG(2, 2))
	var ops []sweep.Op
	read := sweep.Op{Call: n, Return: n + 1, Read: true, Element: sweep.All}
	for i := range n {
		ops = append(ops, sweep.Op{Call: i, Return: 1000 + i, Number: sign(i) * (1 + r.Int64N(1<<54))})
		read.Number += i % 2 * ops[i].Number
	}
	return append(ops, read)
}

// Goal: SWEEP-2, subsets of many different amounts are found, and are ruled out, without trying
// each.
func TestMeetsInTheMiddle(t *testing.T) {
	ops := concurrentAdditions(26, func(int64) int64 { return 1 })
	require.Equal(t, sweep.Result{Decided: true}, sweep.Counter(ops, steps(100_000), 1<<30))
	ops[26].Number++
	require.Equal(t, sweep.Result{Decided: true, Core: []int{26}}, sweep.Counter(ops, steps(100_000), 1<<30))
}

// Goal: SWEEP-3, a hopeless search ends undecided at its step limit or its memory limit.
func TestStopsAtItsLimits(t *testing.T) {
	b := steps(20_000)
	require.Zero(t, sweep.Counter(concurrentAdditions(70, func(int64) int64 { return 1 }), b, 1<<30))
	require.ErrorIs(t, b.Err(), budget.ErrSteps)
	b = steps(1e7)
	require.Zero(t, sweep.Counter(concurrentAdditions(70, func(i int64) int64 { return 1 - i%3/2*2 }), b, 1<<18))
	require.ErrorIs(t, b.Err(), budget.ErrMemory)
}
