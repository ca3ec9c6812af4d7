package objects_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/objects"
)

// stringHistory runs a linearizable string. Half of the operations are gets, and puts is the share
// of puts among the writes.
func stringHistory(r *rand.Rand, run storeRun, puts float64, value func(n int) string) []objects.Operation {
	text := ""
	run.request = func(n int) objects.Operation {
		switch {
		case r.IntN(2) == 0:
			return objects.Operation{Action: objects.Get}
		case r.Float64() < puts:
			return objects.Operation{Action: objects.Put, Value: value(n)}
		}
		return objects.Operation{Action: objects.Append, Value: value(n)}
	}
	run.step = func(o *objects.Operation, _ int) bool {
		if o.Action == objects.Get {
			o.Value = text
		}
		text, _ = stringModel(text, o)
		return true
	}
	return run.history(r)
}

func stringModel(state string, o *objects.Operation) (string, bool) {
	switch o.Action {
	case objects.Put:
		return o.Value, true
	case objects.Append:
		return state + o.Value, true
	}
	return state, o.Return != objects.Never && state == o.Value
}

func stringUnique(n int) string { return "x " + strconv.Itoa(n) + " y" }

// stringSpoil changes the answer or the time of an operation.
func stringSpoil(r *rand.Rand, ops []objects.Operation) {
	o, other := &ops[r.IntN(len(ops))], &ops[r.IntN(len(ops))]
	switch {
	case o.Action != objects.Get || r.IntN(4) == 0:
		o.Call, o.Return, other.Call, other.Return = other.Call, other.Return, o.Call, o.Return
	case other.Action != objects.Append:
		o.Value = other.Value
	case r.IntN(2) == 0:
		o.Value = strings.Replace(o.Value, other.Value, "", 1)
	default:
		o.Value += other.Value
	}
}

// Goal: OBJ-1 and OBJ-4 for strings, and that no violation is missed. Method: small histories, most
// of them spoiled, against a brute force. The values are unique, or repeated, or prefixes and
// concatenations of each other, or empty. The operations of a finding about unique values must
// contradict each other when all other answers are forgotten. A low step limit may leave a history
// undecided, but must not change its verdict.
func TestStringAgreesWithBruteForce(t *testing.T) {
	violations, alternatives := 0, 0
	for seed := range 3000 * *storeRunScale {
		r := rand.New(rand.NewPCG(uint64(seed), 2))
		from := func(values ...string) func(int) string {
			return func(int) string { return values[r.IntN(len(values))] }
		}
		binary := func(n int) string { return strconv.FormatInt(int64(n), 2) }
		value := []func(int) string{stringUnique, binary, from("a", "b", "c"), from("", "a", "b", "ab", "aa", "ba")}[seed%4]
		run := storeRun{clients: 1 + r.IntN(5), operations: 2 + r.IntN(11), unknown: 0.3 * float64(r.IntN(2))}
		ops := stringHistory(r, run, r.Float64(), value)
		for range r.IntN(3) {
			stringSpoil(r, ops)
		}
		f := storeFinding(t, objects.String, ops, objects.Options{})
		require.Equal(t, storeLinearizable(ops, stringModel), f == nil, "seed %d: %+v", seed, f)
		limited, err := objects.Check(objects.String, ops, objects.Options{MaxSteps: 1 + r.IntN(500)})
		require.NoError(t, err)
		require.True(t, len(limited.Undecided) > 0 || (f == nil) == (len(limited.Findings) == 0), "seed %d", seed)
		if f == nil {
			continue
		}
		violations++
		if strings.Contains(f.Why, "other writes") {
			alternatives++
		}
		require.False(t, seed%4 == 0 && storeLinearizable(storeForget(ops, f), stringModel), "seed %d: %+v", seed, f)
	}
	require.Greater(t, violations, 600)
	require.Greater(t, alternatives, 10)
}

// Goal: strings with unique values need no search. Method: a long history of 50 clients with
// unknown outcomes passes with a limit of one step, and fails once a read misses an append that a
// read before it showed.
func TestLongStringsNeedNoSearch(t *testing.T) {
	ops := stringHistory(rand.New(rand.NewPCG(1, 2)), storeRun{clients: 50, operations: 20_000, unknown: 0.01}, 0.1, stringUnique)
	require.Nil(t, storeFinding(t, objects.String, ops, objects.Options{MaxSteps: 1}))

	end := ops[len(ops)-1].Call + 1_000_000
	ops = append(ops,
		objects.Operation{Action: objects.Put, Value: "p", Call: end, Return: end + 1},
		objects.Operation{Action: objects.Append, Value: "a", Call: end + 2, Return: objects.Never},
		objects.Operation{Action: objects.Get, Value: "pa", Call: end + 3, Return: end + 4},
		objects.Operation{Action: objects.Get, Value: "p", Call: end + 5, Return: end + 6})
	f := storeFinding(t, objects.String, ops, objects.Options{MaxSteps: 1})
	require.Equal(t, ops[len(ops)-2:], f.Operations)
}

