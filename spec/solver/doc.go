// Package solver runs the SMT solvers z3 and cvc5 on scripts.
//
// Invariants:
//
//	SOLVER-1 A solver has answered only if it exits normally and its whole output, including
//	         standard error, is one of sat, unsat and unknown. Anything else is an error.
//	SOLVER-2 Each script gets a process of its own, which is limited by a count of resources and
//	         not by time. With the same version of a solver, the answer therefore depends neither
//	         on the machine's load nor on other scripts.
//	SOLVER-3 Canceling the context ends the process.
package solver
