// Package order searches for a total order of nodes that contains a fixed graph and satisfies
// clauses such as "a is before b, or c is before d". It is a small SAT solver with conflict-driven
// clause learning, in which a literal is either an edge or a boolean flag.
//
// The caller never lists its clauses. The solver always holds a complete candidate: a topological
// order of the edges chosen so far, and a value for each flag. The caller looks for a clause that
// the candidate violates, and passes it to Satisfy, which changes the candidate as little as it
// can. A history whose operations are nearly in the right order therefore costs little more than
// one pass over it, although the problem is NP-complete.
//
// Contract, by number:
//
//	ORD-1  The candidate is always a topological order of the fixed graph.
//	ORD-2  Satisfy reports a contradiction only if no order satisfies the clauses it was given.
//	ORD-3  Passing violated clauses of a finite set to Satisfy ends, with a contradiction or with
//	       a candidate that violates none of them.
package order
