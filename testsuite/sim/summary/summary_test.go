package summary

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

func evidence() (e verdict.Evidence) {
	for name, n := range map[string]int64{
		verdict.CounterAcknowledged: 1200, "operations failed": 30, "operations.unknown": 4,
		"fault kill took effect": 2, "fault split took effect": 7, "fault wipe took effect": 0, "disk faults took effect": 9,
		"limit batch reached": 3, "limit history reached": 0, "leaders elected": 5, "specification step GrantVote": 1,
		sim.CounterDecided: 4, sim.CounterUndecided: 1, sim.CounterDecidedOperations: 999, sim.CounterUndecidedOperations: 1,
		workload.CounterNeverSent: 10, sim.CounterReadBack: 52,
	} {
		e.Add(name, n)
	}
	return e
}

func TestRowSaysWhatWasDoneAndChecked(t *testing.T) {
	row := func(c verdict.Case) string {
		c.Evidence = evidence()
		v := verdict.Judge(c)
		return Row(&plan.Plan{Seed: 7, Nodes: 3}, &v)
	}
	require.Equal(t, " seed  verdict      nodes  faults    ops     ok  read back  Porcupine", Header())
	require.Equal(t, "    7  pass             3       9   1224   1200         52       99 %", row(verdict.Case{}))
	missed := []verdict.Requirement{{Counter: "fault wipe took effect"}, {Counter: "audits", Because: "keys were written"}}
	require.Equal(t, `    7  inconclusive     3       9   1224   1200         52       99 %
       fault wipe had no effect
       audits is 0, needs at least 1: keys were written`, row(verdict.Case{Requirements: missed}))
}

func TestTotalHasRunsOperationsFaultsAndWrites(t *testing.T) {
	e := evidence()
	require.Equal(t, "2 runs, 1,224 operations, 9 faults that took effect, 52 writes read back after a fault", Total(2, &e))
}

func TestEvidenceHasEachTopicWithinTheWidth(t *testing.T) {
	e := evidence()
	require.Equal(t, `  operations     1,224 checked: 1,200 acknowledged, 20 failed, 4 with an
                 unknown outcome; 10 more never left the client
  writes         52 were acknowledged before a fault, and read back after it
  Porcupine      decided 99 % of the operations on keys with several writes,
                 and left 1 key undecided
  faults         9 took effect, of 2 kinds: 7 split, 2 kill
  raft           5 leaders elected
  limits         1 of 2 were reached; not history
  specification  1 step of 1 kind checked`, Evidence(&e))
}

func TestARunIsWorthOpeningIfALeaderDiesAndAllIsDecided(t *testing.T) {
	worth := func(changes map[string]int64) bool {
		v := verdict.Verdict{Outcome: verdict.Pass, Evidence: evidence()}
		for name, n := range changes {
			v.Evidence.Add(name, n)
		}
		return WorthOpening(&plan.Plan{Nodes: 3}, &v)
	}
	require.True(t, worth(map[string]int64{sim.CounterLeadersKilled: 1, sim.CounterUndecided: -1}))
	require.False(t, worth(map[string]int64{sim.CounterLeadersKilled: 1}))
	require.False(t, worth(map[string]int64{sim.CounterUndecided: -1}))
	require.False(t, worth(map[string]int64{sim.CounterLeadersKilled: 1, sim.CounterUndecided: -1, "operations failed": 1000}))
}
