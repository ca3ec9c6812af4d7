package order

import (
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/checker/budget"
)

// maxRetained bounds the literals that conflicts keep alive, to about 256 MiB.
const maxRetained = 1 << 24

// learn derives a clause from a false one by resolution, up to the first unique implication point,
// and backtracks until the first literal of the new clause is forced. It returns nil if the conflict
// depends on no decision.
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
		if unresolved--; unresolved == 0 {
			learned.literals[0] = pivot.Not()
			break
		}
	}
	if s.retained += len(learned.literals); s.retained > maxRetained {
		s.budget.Stop(budget.ErrMemory)
	}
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

// Core returns, in ascending order, the nodes of the caller's clauses that contradict each other.
func (s *Solver) Core() []int32 {
	nodes, visited := map[int32]bool{}, map[*clause]bool{}
	for stack := []*clause{s.refutation}; len(stack) > 0; {
		c := stack[len(stack)-1]
		if stack = stack[:len(stack)-1]; visited[c] {
			continue
		}
		visited[c] = true
		stack = append(stack, c.premises...)
		for _, l := range c.literals {
			if c.given {
				nodes[l.a], nodes[l.b] = true, true
			}
			// After a refutation, only assignments that depend on no decision are left.
			if at, ok := s.assigned[l.Not()]; ok {
				stack = append(stack, s.trail[at].reason)
			}
		}
	}
	delete(nodes, -1)
	return slices.Sorted(maps.Keys(nodes))
}
