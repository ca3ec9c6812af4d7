// Package consensus checks the rules of the Raft core and its replica at each step.
//
// The specification (package spec) says which steps are safe. This package adds what it leaves out:
// the steps that a replica must take, and the rules that depend on time. The checker keeps its own
// record of each replica: the log, the durable log, and when messages arrived by the node's clock.
// Where the record only bounds a private value of the core, each rule uses the bound that is in the
// core's favor.
//
// testsuite/sim/rules/README.md lists the rules.
package consensus
