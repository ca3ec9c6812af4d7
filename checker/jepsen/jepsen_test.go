package jepsen

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/internal/checkertest"
	"github.com/holdfastdb/holdfast/checker/linear"
)

// simulate interleaves the histories of two correct registers, with values that are not text. Some
// answers are lost.
func simulate(seed uint64, n int) *history.History {
	rng := rand.New(rand.NewPCG(seed, 1))
	h := &history.History{}
	for key := range int64(2) {
		for _, op := range checkertest.Simulate(rng, checkertest.Shape{Operations: n / 2, Clients: 3, Lossy: 0.1}).Operations {
			op.ID, op.Key, op.Call = history.OpID(len(h.Operations)+1), fmt.Sprint("k", key), 2*op.Call+key
			if op.Return != history.Never {
				op.Return = 2*op.Return + key
			}
			for _, value := range []*string{&op.Value, &op.ExpectValue, &op.Result.Value} {
				*value = strings.ReplaceAll(*value, "v", "v\xff")
			}
			h.Operations = append(h.Operations, op)
		}
	}
	slices.SortFunc(h.Operations, func(a, b history.Operation) int { return cmp.Compare(a.Call, b.Call) })
	return h
}

// Goal: EDN-1, EDN-2 and EDN-4: a linearizable history stays so when it is written and read, with
// bytes that are not text. Method: histories of a correct register.
func TestWhatIsLinearizableStaysSo(t *testing.T) {
	for seed := range uint64(200) {
		h := simulate(seed, 60)
		require.NoError(t, h.Validate())
		require.Empty(t, linear.Check(h, linear.Options{}).Findings)
		for _, form := range []Form{Knossos, Elle} {
			var out bytes.Buffer
			_, err := Write(&out, h, form)
			require.NoError(t, err)
			checkProcesses(t, out.String())
		}
	}
	for seed := range uint64(300) {
		h := simulate(seed, 12)
		var out bytes.Buffer
		_, err := Write(&out, h, Knossos)
		require.NoError(t, err)
		back, err := Read(&out)
		require.NoError(t, err)
		require.GreaterOrEqual(t, len(back.Operations), len(h.Operations)) // registers may begin with a write of :absent
		require.Empty(t, linear.Check(back, linear.Options{}).Findings)
	}
}

// checkProcesses checks EDN-3.
func checkProcesses(t *testing.T, text string) {
	f, err := Parse(strings.NewReader(text)) // rejects a process with two open operations
	require.NoError(t, err)
	crashed := map[uint32]bool{}
	for op := range f.operations() {
		require.False(t, crashed[op.process], "process %s continues after an :info", f.processes.texts[op.process])
		crashed[op.process] = op.outcome == history.Unknown
	}
}

// Goal: a violation survives writing and reading. Method: a stale read.
func TestViolationInAJepsenHistoryIsFound(t *testing.T) {
	text := `
{:type :invoke, :process 0, :f :write, :value ["x" 1], :time 5}
{:type :ok, :process 0, :f :write, :value ["x" 1], :time 6}
{:type :info, :process :nemesis, :f :kill, :value nil}
#jepsen.history.Op{:index 2, :type :invoke, :process 1, :f :cas, :value ["x" [1 2]]}
{:type :ok, :process 1, :f :cas, :value ["x" [1 2]]}
{:type :invoke, :process 0, :f :read, :value ["x" nil]}
{:type :ok, :process 0, :f :read, :value ["x" 1]}
{:type :invoke, :process 3, :f :write, :value ["x" 9]}
{:type :info, :process 3, :f :write, :value ["x" 9], :error :timeout}`
	for _, whole := range []string{text, "[" + text + "]"} {
		h, err := Read(strings.NewReader(whole))
		require.NoError(t, err)
		require.Len(t, h.Operations, 4)
		require.Len(t, linear.Check(h, linear.Options{}).Findings, 1)
		legal, err := Read(strings.NewReader(strings.Replace(whole, `:ok, :process 0, :f :read, :value ["x" 1]`, `:ok, :process 0, :f :read, :value ["x" 2]`, 1)))
		require.NoError(t, err)
		require.Empty(t, linear.Check(legal, linear.Options{}).Findings)
	}
}

