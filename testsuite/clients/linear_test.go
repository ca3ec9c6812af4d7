package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/testsuite/sim/crosscheck"
)

// A put has the version 126. A node then combines an erase and a put of a Redis client, and another
// client reads the key.
func TestCombinedWritesMayShareAVersion(t *testing.T) {
	operations := func(value string, version uint64) []history.Operation {
		op := func(id history.OpID, call, ret int64, kind history.Kind, value string, r history.Result) history.Operation {
			in := history.Input{Kind: kind, Key: "k", Value: value}
			return history.Operation{ID: id, Call: call, Return: ret, Input: in, Outcome: history.OK, Result: r}
		}
		return []history.Operation{
			op(1, 1, 2, history.Put, "old", history.Result{Version: 126}),
			op(2, 3, 5, history.Erase, "", history.Result{Found: true}),
			op(3, 4, 6, history.PutIfAbsent, "new", history.Result{Swapped: true}),
			op(4, 7, 8, history.Get, "", history.Result{Found: true, Value: value, Version: version}),
		}
	}
	correct := operations("new", 127)
	require.NotEmpty(t, linear.Check(&history.History{Operations: correct}, linear.Options{}).Findings)
	viaRedis := map[history.OpID]bool{2: true, 3: true}
	res, judged := checkRegisters(history.Header{}, correct, viaRedis)
	require.Empty(t, res.Findings)
	require.Empty(t, res.Undecided)
	require.Equal(t, []string{"k"}, crosscheck.Check(judged).Accepted)

	findings := func(ops []history.Operation, viaRedis map[history.OpID]bool) []linear.Finding {
		res, judged := checkRegisters(history.Header{}, ops, viaRedis)
		require.Len(t, crosscheck.Check(judged).Rejected, len(res.Findings), "Porcupine disagrees")
		return res.Findings
	}

	// The writes of other clients, and those that follow each other, need their own versions.
	require.NotEmpty(t, findings(correct, map[history.OpID]bool{3: true}))
	sequential := operations("new", 127)
	sequential[1].Return = 4
	sequential[2].Call = 5
	require.NotEmpty(t, findings(sequential, viaRedis))

	// Combined writes make no room for other writes to the key that come later.
	later := append(operations("new", 127),
		history.Operation{ID: 5, Call: 9, Return: 10, Input: history.Input{Kind: history.Erase, Key: "k"}, Outcome: history.OK, Result: history.Result{Found: true}},
		history.Operation{ID: 6, Call: 11, Return: 12, Input: history.Input{Kind: history.Put, Key: "k"}, Outcome: history.OK, Result: history.Result{Version: 128}})
	require.NotEmpty(t, findings(later, viaRedis))
	later[5].Result.Version++
	require.Empty(t, findings(later, viaRedis))

	for message, wrong := range map[string][]history.Operation{
		`"new" version 126`: operations("new", 126),
		`"new" version 125`: operations("new", 125),
		`"old" version 126`: operations("old", 126),
	} {
		found := findings(wrong, viaRedis)
		require.Len(t, found, 1, message)
		require.Contains(t, found[0].Message, message)
	}
}
