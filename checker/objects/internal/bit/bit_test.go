package bit_test

import (
	"context"
	"flag"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/objects/internal/bit"
)

var scale = flag.Int("scale", 1, "multiplies the number of random histories")

var register = porcupine.Model{
	Init: func() any { return false },
	Step: func(state, input, _ any) (bool, any) {
		o := input.(bit.Op)
		return o.Write || state == o.Value, o.Value
	},
}

// Goal: the check is exact. Method: arbitrary histories with short and long operations, equal times
// and unknown outcomes are compared with Porcupine.
func TestAgreesWithPorcupine(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	var checker bit.Checker
	verdicts := map[bool]int{}
	for range 1500 * *scale {
		var ops []bit.Op
		var history []porcupine.Operation
		now := int64(0)
		for i := range 3 + r.IntN(16) {
			now += r.Int64N(5)
			o := bit.Op{Call: now, Return: now + 1 + r.Int64N([]int64{2, 8, 30}[r.IntN(3)]), Write: r.IntN(2) == 0, Value: r.IntN(2) == 0}
			if o.Write && r.IntN(8) == 0 {
				o.Return = bit.Never
			}
			ops, history = append(ops, o), append(history, porcupine.Operation{ClientId: i, Input: o, Call: o.Call, Return: o.Return})
		}
		failed, decided := checker.Check(ops, budget.New(context.Background(), 1e6, 0, nil))
		legal := porcupine.CheckOperations(register, history)
		if !decided || legal != (failed < 0) {
			t.Fatalf("Porcupine says %v, but the result is %d, %v for %+v", legal, failed, decided, ops)
		}
		verdicts[legal]++
	}
	require.Greater(t, min(verdicts[true], verdicts[false]), 300)
}

// Goal: a stale read in a long history is shown with the write that it missed.
func TestExplainsALongHistory(t *testing.T) {
	var ops []bit.Op
	for i := range int64(500) {
		ops = append(ops, bit.Op{Call: 2 * i, Return: 2*i + 1, Write: true, Value: i%2 == 0})
	}
	ops = append(ops, bit.Op{Call: 1000, Return: 1001, Value: true})
	var checker bit.Checker
	b := budget.New(context.Background(), 1e6, 0, nil)
	failed, decided := checker.Check(ops, b)
	require.True(t, decided)
	require.Equal(t, []int{494, 496, 498, 499, 500}, slices.Sorted(slices.Values(checker.Explain(ops, failed, b))))
}
