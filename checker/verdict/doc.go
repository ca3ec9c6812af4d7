// Package verdict describes how a check ended, and on what evidence.
//
// A check ends in one of five outcomes: pass, violation, unknown, vacuous or liveness. The package
// defines the outcomes with their exit codes, the violations that oracles report, the evidence
// (counters of what happened in the run) and the one rule, Judge, that turns these into an outcome.
//
// # Invariants
//
//	VER-1  A run passes only if no oracle fired, every check finished, and the evidence meets
//	       every requirement. At least one operation must always have been acknowledged.
//	VER-2  Precedence: violation, liveness, unknown, vacuous, pass. A check that did not finish
//	       never hides a safety violation. A verdict with a violation lists no unmet requirements.
//	VER-3  Encoding is stable byte for byte: evidence is sorted by name, violations keep the order
//	       in which they were found.
//	VER-4  A fingerprint identifies the kind of violation, independent of the nodes, times and
//	       values of one run. Shrinking preserves the fingerprint, while everything else may change.
//
// The package is pure: no clocks, no goroutines, no files.
package verdict