// Goal: each checker gets its form. Method: one history with every kind, as text.
func TestFormsAreThoseOfKnossosAndElle(t *testing.T) {
	ok := func(id, call int64, in history.Input, r history.Result) history.Operation {
		return history.Operation{ID: history.OpID(id), Client: 1, Input: in, Call: call, Return: call + 1, Outcome: history.OK, Result: r}
	}
	h := &history.History{Operations: []history.Operation{
		ok(1, 1, history.Input{Kind: history.Put, Key: "a", Value: "1"}, history.Result{Version: 7}),
		ok(2, 3, history.Input{Kind: history.CASVersion, Key: "a", Value: "2", ExpectVersion: 7}, history.Result{Swapped: true, Version: 8}),
		ok(3, 5, history.Input{Kind: history.Get, Key: "a"}, history.Result{Found: true, Value: "2", Version: 8}),
		ok(4, 7, history.Input{Kind: history.PutIfAbsent, Key: "a", Value: "3"}, history.Result{Found: true, Value: "2", Version: 8}),
		ok(5, 9, history.Input{Kind: history.Erase, Key: "b"}, history.Result{Found: true}),
		{ID: 6, Client: 1, Input: history.Input{Kind: history.Put, Key: "a", Value: "\xff"}, Call: 11, Return: history.Never, Outcome: history.Unknown, Error: "no answer"},
		ok(7, 12, history.Input{Kind: history.Get, Key: "a", Stale: true}, history.Result{}),
	}}
	var knossos, elle bytes.Buffer
	dropped, err := Write(&knossos, h, Knossos)
	require.NoError(t, err)
	require.Equal(t, Dropped{Stale: 1}, dropped)
	require.Contains(t, knossos.String(), `{:index 2, :type :invoke, :process 0, :f :cas, :value ["a"["1""2"]], :time 0}`)
	require.Contains(t, knossos.String(), `:type :ok, :process 0, :f :read, :value ["a""2"]`)
	require.Contains(t, knossos.String(), `:type :ok, :process 0, :f :write, :value ["b":absent]`)
	require.Contains(t, knossos.String(), `:type :info, :process 0, :f :write, :value ["a""hex:ff"], :time 0, :error "no answer"`)
	dropped, err = Write(&elle, h, Elle)
	require.NoError(t, err)
	require.Equal(t, Dropped{Stale: 1, Keys: 1}, dropped)
	require.Contains(t, elle.String(), `:type :ok, :process 0, :f :txn, :value [[:r"a""1"][:w"a""2"]]`)
	require.NotContains(t, elle.String(), `"b"`)
}

// Goal: EDN-2, invalid input is refused with its line and the expected form. Method: one of each.
func TestBadHistoriesAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"{:type :ok, :process 0, :f :read}\n{:type :invoke, :process 0, :f :read}":                     "line 1: process 0 ends an operation that it never began",
		"{:type :invoke, :process 0, :f :read}\n\n{:type :invoke, :process 0, :f :read}":               "line 3: process 0 begins an operation before the one before",
		`{:type :invoke, :process 0, :f :append, :value 1}`:                                            "known are :read",
		`{:type :invoke, :process 0, :f :txn, :value [[:w 1]]}`:                                        "[:w 1] is not an operation of a transaction",
		`{:type :invoke, :process 0, :f :txn, :value [[:add 1 2]]}`:                                    "only :r, :w and :append",
		`{:type :invoke, :process 0, :f :txn, :value [[:r nil nil]]}`:                                  "the key is nil",
		`{:type :invoke, :process 0, :f :txn, :value 5}`:                                               "must be a list such as",
		"{:type :invoke, :process 0, :f :txn, :value []} {:type :invoke, :process 1, :f :read}":        "either all are :txn, or none",
		`{:type :invoke, :process 0, :f :cas, :value 3}`:                                               "must be [old new]",
		`{:type :invoke, :process 0, :f :cas, :value [3 nil]}`:                                         "is a conditional delete",
		`{:type :invoke, :process 0, :f :write, :value {1 2}}`:                                         "known are numbers",
		`{:type :invoke, :process 0}`:                                                                  "no :f",
		`{:type :invoke, :f :read} {:type :ok, :f :write}`:                                             "no :process",
		`{:process 0, :f :read}`:                                                                       "no :type",
		`{:type :invoke, :process`:                                                                     "cut off",
		`[{:type :invoke, :process 0, :f :read}`:                                                       "cut off",
		"INFO 17":                                                                                      "this is no history",
		`(17)`:                                                                                         "17 is not an operation",
		`{:type :invoke, :process 0, :f :read} {:type :hm, :process 0, :f :read}`:                      ":type is :hm",
		`{:type :invoke, :process 0, :f :write, :value "hex:zz"}`:                                      "not hexadecimal",
		"{:type :invoke, :process 0, :f :write, :value \n\"\xff\"}":                                    "line 2: not valid UTF-8",
		"{:process 0 :type :invoke :f :write :value [1 5]}\n{:process 1 :type :invoke :f :read}":       "line 2: the :read on line 2 has no key (its :value is nil), but the :write on line 1 has one ([1 5])",
		"{:process 0 :type :invoke :f :read :value [1 nil]}\n{:process 0 :type :ok :f :read :value 5}": "line 2: the :value of the :ok is 5 and not [key value]",
	} {
		_, err := Read(strings.NewReader(text))
		require.ErrorContains(t, err, want, text)
	}
}
