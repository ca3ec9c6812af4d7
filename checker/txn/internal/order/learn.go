package order

import (
	"maps"
	"slices"
)

// learn derives a clause from a false one by resolution, up to the first unique implication point,
// and backtracks until the first literal of the new clause is forced. It returns nil if the
// conflict depends on no decision.
func (s *Solver) learn(conflict *clause) *clause {
	top := int32(0)
	for _, l := range conflict.literals {
		top = max(top, s.levelOf(l))
	}
	s.backtrack(top)
	if top == 0 {
		return nil
	}
	learned := &clause{literals: []Literal{{}}}
	seen, unresolved := map[Literal]bool{}, 0
	at := len(s.trail)
	for c, pivot := conflict, (Literal{}); ; {
		learned.premises = append(learned.premises, c)
		s.retained += len(c.literals)
		s.work += mapCost * int64(len(c.literals))
		for _, l := range c.literals {
			if l == pivot || seen[l] {
				continue
			}
			seen[l] = true
			if level := s.levelOf(l); level == top {
				unresolved++
			} else if level > 0 {
				learned.literals = append(learned.literals, l)
			}
		}
		for at--; !seen[s.trail[at].Not()]; at-- {
			s.work++
		}
		c, pivot = s.trail[at].reason, s.trail[at].Literal
		unresolved--
		if unresolved == 0 {
			learned.literals[0] = pivot.Not()
			break
		}
	}
	s.retained += len(learned.literals)
	s.backtrack(s.watch(learned))
	return learned
}

// levelOf returns the level at which a literal became false.
func (s *Solver) levelOf(l Literal) int32 { return s.trail[s.assigned[l.Not()]].level }

// watch registers a learned clause, and returns the level at which it forces its first literal.
func (s *Solver) watch(c *clause) (level int32) {
	l := c.literals
	if len(l) == 1 {
		return 0
	}
	for i := 1; i < len(l); i++ {
		if at := s.levelOf(l[i]); at > level {
			level, l[1], l[i] = at, l[i], l[1]
		}
	}
	s.watchers[l[0]] = append(s.watchers[l[0]], c)
	s.watchers[l[1]] = append(s.watchers[l[1]], c)
	return level
}

// Refuted reports whether Satisfy has found a contradiction.
func (s *Solver) Refuted() bool { return s.refutation != nil }

// Forget discards all clauses and what was learned from them, but keeps the candidate.
func (s *Solver) Forget() {
	s.backtrack(-1)
	s.level, s.watchers, s.retained, s.refutation = 0, map[Literal][]*clause{}, 0, nil
	s.conjunctions = conjunctions{}
}

// Core returns, in ascending order, the nodes of the caller's clauses that contradict each other.
func (s *Solver) Core() []int32 {
	nodes, visited := map[int32]bool{}, map[*clause]bool{}
	for stack := []*clause{s.refutation}; len(stack) > 0; {
		c := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		if visited[c] {
			continue
		}
		visited[c] = true
		stack = append(stack, c.premises...)
		if c.given {
			nodes[c.subject] = true
		}
		for _, l := range c.literals {
			if c.given {
				s.addNodes(nodes, l)
			}
			// After a refutation, only assignments that depend on no decision are left.
			if at, ok := s.assigned[l.Not()]; ok {
				stack = append(stack, s.trail[at].reason)
			}
		}
	}
	return slices.Sorted(maps.Keys(nodes))
}

// addNodes adds the nodes that a literal mentions to a set.
func (s *Solver) addNodes(nodes map[int32]bool, l Literal) {
	for _, part := range s.parts(l) {
		s.addNodes(nodes, part)
	}
	for _, node := range [2]int32{l.a, l.b} {
		if node >= 0 && int(node) < len(s.nodes) {
			nodes[node] = true
		}
	}
}
