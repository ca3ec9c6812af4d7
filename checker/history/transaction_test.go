package history_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// randomTxnOp draws an operation of a transaction with a result.
func randomTxnOp(t *rapid.T, text *rapid.Generator[string]) history.TxnOp {
	kinds := []history.Kind{history.Get, history.Put, history.Erase, history.Append, history.Scan}
	op := history.TxnOp{Kind: rapid.SampledFrom(kinds).Draw(t, "kind"), Key: "k" + text.Draw(t, "key")}
	list := rapid.SliceOfN(text, 1, 3)
	switch op.Kind {
	case history.Put, history.Append:
		op.Value, op.Version = text.Draw(t, "value"), 3
	case history.Erase:
		op.Found = rapid.Bool().Draw(t, "found")
		op.FoundUnknown = !op.Found && rapid.Bool().Draw(t, "found_unknown")
	case history.Get:
		switch rapid.IntRange(0, 2).Draw(t, "found") {
		case 1:
			op.Found, op.Version, op.Value = true, 7, text.Draw(t, "seen")
		case 2:
			op.Found, op.List = true, list.Draw(t, "list")
		}
	case history.Scan:
		for range rapid.IntRange(0, 2).Draw(t, "pairs") {
			p := history.Pair{Key: op.Key + text.Draw(t, "pair"), Version: 9}
			if rapid.Bool().Draw(t, "list") {
				p.List = list.Draw(t, "list")
			} else {
				p.Value = text.Draw(t, "seen")
			}
			op.Pairs = append(op.Pairs, p)
		}
	}
	return op
}

// Goal: HIS-5 for transactions: what is written is read back identically, beside single operations.
// Method: random histories of both through writer and reader.
func TestTransactionsRoundTrip(t *testing.T) {
	text := rapid.SampledFrom([]string{"", "a", "b\x00", "\xff\xfe", "ü\n<&>", "\u2028"})
	property.Check(t, func(t *rapid.T) {
		r := history.NewRecorder()
		for i := range rapid.IntRange(1, 8).Draw(t, "n") {
			var ops []history.TxnOp
			for range rapid.IntRange(0, 4).Draw(t, "ops") {
				ops = append(ops, randomTxnOp(t, text))
			}
			id := r.InvokeTxn(uint64(i), ops, 1)
			read := r.Invoke(uint64(i), history.Input{Kind: history.Get, Key: "k"}, 2)
			if outcome := history.Outcome(rapid.IntRange(0, 3).Draw(t, "outcome")); outcome != 0 {
				r.CompleteTxn(id, outcome, ops, "why", 3)
			}
			r.Complete(read, history.OK, history.Result{}, "", 4)
		}
		h := r.History(history.Header{Source: "test"})
		var b bytes.Buffer
		require.NoError(t, history.Write(&b, h))
		back, err := history.Read(&b)
		require.NoError(t, err)
		require.Equal(t, h, back)
	})
}

// Goal: a history without transactions keeps the bytes of version 1, and one with them is of
// version 2. Method: compare both with fixed text.
func TestOnlyTransactionsNeedVersion2(t *testing.T) {
	r := history.NewRecorder()
	r.Complete(r.Invoke(1, history.Input{Kind: history.Put, Key: "k", Value: "v"}, 5), history.OK, history.Result{Version: 7, Node: 2, Partition: 3, Index: 7}, "", 9)
	put := `{"id":1,"client":1,"kind":"put","key":"k","value":"v","call":1,"return":2,"call_time":5,"return_time":9,"outcome":"ok","version":7,"node":2,"partition":3,"index":7}` + "\n"
	require.Equal(t, header+put+`{"end":true,"operations":1}`+"\n", written(t, r))

	ops := []history.TxnOp{{Kind: history.Get, Key: "k", Found: true, Value: "v", Version: 7}, {Kind: history.Put, Key: "l", Value: ""}}
	r.CompleteTxn(r.InvokeTxn(2, ops, 0), history.OK, ops, "", 0)
	r.InvokeTxn(2, ops, 0)
	require.Equal(t, strings.Replace(header, "1", "2", 1)+put+
		`{"id":2,"client":2,"ops":[{"kind":"get","key":"k","value":"v","version":7,"found":true},{"kind":"put","key":"l","value":""}],"call":3,"return":4,"outcome":"ok"}`+"\n"+
		`{"id":3,"client":2,"ops":[{"kind":"get","key":"k"},{"kind":"put","key":"l","value":""}],"call":5,"outcome":"unknown"}`+"\n"+
		`{"end":true,"operations":1,"transactions":2}`+"\n", written(t, r))
}

