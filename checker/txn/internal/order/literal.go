package order

// Literal says that one node is before another, that the flag of a node is set or clear, or that a
// conjunction of such literals holds.
type Literal struct {
	// For a flag, one of the two fields is -1. A conjunction is a flag beyond the last node.
	a, b int32
}

// Before returns the literal that a is before b. Before(a, a) is always false.
func Before(a, b int32) Literal { return Literal{a, b} }

// Flag returns the literal that the flag of a node is set. Flags are clear at first.
func Flag(node int32) Literal { return Literal{-1, node} }

// Not returns the negation of a literal of Before or Flag.
func (l Literal) Not() Literal { return Literal{l.b, l.a} }

func (l Literal) isFlag() bool { return l.a < 0 || l.b < 0 }

// conjunction has up to three literals.
type conjunction struct {
	parts [3]Literal
	n     int
}

// conjunctions gives each conjunction one variable, so that what is learned about it in one clause
// holds in all others.
type conjunctions struct {
	definitions []conjunction
	variables   map[conjunction]Literal
}

// And returns a literal that implies up to three literals of Before or Flag. It is valid until
// Forget is called.
func (s *Solver) And(parts ...Literal) Literal {
	c := conjunction{n: len(parts)}
	for i, part := range parts {
		c.parts[i] = part
		if len(parts) == 1 || part.a == part.b {
			return part
		}
	}
	l, known := s.variables[c]
	if !known {
		if s.variables == nil {
			s.variables = map[conjunction]Literal{}
		}
		l = Flag(int32(len(s.nodes) + len(s.definitions)))
		s.variables[c], s.definitions = l, append(s.definitions, c)
	}
	s.work += mapCost
	return l
}

// parts returns the literals that l implies if it is a conjunction.
func (s *Solver) parts(l Literal) []Literal {
	if l.a >= 0 || int(l.b) < len(s.nodes) {
		return nil
	}
	c := &s.definitions[int(l.b)-len(s.nodes)]
	return c.parts[:c.n]
}
