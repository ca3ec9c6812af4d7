// Command prove proves specifications with z3 and cvc5. `make prove` runs it.
//
//	go run ./spec/prove [flags] [FILE ...]
//
// Without files it proves spec/*.spec. A specification must pass three phases, each of which runs
// only if the earlier ones passed:
//
//	PROVE-1 goals: each solver answers unsat for each goal.
//	PROVE-2 vacuity: with a fifth of its limit, z3 proves false neither from the axioms, nor from
//	        the invariants and the guards of any step.
//	PROVE-3 guards: without any one guard, z3 fails to prove some goal of that guard's step.
//
// With -solver cvc5, cvc5 takes the place of z3.
//
// An error or a crash of a solver fails every phase: it never counts as an unprovable goal. The
// exit status is 0 if all passed, 1 if something failed, and 64 for wrong usage.
package main
