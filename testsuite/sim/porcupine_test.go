package sim

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Goal: a disagreement in either direction is a violation, and nothing else is. Method: made-up
// histories, with the findings of our checker, without them, and with a false one.
func TestADisagreementWithPorcupineIsAViolation(t *testing.T) {
	// reads returns one read for each of some keys that were never written.
	reads := func(keys int, found, stale bool) []history.Operation {
		recorder := history.NewRecorder()
		for i := range keys {
			id := recorder.Invoke(1, history.Input{Kind: history.Get, Key: fmt.Sprint("k", i), Stale: stale}, 0)
			recorder.Complete(id, history.OK, history.Result{Found: found}, "", 0)
		}
		return recorder.History(history.Header{}).Operations
	}
	findings := func(ops []history.Operation) []linear.Finding {
		return linear.Check(&history.History{Operations: ops}, linear.Options{}).Findings
	}
	right := reads(1, false, false)
	wrong := reads(1, true, false)
	manyWrong := reads(linear.DefaultMaxFindings+1, true, false)
	staleWrong := append(reads(1, true, true), history.Operation{ID: 2, Call: 3, Return: 4, Input: right[0].Input, Outcome: history.OK})
	require.NotEmpty(t, findings(staleWrong))
	for name, c := range map[string]struct {
		ops  []history.Operation
		ours []linear.Finding
		want []string
	}{
		"both accept":                  {right, nil, nil},
		"both reject":                  {wrong, findings(wrong), nil},
		"only Porcupine rejects":       {wrong, nil, []string{"porcupine/rejects"}},
		"only Porcupine accepts":       {right, findings(wrong), []string{"porcupine/accepts"}},
		"our checker has stopped":      {manyWrong, findings(manyWrong), nil},
		"only we check the stale read": {staleWrong, findings(staleWrong), nil},
	} {
		var found verdict.Case
		AskPorcupine(&found, c.ops, c.ours)
		var fingerprints []string
		for _, v := range found.Violations {
			fingerprints = append(fingerprints, v.Fingerprint)
		}
		require.Equal(t, c.want, fingerprints, name)
		require.Positive(t, found.Evidence.Count(CounterDecided), name)
	}
}

// Goal: Porcupine accepts the histories of a correct cluster when it is the only judge. The planted
// bugs JUDGE-01 and JUDGE-02 must make this test fail, which shows that it needs no other oracle to
// find a stale read or a lost write. Method: drawn plans. Planted bugs get the full size.
func TestPorcupineAloneJudgesRuns(t *testing.T) {
	others := func(oracle string) bool { return oracle != OraclePorcupine }
	for seed := range testsize.Pick[uint64](4, 40, 40) {
		v := Execute(plan.Draw(seed), Options{Mute: others}).Verdict
		require.Empty(t, v.Violations, "seed %d", seed)
	}
}
