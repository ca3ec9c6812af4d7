package summary

import (
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

const rowFormat = "%5v  %-12s %5v %7v %6v %6v %10v %10v"

// Header returns the first line of a table of runs.
func Header() string {
	return fmt.Sprintf(rowFormat, "seed", "verdict", "nodes", "faults", "ops", "ok", "read back", "Porcupine")
}

// Legend explains the columns of Header.
const Legend = `  faults     faults that took effect
  ops, ok    operations that left their client, and the acknowledged ones
  read back  writes acknowledged before a fault, and read after it. Without
             any, a run could not notice a lost write, and is inconclusive
  Porcupine  share of contended operations that this second checker decided`

// Row describes one run in a line of a table. For an inconclusive run, further lines say what it
// has missed. One also explains a pass without faults.
func Row(p *plan.Plan, v *verdict.Verdict) string {
	e := &v.Evidence
	operations := outcomesOf(e, "operations")
	lines := []string{fmt.Sprintf(rowFormat, p.Seed, outcome(v.Outcome), p.Nodes, sum(faultsOf(e)),
		operations.total(), operations.acknowledged, e.Count(sim.CounterReadBack), decidedShare(e))}
	if sum(faultsOf(e)) == 0 && e.Count("load trials") > 0 {
		lines = append(lines, "       a load trial, which has a disturbance in place of faults")
	}
	if v.Outcome == verdict.Vacuous {
		for _, reason := range v.Reasons {
			lines = append(lines, Wrap("       ", briefly(reason)))
		}
	}
	return strings.Join(lines, "\n")
}

// briefly shortens the usual reasons for an inconclusive run.
func briefly(reason string) string {
	if fault, _, found := strings.Cut(reason, " took effect is 0, "); found {
		return fault + " had no effect"
	}
	if strings.HasPrefix(reason, sim.CounterReadBack) {
		return "no write was acknowledged before a fault and read back after it"
	}
	return reason
}

// outcome names an outcome for people.
func outcome(o verdict.Outcome) string {
	if o == verdict.Vacuous {
		return "inconclusive"
	}
	return string(o)
}

// Total describes a number of runs in a sentence. e is the sum of their evidence.
func Total(runs int, e *verdict.Evidence) string {
	checked := count(outcomesOf(e, "operations").total(), "operation")
	if n := outcomesOf(e, "transactions").total(); n > 0 {
		checked += " and " + count(n, "transaction")
	}
	return fmt.Sprintf("%s, %s, %s that took effect, %s read back after a fault",
		count(int64(runs), "run"), checked, count(sum(faultsOf(e)), "fault"), count(e.Count(sim.CounterReadBack), "write"))
}

// WorthOpening reports whether a simulated run makes a good first report: a leader dies, the
// cluster carries on with most operations, and Porcupine decides every key.
func WorthOpening(p *plan.Plan, v *verdict.Verdict) bool {
	// The timeline of more faults is hard to read.
	const mostFaults = 30
	e := &v.Evidence
	operations := outcomesOf(e, "operations")
	mostSucceed := 4*operations.acknowledged >= 3*(operations.total()+operations.neverSent)
	failsOver := p.Nodes >= 3 && e.Count(sim.CounterLeadersKilled) > 0
	// The report of a run with a restore shows only the second cluster.
	readable := p.Restored == nil && sum(faultsOf(e)) <= mostFaults
	return v.Outcome == verdict.Pass && failsOver && mostSucceed && readable && e.Count(sim.CounterUndecided) == 0
}