func written(t *testing.T, r *history.Recorder) string {
	var b bytes.Buffer
	require.NoError(t, history.Write(&b, r.History(history.Header{})))
	return b.String()
}

// Goal: HIS-6, an invalid transaction is rejected with the reason. Method: one line for each rule.
func TestBadTransactionsAreExplained(t *testing.T) {
	head := strings.Replace(header, "1", "2", 1)
	for rest, reason := range map[string]string{
		`"outcome":"ok","return":2,"ops":[{"kind":"cas_value","key":"k"}]`:                                              `kind "cas_value" is not one of get, put, erase, append, scan`,
		`"outcome":"ok","return":2,"ops":[{"kind":"get"}]`:                                                              "its operation 1: key is missing",
		`"outcome":"ok","return":2,"ops":[{"kind":"put","key":"k"}]`:                                                    "value is missing",
		`"outcome":"ok","return":2,"ops":[{"kind":"get","key":"k","found":true}]`:                                       "value is missing",
		`"outcome":"ok","return":2,"ops":[{"kind":"get","key":"k","value":"v"}]`:                                        "value is given",
		`"outcome":"ok","return":2,"ops":[{"kind":"get","key":"k","value":"v","list":["a"]}]`:                           "both a value and a list",
		`"outcome":"ok","return":2,"ops":[{"kind":"put","key":"k","list":["a"]}]`:                                       "a list is only allowed",
		`"outcome":"ok","return":2,"ops":[{"kind":"put","key":"k","value":"v","found":true}]`:                           "put cannot have the field found",
		`"outcome":"ok","return":2,"ops":[{"kind":"get","key":"k","found_unknown":true}]`:                               "found_unknown is only allowed",
		`"outcome":"ok","return":2,"ops":[{"kind":"erase","key":"k","version":3}]`:                                      "nothing was found",
		`"outcome":"ok","return":2,"ops":[{"kind":"get","key":"k","pairs":[{"key":"k","value":"v"}]}]`:                  "get finds no pairs",
		`"outcome":"ok","return":2,"ops":[{"kind":"scan","key":"k","pairs":[{"key":"l","value":"v"}]}]`:                 `the scan of "k" has found the key "l"`,
		`"outcome":"ok","return":2,"ops":[{"kind":"scan","key":"k","pairs":[{"key":"k"}]}]`:                             "pair 1: value is missing",
		`"outcome":"ok","return":2,"kind":"get","ops":[]`:                                                               "a field that only single operations have",
		`"outcome":"unknown","ops":[{"kind":"get","key":"k","found":true,"value":"v"}]`:                                 "there must be no result",
		`"outcome":"ok","return":1,"ops":[]`:                                                                            "return must come after",
		`"outcome":"ok","return":2,"ops":[]}` + "\n" + `{"end":true,"operations":0`:                                     "1 transactions were read",
		`"outcome":"ok","return":2,"ops":[]}` + "\n" + `{"id":1,"call":3,"outcome":"unknown","ops":[]`:                  "cut off",
		`"outcome":"ok","return":2,"ops":[]}` + "\n" + `{"id":2,"call":3,"outcome":"unknown","ops":[],"transactions":2`: "a field that only",
	} {
		_, err := history.Read(strings.NewReader(head + `{"id":1,"call":1,` + rest + "}\n"))
		require.ErrorContains(t, err, reason, rest)
	}
	_, err := history.Read(strings.NewReader(header + `{"id":1,"call":1,"outcome":"unknown","ops":[]}`))
	require.ErrorContains(t, err, "version 1, which has no transactions")
}

// Goal: misuse of the recorder with transactions is loud. Method: each misuse panics.
func TestRecorderRefusesMisuseOfTransactions(t *testing.T) {
	r := history.NewRecorder()
	require.Panics(t, func() { r.InvokeTxn(1, []history.TxnOp{{Kind: history.Put}}, 0) })
	get, txn := r.Invoke(1, history.Input{Kind: history.Get, Key: "k"}, 0), r.InvokeTxn(1, nil, 0)
	require.Panics(t, func() { r.Complete(txn, history.OK, history.Result{}, "", 0) })
	require.Panics(t, func() { r.CompleteTxn(get, history.OK, nil, "", 0) })
	r.CompleteTxn(txn, history.OK, nil, "", 0)
	require.Panics(t, func() { r.CompleteTxn(txn, history.OK, nil, "", 0) })
}
