package summary

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/plan"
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
	checked := count(outcomesOf(&v.Evidence, "operations").total(), "operation")
	if n := outcomesOf(&v.Evidence, "transactions").total(); n > 0 {
		checked += " and " + count(n, "transaction")
	}
	return fmt.Sprintf("seed %d: %s; %s in %v: %s; %s; %s",
		p.Seed, Outcome(v.Outcome), checked, elapsed.Round(100*time.Millisecond), linearizability(v), cluster, faults)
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
	case slices.ContainsFunc(v.Violations, func(bad verdict.Violation) bool { return bad.Oracle == linear.Oracle }):
		return "NOT linearizable"
	case slices.ContainsFunc(v.Reasons, func(reason string) bool { return strings.HasPrefix(reason, "not decided: ") }):
		return "not decided"
	default:
		return "linearizable"
	}
}
