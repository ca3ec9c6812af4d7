package summary

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/run"
)

func evidence() (e verdict.Evidence) {
	for name, n := range map[string]int64{
		verdict.CounterAcknowledged: 1200, "operations failed": 30, "operations.unknown": 4,
		"fault kill took effect": 2, "fault split took effect": 7, "fault wipe took effect": 0, "disk faults took effect": 9,
		"limit batch reached": 3, "limit history reached": 0, "leaders elected": 5, "specification step GrantVote": 1,
		run.CounterDecided: 4, run.CounterUndecided: 1,
	} {
		e.Add(name, n)
	}
	return e
}

func TestRunSaysWhatWasDoneAndChecked(t *testing.T) {
	p := &plan.Plan{Seed: 7, Nodes: 3, Sharding: &plan.Sharding{Partitions: 1}}
	line := func(c verdict.Case) string {
		c.Evidence = evidence()
		v := verdict.Judge(c)
		return Run(p, &v, 8234*time.Millisecond)
	}
	require.Equal(t, "seed 7: pass; 1,234 operations in 8.2s: linearizable; Porcupine decided 4 of 5 keys; 3 nodes, 1 partition; 7 split, 2 kill", line(verdict.Case{}))
	require.Contains(t, line(verdict.Case{Undecided: []string{"key a"}}), "unknown; 1,234 operations in 8.2s: not decided")
	require.Contains(t, line(verdict.Case{Violations: []verdict.Violation{{Oracle: linear.Oracle}}}), ": NOT linearizable")
	require.Contains(t, line(verdict.Case{Violations: []verdict.Violation{{Oracle: run.OraclePorcupine}}}), ": the checkers DISAGREE")
	missed := []verdict.Requirement{{Counter: "fault wipe took effect"}, {Counter: "audits", Because: "keys were written"}}
	require.Contains(t, line(verdict.Case{Requirements: missed}),
		"seed 7: inconclusive (fault wipe had no effect; audits is 0, needs at least 1: keys were written);")
}

func TestTotalHasRunsOperationsFaultsAndKeys(t *testing.T) {
	e := evidence()
	require.Equal(t, "2 runs, 1,234 operations, 9 faults that took effect; Porcupine decided 4 of 5 keys", Total(2, &e))
}

func TestEvidenceHasOneLineForEachTopic(t *testing.T) {
	e := evidence()
	require.Equal(t, `  operations     1,234 checked: 1,200 acknowledged, 30 failed, 4 with an unknown outcome
  Porcupine      4 of 5 keys decided
  faults         9 took effect, of 2 kinds: 7 split, 2 kill
  raft           5 leaders elected
  limits         1 of 2 were reached; not history
  specification  1 step of 1 kind checked`, Evidence(&e))
}
