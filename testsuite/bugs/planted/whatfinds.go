package planted

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules/memory"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/all"
)

// oracles are the names of all oracles.
var oracles = slices.Concat(outside, []string{
	oracle.Specification, rules.Oracle, memory.Oracle,
	oracle.CoreInvariant, oracle.Leadership, oracle.NodeFailure, oracle.Placement, oracle.ReadIndex,
}, workloadOracles(), []string{
	oracle.OracleElectionSafety, oracle.OracleLeaderAppendOnly, oracle.OracleLogMatching, oracle.OracleLeaderCompleteness,
	oracle.OracleProgress, oracle.OracleStateHash, oracle.OracleDurability,
	oracle.OracleRecovery, oracle.OracleConfiguration,
})

// ShellOracles are the oracles that only in-process and live runs have. They are spelled out here,
// because the simulation's hunter must not link their packages.
var ShellOracles = []string{
	"connections", "cut-off", "dialog", "etcd", "honesty", "hot-keys", "leaks", "ledger", "outcomes", "permissions",
	"range-deletes", "redis", "restart", "scans", "self-harm", "settings", "shutdown", "store", "timer", "waiting",
}

// workloadOracles returns the oracles of the workloads that are not listed in outside.
func workloadOracles() (names []string) {
	for _, w := range all.Workloads {
		names = append(names, w.Oracles()...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(outside, name) })
}

// alone explains why there are oracles that no bug needs.
//
//go:embed alone.md
var alone string

// ablation is the first range's, nil if it was not requested.
func (s *Score) ablation() *Ablation {
	if len(s.Hunts) == 0 {
		return nil
	}
	return s.Hunts[0].Ablation
}

// writeAblation writes which parts find what.
func writeAblation(b *strings.Builder, scores []*Score) {
	scores = slices.DeleteFunc(slices.Clone(scores), func(s *Score) bool { return s.ablation() == nil })
	if len(scores) == 0 {
		return
	}
	outsiders := 0
	needs := make(map[string][]string)
	first, second, only := make(map[string]int), make(map[string]int), make(map[string][]string)
	for _, s := range scores {
		a, by := s.ablation(), s.Hunts[0].Found.Oracle
		if a.Outside != "" {
			outsiders++
		}
		for _, class := range a.Needs {
			needs[string(class)] = append(needs[string(class)], s.Mutant.ID)
		}
		first[by]++
		if a.Others == "" {
			only[by] = append(only[by], s.Mutant.ID)
		} else {
			other, _, _ := strings.Cut(a.Others, "/")
			second[other]++
		}
	}
	fmt.Fprintf(b, "\n## What finds what\n\n"+
		"Of the %d mutants that seeds find, each was hunted again without one class of faults, then with the oracle mute that had found it, "+
		"then by what can be seen from outside alone (linearizability, liveness, routing, dead processes). \"Only\" means: not found "+
		"within %d times the seeds that it took before and %d more, or %s of one core. The oracle `specification` was on only for mutants that name it.\n\n"+
		"%d are found from outside.\n\n", len(scores), seedFactor, enough, fmt.Sprintf("%.0f s", AblationTime.Seconds()), outsiders)
	b.WriteString("| class of faults | only found with it |\n|---|---|\n")
	for _, class := range append(plan.Classes(), plan.ClassQuirk) {
		fmt.Fprintf(b, "| %s | %s |\n", class, counted(needs[string(class)]))
	}
	b.WriteString("\n| oracle | finds first | finds when the first is mute | only it finds |\n|---|---|---|---|\n")
	for _, name := range oracles {
		fmt.Fprintf(b, "| %s | %d | %d | %s |\n", name, first[name], second[name], counted(only[name]))
	}
	b.WriteString(alone)
}

func counted(ids []string) string {
	if len(ids) == 0 {
		return "0"
	}
	return fmt.Sprintf("%d: %s", len(ids), strings.Join(ids, ", "))
}
