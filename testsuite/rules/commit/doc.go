// Package commit checks the rules by which a cluster snapshot captures all partitions at one point
// in time, at the step that breaks them. testsuite/rules/README.md lists the rules.
//
// The steps of two-phase commit need no rules here, because the oracle specification checks each of
// them against spec/commit.spec. Only the way in which the two protocols meet is checked here: no
// transaction may be prepared or decided while a view waits for its confirmation.
package commit
