// Package proof turns a specification into proof goals: SMT-LIB scripts that a solver must find
// unsatisfiable. If it does for all of Goals, then in every model of the axioms each invariant and
// each lemma holds in every reachable state, and each ensure clause holds whenever its step is
// possible. The argument has three parts:
//
//	PROOF-1 A lemma holds in every state that satisfies the invariants. Its goal assumes only
//	        invariants, earlier lemmas, and the lemma itself at a smaller, non-negative measure.
//	PROOF-2 The invariants hold in the initial state. These goals assume only the axioms.
//	PROOF-3 Each step preserves each invariant. These goals assume only the guards, and invariants
//	        and lemmas about the state before the step. A goal is omitted only if the step assigns
//	        no variable that the invariant reads, directly or through a define.
//
// A specification that imports another one needs the goals of that one too:
//
//	PROOF-5 Its own steps set no imported variable, so the imported theorems hold in its reachable
//	        states, and it may use them like lemmas. The imported steps must preserve its invariants.
//
// The names in a script cannot collide with each other or with those of a solver:
//
//	PROOF-4 A declaration x is written $x, its value in the next state $x.next, and a local ?x.
//	        Generated locals begin with %. Terms are never substituted into each other: arguments
//	        are passed by let and define-fun, which SMT-LIB scopes lexically.
//
// This package and package lang are trusted: a mistake here could prove something false.
package proof