// Goal: values that repeat now and then, or that run together like undelimited numbers, are decided
// under a concurrency at which the general search fails. Method: histories of 50 clients.
func TestRealTimeResolvesAmbiguousStrings(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 2))
	for _, value := range []func(int) string{strconv.Itoa, func(int) string { return stringUnique(r.IntN(500)) }} {
		ops := stringHistory(r, storeRun{clients: 50, operations: 2000, unknown: 0.01}, 0.1, value)
		require.Nil(t, storeFinding(t, objects.String, ops, objects.Options{}))
	}
}

// Goal: OBJ-2, a string that is too ambiguous for the limit is undecided. Method: 40 concurrent
// appends of two values, and a read that shows too few of them in too many ways.
func TestAmbiguousStringIsUndecidedAtTheLimit(t *testing.T) {
	var ops []objects.Operation
	for i := range int64(40) {
		ops = append(ops, objects.Operation{Action: objects.Append, Value: fmt.Sprint(i % 2), Call: i + 1, Return: 100 + i})
	}
	ops = append(ops, objects.Operation{Action: objects.Get, Value: strings.Repeat("1", 20) + strings.Repeat("0", 19), Call: 200, Return: 201})
	r, err := objects.Check(objects.String, ops, objects.Options{MaxSteps: 20})
	require.NoError(t, err)
	require.Empty(t, r.Findings)
	require.ErrorIs(t, r.Stopped[""], budget.ErrSteps)
}

// Goal: a finding about a string says what is wrong, and refers to the file. Method: small
// histories, among them correct ones that are easily mistaken for violations.
func TestStringFindings(t *testing.T) {
	put := func(v string) objects.Operation { return objects.Operation{Action: objects.Put, Value: v} }
	add := func(v string) objects.Operation { return objects.Operation{Action: objects.Append, Value: v} }
	get := func(v string) objects.Operation { return objects.Operation{Action: objects.Get, Value: v} }
	long := func(call int64, o objects.Operation) objects.Operation { return storeDuring(call, 900+call, o) }
	type ops = []objects.Operation
	storeCases(t, objects.String, map[string]storeCase{
		"overwritten append": {ops: ops{get(""), add("a"), put("p"), get("p")}},
		"empty values":       {ops: ops{add("a"), add(""), get("a"), put(""), get(""), add("b"), get("b")}},
		"prefixes":           {ops: ops{add("1"), add("2"), get("12"), add("12"), get("1212")}},
		"lost append": {
			ops: ops{put("p"), add("a"), add("b"), get("pb")}, core: []int64{0, 1, 3},
			why: `a read (operation :index 3) does not reflect the append of "a" (operation :index 1), which had taken effect before the read began, ` +
				`and which is newer than the put of "p" (operation :index 0) that the read's text starts with`,
		},
		"lost put": {
			ops: ops{put("p"), get("")}, core: []int64{0, 1},
			why: `a read (operation :index 1) does not reflect the put of "p" (operation :index 0), which had taken effect before the read began`,
		},
		"revived put": {
			ops: ops{long(1, put("p")), long(2, put("q")), get("p"), get("q"), get("p")}, core: []int64{0, 1, 2, 3, 4},
			why: `a read (operation :index 4) shows text that builds on the put of "p" (operation :index 0), ` +
				`although other operations show that the put of "q" (operation :index 1) had replaced that text`,
		},
		"revived append": {
			ops: ops{add("a"), put("p"), get("pa")}, core: []int64{0, 1, 2},
			why: `a read (operation :index 2) shows "a", although the append of that value (operation :index 0) had completed ` +
				`before the put of "p" (operation :index 1) began`,
		},
		"applied twice": {ops: ops{add("a"), get("aa")}, core: []int64{0, 1}, why: `a read (operation :index 1) shows the append of "a" (operation :index 0) twice`},
		"phantom": {
			ops: ops{add("a"), get("ab")}, core: []int64{1},
			why: `a read (operation :index 1) shows "b" at byte 1, which nobody wrote or whose write failed`,
		},
		"fork": {
			ops: ops{long(1, add("a")), long(2, add("b")), get("a"), get("b")}, core: []int64{0, 1, 2, 3},
			why: `two reads continue the same text differently: one (operation :index 2) with "a", and the other (operation :index 3) with "b"`,
		},
		"moved append": {
			ops: ops{long(1, add("a")), long(2, put("p")), get("a"), get("pa")}, core: []int64{0, 2, 3},
			why: `the append of "a" (operation :index 0) follows one text in one read (operation :index 2), and a different text in another read (operation :index 3)`,
		},
	})
}

// BenchmarkMillionString checks a million operations of 32 clients on one string, 1 % of them
// without an answer. One write in ten is a put.
func BenchmarkMillionString(b *testing.B) {
	run := storeRun{clients: 32, operations: 1_000_000, unknown: 0.01}
	storeBenchmark(b, objects.String, stringHistory(rand.New(rand.NewPCG(1, 2)), run, 0.1, stringUnique))
}
