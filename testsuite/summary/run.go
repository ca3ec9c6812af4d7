package summary

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/run"
)

// Run describes one run in a line. elapsed is the time that passed for the cluster.
func Run(p *plan.Plan, v *verdict.Verdict, elapsed time.Duration) string {
	cluster := count(int64(p.Nodes), "node")
	if p.Sharded() {
		cluster += ", " + count(int64(p.Sharding.Partitions), "partition")
	}
	faults := "no faults"
	if kinds := faultsOf(&v.Evidence); len(kinds) > 0 {
		faults = list(kinds, len(kinds))
	}
	if trials, _ := matching(&v.Evidence, "load trials with ", ""); len(trials) > 0 {
		faults = "load trial with " + trials[0].Name
	}
	return fmt.Sprintf("seed %d: %s; %s in %v: %s; Porcupine decided %s; %s; %s", p.Seed, outcomeWithReason(v),
		checked(&v.Evidence), elapsed.Round(100*time.Millisecond), linearizability(v), decidedKeys(&v.Evidence), cluster, faults)
}

// Total describes a number of runs in a line. e is the sum of their evidence.
func Total(runs int, e *verdict.Evidence) string {
	return fmt.Sprintf("%s, %s, %s that took effect; Porcupine decided %s",
		count(int64(runs), "run"), checked(e), count(sum(faultsOf(e)), "fault"), decidedKeys(e))
}

// checked returns the numbers of operations and transactions.
func checked(e *verdict.Evidence) string {
	text := count(outcomesOf(e, "operations").total(), "operation")
	if n := outcomesOf(e, "transactions").total(); n > 0 {
		text += " and " + count(n, "transaction")
	}
	return text
}

// decidedKeys returns the share of keys that Porcupine decided, like "4 of 5 keys".
func decidedKeys(e *verdict.Evidence) string {
	decided := e.Count(run.CounterDecided)
	return number(decided) + " of " + count(decided+e.Count(run.CounterUndecided), "key")
}

// outcomeWithReason also says what an inconclusive run has missed.
func outcomeWithReason(v *verdict.Verdict) string {
	if v.Outcome != verdict.Vacuous {
		return Outcome(v.Outcome)
	}
	missed := make([]string, len(v.Reasons))
	for i, reason := range v.Reasons {
		missed[i] = reason
		// Most reasons are about a fault without effect, which can be said more briefly.
		if fault, _, found := strings.Cut(reason, " took effect is 0, "); found {
			missed[i] = fault + " had no effect"
		}
	}
	return fmt.Sprintf("%s (%s)", Outcome(v.Outcome), strings.Join(missed, "; "))
}

// Outcome names an outcome for people.
func Outcome(o verdict.Outcome) string {
	if o == verdict.Vacuous {
		return "inconclusive"
	}
	return string(o)
}

// linearizability is the result of the check of a run's history.
func linearizability(v *verdict.Verdict) string {
	switch {
	case slices.ContainsFunc(v.Violations, func(bad verdict.Violation) bool { return bad.Oracle == run.OraclePorcupine }):
		return "the checkers DISAGREE"
	case slices.ContainsFunc(v.Violations, func(bad verdict.Violation) bool { return bad.Oracle == linear.Oracle }):
		return "NOT linearizable"
	case slices.ContainsFunc(v.Reasons, func(reason string) bool { return strings.HasPrefix(reason, "not decided: ") }):
		return "not decided"
	default:
		return "linearizable"
	}
}
