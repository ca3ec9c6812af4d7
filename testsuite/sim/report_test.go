package sim

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Goal: the report of a run draws each finding about its transactions. Method: a result with two
// lost updates, on different keys.
func TestReportDrawsTheTransactionsOfEachFinding(t *testing.T) {
	r := history.NewRecorder()
	for _, key := range []string{"a", "b"} {
		ops := []history.TxnOp{{Kind: history.Get, Key: key}, {Kind: history.Put, Key: key, Value: "1"}}
		one, other := r.InvokeTxn(1, ops, 0), r.InvokeTxn(2, ops, 0)
		r.CompleteTxn(one, history.OK, ops, "", 0)
		r.CompleteTxn(other, history.OK, ops, "", 0)
	}
	h := r.History(history.Header{Source: "simulation", Clock: "virtual"})
	checked := txn.Check(h, txn.Options{})
	require.Len(t, checked.Findings, 2)
	res := &Result{Plan: plan.Swarm(1, false), History: h, Transactions: checked, Verdict: verdict.Judge(checked.Case())}
	var page strings.Builder
	require.NoError(t, res.WriteReport(&page, "runs/seed-1", nil, nil))
	require.Equal(t, 2, strings.Count(page.String(), `<figure class="drawing">`))
}
