package jepsen

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/txn"
)

// Goal: histories of Elle are read, and get the same verdicts as from Elle. Method: its example of
// lists, one of registers, and both without the answer that makes them wrong.
func TestHistoriesOfElleAreJudged(t *testing.T) {
	lists := `
{:type :invoke, :process 0, :f :txn, :value [[:append :x 1] [:r :y nil]], :time 3, :index 0}
{:type :invoke, :process 1, :f :txn, :value [[:append :x 2] [:append :y 1]]}
{:type :invoke, :process 2, :f :txn, :value [[:r :x nil]]}
{:type :ok, :process 0, :f :txn, :value [[:append :x 1] [:r :y [1]]]}
{:type :ok, :process 1, :f :txn, :value [[:append :x 2] [:append :y 1]]}
{:type :ok, :process 2, :f :txn, :value [[:r :x [1 2]]]}`
	registers := `
[{:type :invoke, :process 0, :value [[:w 1 5] [:w 2 5]]}
 {:type :ok, :process 0, :value [[:w 1 5] [:w 2 5]]}
 {:type :invoke, :process 1, :value [[:r 1 nil] [:r 2 nil]]}
 {:type :ok, :process 1, :value [[:r 1 5] [:r 2 nil]]}]`
	for text, want := range map[string]string{
		lists: "G1c",
		strings.Replace(lists, ":ok, :process 2", ":fail, :process 2", 1): "",
		registers: "G-single",
		strings.Replace(registers, ":ok, :process 1", ":info, :process 1", 1):                                                              "",
		"0\t:invoke\t:txn\t[[:append 3 1]]\n1\t:invoke\t:txn\t[[:r 3 nil]]\n0\t:fail\t:txn\t[[:append 3 1]]\n1\t:ok\t:txn\t[[:r 3 [1]]]\n": "G1a",
	} {
		h, err := Read(strings.NewReader(text))
		require.NoError(t, err, text)
		res := txn.Check(h, txn.Options{})
		require.Empty(t, res.Undecided)
		if want == "" {
			require.Empty(t, res.Findings, text)
		} else {
			require.NotEmpty(t, res.Findings, text)
			require.Equal(t, want, res.Findings[0].Name())
		}
	}
}

// store records transactions on lists or registers that take effect when they end. If it is broken,
// some reads are stale.
func store(seed uint64, lists, broken bool) *history.History {
	rng := rand.New(rand.NewPCG(seed, 1))
	r := history.NewRecorder()
	state, old := map[string][]string{}, map[string][]string{}
	for i := range 40 {
		var ops []history.TxnOp
		now := state
		if broken && rng.IntN(2) == 0 {
			now = old
		}
		for j := range 3 {
			op := history.TxnOp{Kind: history.Get, Key: fmt.Sprint("k\xff", rng.IntN(3))}
			if rng.IntN(2) == 0 && !broken || j == 0 && i%4 == 0 {
				op.Kind, op.Value, now = history.Put, fmt.Sprint(i, "\xff", j), state
				if lists {
					op.Kind = history.Append
					state[op.Key] = append(state[op.Key][:len(state[op.Key]):len(state[op.Key])], op.Value)
				} else {
					state[op.Key] = []string{op.Value}
				}
			} else if seen := now[op.Key]; len(seen) > 0 {
				op.Found, op.List = true, seen
				if !lists {
					op.Value, op.List = seen[0], nil
				}
			}
			ops = append(ops, op)
		}
		r.CompleteTxn(r.InvokeTxn(1, ops, 0), history.OK, ops, "", 0)
	}
	return r.History(history.Header{})
}

// Goal: EDN-1 and EDN-4 for transactions: what is written for Elle and read again has the same
// verdict. Method: a correct store and one with stale reads, of lists and of registers, with bytes
// that are not text.
func TestTransactionsKeepTheirVerdict(t *testing.T) {
	for seed := range uint64(60) {
		broken := seed%4 > 1
		h := store(seed, seed%2 == 0, broken)
		require.Equal(t, broken, len(txn.Check(h, txn.Options{}).Findings) > 0, "seed %d", seed)
		var out bytes.Buffer
		dropped, err := Write(&out, h, Elle)
		require.NoError(t, err)
		require.Zero(t, dropped)
		checkProcesses(t, out.String())
		back, err := Read(&out)
		require.NoError(t, err)
		require.Equal(t, broken, len(txn.Check(back, txn.Options{}).Findings) > 0, "seed %d", seed)
	}
}

// Goal: what the other checkers do not know is left out, and counted. Method: transactions with a
// delete, a scan, and both lists and values.
func TestWhatElleDoesNotKnowIsLeftOut(t *testing.T) {
	r := history.NewRecorder()
	r.InvokeTxn(1, []history.TxnOp{
		{Kind: history.Append, Key: "list", Value: "1"},
		{Kind: history.Put, Key: "register", Value: "1"},
		{Kind: history.Erase, Key: "gone"},
		{Kind: history.Scan, Key: "p"},
	}, 0)
	r.Invoke(1, history.Input{Kind: history.Get, Key: "list"}, 0)
	h := r.History(history.Header{})
	var out bytes.Buffer
	dropped, err := Write(&out, h, Elle)
	require.NoError(t, err)
	require.Equal(t, Dropped{Keys: 2, Scans: 1}, dropped)
	require.Contains(t, out.String(), `{:index 0, :type :invoke, :process 0, :f :txn, :value [[:append"list""1"]], :time 0}`)
	dropped, err = Write(&out, h, Knossos)
	require.NoError(t, err)
	require.Equal(t, Dropped{Transactions: 1}, dropped)
}
