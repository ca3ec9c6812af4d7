package jepsen

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
)

// overlapping returns a random history of three processes with few distinct values.
func overlapping(seed uint64) string {
	rng := rand.New(rand.NewPCG(seed, 1))
	var b strings.Builder
	var open [3][2]string
	for range 12 {
		p, kind := rng.IntN(len(open)), "invoke"
		f, value := open[p][0], open[p][1]
		if f == "" {
			f, value = "read", "nil"
			if rng.IntN(3) > 0 {
				f, value = "write", []string{"nil", "1", "2", "3"}[rng.IntN(4)]
			}
			open[p] = [2]string{f, value}
		} else {
			open[p], kind = [2]string{}, []string{"ok", "ok", "ok", "fail", "info"}[rng.IntN(5)]
			switch {
			case kind == "ok" && f == "read":
				value = fmt.Sprint(rng.IntN(3))
			case kind != "ok":
				value = []string{value, "nil", ":timeout"}[rng.IntN(3)]
			}
		}
		fmt.Fprintf(&b, "{:process %d :type :%s :f :%s :value %s}\n", p, kind, f, value)
	}
	return b.String()
}

// realTime describes each operation by its meaning, its return and the number of operations that
// precede it. Histories with the same descriptions have the same real-time order.
func realTime(h *history.History) (ops []string) {
	for _, op := range h.Operations {
		before := 0
		for _, other := range h.Operations {
			if other.Return < op.Call {
				before++
			}
		}
		ops = append(ops, fmt.Sprint(op.Input, op.Outcome, op.Result, op.Return, before))
	}
	slices.Sort(ops)
	return ops
}

// Goal: EDN-6, a history without processes has the order that the processes would give it, or is
// rejected. Method: remove the processes from random histories, and compare.
func TestPairingWithoutProcessesInventsNoOrder(t *testing.T) {
	process := regexp.MustCompile(`:process \d`)
	accepted, rejected := 0, 0
	for seed := range uint64(2000) {
		text := overlapping(seed)
		want, err := Read(strings.NewReader(text))
		require.NoError(t, err)
		got, err := Read(strings.NewReader(process.ReplaceAllString(text, "")))
		if err != nil {
			require.ErrorContains(t, err, "may complete the invocation on line")
			rejected++
			continue
		}
		accepted++
		require.Equal(t, realTime(want), realTime(got), text)
	}
	require.Greater(t, min(accepted, rejected), 200)
}

// Goal: EDN-6, transactions without processes are paired by their micro-operations. Method: two
// that overlap, and complete in the reverse order.
func TestTransactionsArePairedByTheirValues(t *testing.T) {
	h, err := Read(strings.NewReader(`{:type :invoke :value [[:r 1] [:append 2 1]]}
		{:type :invoke :value [[:r 1 nil] [:append 2 2]]}
		{:type :ok :value [[:r 1 [5]] [:append 2 2]]}
		{:type :ok :value [[:r 1 nil] [:append 2 1]]}`))
	require.NoError(t, err)
	a, b := h.Transactions[0], h.Transactions[1]
	require.Equal(t, []int64{1, 4, 2, 3}, []int64{a.Call, a.Return, b.Call, b.Return})
	require.NotEqual(t, a.Client, b.Client)
}

// Goal: EDN-6, in a history without invocations no operation precedes another. Method: three
// completions of one process.
func TestCompletionsAloneOverlap(t *testing.T) {
	h, notes, legal := read(t, `{:process 0 :type :ok :f :read :value 2}
		{:process 0 :type :ok :f :write :value 2}
		{:process 0 :type :ok :f :read :value nil}`, Options{})
	require.True(t, legal)
	require.Contains(t, notes, "line 1: the history has no invocations")
	require.NoError(t, h.Validate())
	for _, op := range h.Operations {
		require.Greater(t, op.Return, h.Operations[2].Call)
	}
}
