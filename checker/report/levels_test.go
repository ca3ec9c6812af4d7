package report_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/report"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// Goal: a report on transactions states the guarantee of the level that was checked, and promises
// real-time order only for strict serializability. Method: a violation at each level.
func TestReportStatesTheLevel(t *testing.T) {
	v := verdict.Judge(verdict.Case{Violations: []verdict.Violation{*verdict.Violationf(txn.Oracle, "G0", "a cycle")}})
	h := &history.History{Transactions: []history.Transaction{{ID: 1}}}
	for _, level := range consistency.Isolation() {
		page := write(t, &report.Data{Verdict: v, History: h, Consistency: level, Summary: "No level <holds>."})
		name := strings.NewReplacer("-", " ", "able", "ability").Replace(string(level))
		require.True(t, strings.Contains(strings.ToLower(page), "checked:</span> "+name+"."), name)
		require.Equal(t, level.Strict(), strings.Contains(page, "between its call and its return"), level)
		require.Equal(t, !level.Strict(), strings.Contains(page, "<li>"+string(level)+": a cycle</li>"), level)
		require.True(t, strings.Contains(page, "No level &lt;holds&gt;."))
	}
}

// Goal: the report on a file of another tool refers to operations as that file does. Method: a lost
// write with positions; the headline, the table and the timeline have them.
func TestReportRefersToPositions(t *testing.T) {
	h := lost("k", "v")
	h.Positions = []history.Position{{Line: 12}, {Line: 14}, {Line: 16}}
	page := write(t, dataOf(h))
	for _, want := range []string{"the response to operation on line 16 of client 2", "<td>on line 16</td>", "<td>on line 12</td>"} {
		require.True(t, strings.Contains(page, want), want)
	}
	require.Equal(t, []any{"on line 12", "on line 14", "on line 16"}, payload(t, page)["ops"].(map[string]any)["ref"])
}
