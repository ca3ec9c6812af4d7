package order

import (
	"iter"
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
)

// clause is a disjunction of literals.
type clause struct {
	literals []Literal
	// premises are the clauses that a learned clause was derived from.
	premises []*clause
	// given is set if the clause came from the caller, who has named subject with it.
	given   bool
	subject int32
}

// assignment is a literal that the solver currently holds true.
type assignment struct {
	Literal
	// reason is the clause that forced the literal, or nil for a decision.
	reason *clause
	// level is the number of decisions up to this assignment.
	level int32
	// pushed is set if the literal is an added edge of the graph.
	pushed bool
}

// Solver holds a candidate order and improves it clause by clause.
type Solver struct {
	graph
	flags  []bool
	budget *budget.Budget

	// trail has the assignments in the order in which they were made, and assigned their indexes.
	trail    []assignment
	assigned map[Literal]int32
	level    int32
	// propagated is the number of assignments whose consequences have been drawn.
	propagated int
	// watchers has the learned clauses that have a literal among their first two.
	watchers map[Literal][]*clause
	// retained counts the literals that learned clauses and their premises keep alive.
	retained int
	// refutation is a clause that is false without any decision.
	refutation *clause
	offered    []Literal
	conjunctions
}

// New returns a solver for n nodes, or nil if the fixed edges have a cycle. The first candidate
// follows the order of the preferred nodes as far as the edges allow.
func New(n int, fixed Successors, preferred []int32, b *budget.Budget) *Solver {
	s := &Solver{flags: make([]bool, n), budget: b, assigned: map[Literal]int32{}, watchers: map[Literal][]*clause{}}
	s.fixed[forward] = newAdjacency(n, fixed)
	s.fixed[backward] = s.fixed[forward].reversed()
	if !s.sort(n, preferred) {
		return nil
	}
	s.changed = int32(n)
	return s
}

// Nodes returns the candidate order. Satisfy changes the slice in place.
func (s *Solver) Nodes() []int32 { return s.nodes }

// Position returns the index of a node in Nodes.
func (s *Solver) Position(node int32) int32 { return s.position[node] }

// Holds reports whether a literal of Before or Flag is true in the candidate.
func (s *Solver) Holds(l Literal) bool {
	if l.isFlag() {
		return s.flags[max(l.a, l.b)] == (l.a < 0)
	}
	return s.position[l.a] < s.position[l.b]
}

// Changed returns the lowest position whose node or flag has changed since the previous call, or
// the number of nodes if nothing has changed.
func (s *Solver) Changed() int32 {
	lowest := s.changed
	s.changed = int32(len(s.nodes))
	return lowest
}

// Satisfy takes a clause whose literals are all false in the candidate, and changes the candidate.
// It tries the literals in their order and consumes only as many as it needs. The clause may be
// violated again afterwards. subject is the node that Core reports for it. Satisfy returns false if
// it has found a contradiction, or if the budget is exhausted.
func (s *Solver) Satisfy(subject int32, literals iter.Seq[Literal]) bool {
	if s.mark == nil {
		s.prepareChanges()
	}
	s.offered = s.offered[:0]
	for l := range literals {
		if l.a == l.b {
			continue
		}
		// A literal is tried only after the next one has arrived, because the last one is no
		// choice.
		if n := len(s.offered); n > 0 && s.admit(s.offered[n-1], true) {
			s.level++
			s.assign(s.offered[n-1], nil, true)
			return s.resolve(nil)
		}
		if !s.spend() {
			return false
		}
		s.offered = append(s.offered, l)
	}
	c := &clause{literals: slices.Clone(s.offered), given: true, subject: subject}
	if n := len(c.literals); n > 0 && s.force(c.literals[n-1], c) {
		c = nil
	}
	return s.resolve(c)
}

// mapCost is the number of steps that an assignment or a look at a clause is charged.
const mapCost = 8

// The solver keeps at most so many assignments, conjunctions and literals of clauses, each of which
// takes 10 to 100 bytes.
const (
	baseMemory    = 1 << 22
	memoryPerNode = 8
)

// spend charges the work since the previous call to the budget.
func (s *Solver) spend() bool {
	work := s.work + mapCost
	s.work = 0
	if s.retained+len(s.trail)+len(s.definitions) > baseMemory+memoryPerNode*len(s.nodes) {
		s.budget.Stop(budget.ErrMemory)
	}
	return s.budget.Spend(work)
}

