package search

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/driver/redis"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

func violated(fingerprints ...string) *attack.Result {
	res := &attack.Result{Verdict: verdict.Verdict{Outcome: verdict.Violated}}
	for _, f := range fingerprints {
		res.Verdict.Violations = append(res.Verdict.Violations, verdict.Violation{Fingerprint: f})
	}
	return res
}

// bySeed takes a minute. The seed 2 is inconclusive, 4 and 6 are violated, and 9 is an error.
func bySeed(_ context.Context, test attack.Test) (*attack.Result, error) {
	time.Sleep(time.Minute)
	switch test.Seed {
	case 2:
		return &attack.Result{Verdict: verdict.Verdict{Outcome: verdict.Vacuous}}, nil
	case 4, 6:
		res := violated("lost", "lost", fmt.Sprint("only ", test.Seed))
		res.Dir = fmt.Sprint("run ", test.Seed)
		return res, nil
	case 9:
		return nil, errors.New("it did not start")
	}
	return &attack.Result{Verdict: verdict.Verdict{Outcome: verdict.Pass}}, nil
}

func TestASearchEndsAtItsLimits(t *testing.T) {
	for _, c := range []struct {
		options Options
		runs    int
		outcome verdict.Outcome
	}{
		{Options{Runs: 1, Jobs: 4}, 1, verdict.Pass},
		{Options{Runs: 3, Jobs: 1}, 3, verdict.Vacuous},
		{Options{Runs: 99, Jobs: 1}, 4, verdict.Violated},
		{Options{Runs: 99, Jobs: 3, KeepGoing: true, Within: 90 * time.Second}, 6, verdict.Violated},
	} {
		synctest.Test(t, func(t *testing.T) {
			summary, err := Seeds(t.Context(), attack.Test{Seed: 1}, c.options, bySeed)
			require.NoError(t, err)
			require.Equal(t, c.runs, summary.Runs)
			require.Equal(t, c.outcome, summary.Outcome())
		})
	}
}

func TestAnErrorEndsASearchAndKeepsItsFindings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		summary, err := Seeds(t.Context(), attack.Test{Seed: 1}, Options{Runs: 99, Jobs: 1, KeepGoing: true}, bySeed)
		require.ErrorContains(t, err, "did not start")
		require.Equal(t, []Finding{{"lost", 2, "run 4"}, {"only 4", 1, "run 4"}, {"only 6", 1, "run 6"}}, summary.Findings)
	})
}

func TestShrinkingKeepsTheStepsThatTheViolationNeeds(t *testing.T) {
	test := attack.Test{Nodes: 3, Start: []string{"serve {client}"}, Client: &redis.Driver{}, Workload: workload.Options{Name: "set"}, For: 5 * time.Minute}
	for i := range 20 {
		test.Script = append(test.Script, attack.Step{Fault: attack.Fault{Kind: "kill", Nodes: "1", For: time.Second}, At: time.Duration(10*i+5) * time.Second})
	}
	test.Script[6].Kind, test.Script[13].Kind = "pause", "partition"
	var runs atomic.Int64
	s := &Shrinker{Attempts: 3, Jobs: 2, Tried: func(attack.Test, *attack.Result) {}}
	s.Execute = func(_ context.Context, test attack.Test) (*attack.Result, error) {
		has := func(kind string) bool {
			return slices.ContainsFunc(test.Script, func(s attack.Step) bool { return string(s.Kind) == kind })
		}
		switch lucky := runs.Add(1)%3 == 0; {
		case has("pause") && has("partition") && lucky:
			return violated("wanted"), nil
		case len(test.Script) < 5:
			return violated("another"), nil
		}
		return &attack.Result{}, nil
	}
	shrunk, res, err := s.Shrink(t.Context(), test)
	require.NoError(t, err)
	require.Equal(t, violated("wanted"), res)
	require.Equal(t, []attack.Step{
		{Fault: attack.Fault{Kind: "pause", Nodes: "1", For: time.Second}, At: 3 * time.Second},
		{Fault: attack.Fault{Kind: "partition", Nodes: "1", For: time.Second}, At: 7 * time.Second},
	}, shrunk.Script)
	require.Equal(t, 14*time.Second, shrunk.For)

	test.Script = test.Script[:10]
	_, _, err = s.Shrink(t.Context(), test)
	require.ErrorIs(t, err, ErrNotReproduced)
}