// admit reports whether the assignments allow a literal, and if so and apply is set, makes it true
// in the candidate. If it returns false, the negation of the literal is assigned.
func (s *Solver) admit(l Literal, apply bool) bool {
	switch node := max(l.a, l.b); {
	case s.isFalse(l):
		return false
	case !l.isFlag():
		path, ok := s.arrange(l.a, l.b, apply)
		if !ok {
			for i := range path {
				path[i] = path[i].Not()
			}
			s.assign(l.Not(), &clause{literals: append(path, l.Not())}, false)
		}
		return ok
	case int(node) < len(s.flags):
		if apply && !s.Holds(l) {
			s.flags[node], s.changed = l.a < 0, min(s.changed, s.position[node])
		}
	}
	for _, part := range s.parts(l) {
		if !s.admit(part, false) {
			s.assign(l.Not(), &clause{literals: []Literal{l.Not(), part}}, false)
			return false
		}
	}
	return true
}

// force assigns the only literal of a clause that is not false, and reports whether it could.
func (s *Solver) force(l Literal, reason *clause) bool {
	if !s.admit(l, true) {
		return false
	}
	s.assign(l, reason, true)
	return true
}

// assign records a literal that is true in the candidate. An edge need not be pushed if a path
// implies it.
func (s *Solver) assign(l Literal, reason *clause, push bool) {
	push = push && !l.isFlag()
	if push {
		s.push(l)
	}
	s.assigned[l] = int32(len(s.trail))
	s.trail = append(s.trail, assignment{l, reason, s.level, push})
	s.work += mapCost
}

func (s *Solver) isTrue(l Literal) bool {
	_, ok := s.assigned[l]
	return ok
}

func (s *Solver) isFalse(l Literal) bool { return s.isTrue(l.Not()) }

// backtrack removes the assignments above a level. The candidate stays as it is, so the work that
// went into it is not lost.
func (s *Solver) backtrack(level int32) {
	for len(s.trail) > 0 && s.trail[len(s.trail)-1].level > level {
		last := s.trail[len(s.trail)-1]
		if last.pushed {
			s.pop()
		}
		delete(s.assigned, last.Literal)
		s.trail = s.trail[:len(s.trail)-1]
	}
	s.level, s.propagated = level, min(s.propagated, len(s.trail))
}

// resolve learns from a conflict, if there is one, and propagates until no conflict is left.
func (s *Solver) resolve(conflict *clause) bool {
	for s.spend() {
		if conflict == nil {
			if conflict = s.propagate(); conflict == nil {
				return true
			}
		}
		learned := s.learn(conflict)
		if learned == nil {
			s.refutation = conflict
			return false
		}
		conflict = nil
		if !s.force(learned.literals[0], learned) {
			conflict = learned
		}
	}
	return false
}

// propagate assigns what conjunctions and learned clauses force, and returns a clause that has
// become false.
func (s *Solver) propagate() (conflict *clause) {
	for ; s.propagated < len(s.trail) && conflict == nil; s.propagated++ {
		falsified := s.trail[s.propagated].Not()
		for _, part := range s.parts(falsified.Not()) {
			if c := (&clause{literals: []Literal{falsified, part}}); !s.isTrue(part) && !s.force(part, c) {
				return c
			}
		}
		watchers := s.watchers[falsified]
		if len(watchers) == 0 {
			continue
		}
		s.watchers[falsified] = slices.DeleteFunc(watchers, func(c *clause) bool {
			if conflict != nil {
				return false
			}
			if s.rewatch(c, falsified) {
				return true
			}
			if other := c.literals[0]; !s.isTrue(other) && !s.force(other, c) {
				conflict = c
			}
			return false
		})
	}
	return conflict
}

// rewatch replaces a watched literal that has become false, if the clause is not satisfied and has
// a replacement. The other watched literal is the first one afterwards.
func (s *Solver) rewatch(c *clause, falsified Literal) bool {
	l := c.literals
	if l[0] == falsified {
		l[0], l[1] = l[1], l[0]
	}
	s.work += mapCost
	if s.isTrue(l[0]) {
		return false
	}
	for i := 2; i < len(l); i++ {
		s.work += mapCost / 2
		if !s.isFalse(l[i]) {
			l[1], l[i] = l[i], l[1]
			s.watchers[l[1]] = append(s.watchers[l[1]], c)
			return true
		}
	}
	return false
}
