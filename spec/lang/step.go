package lang

import (
	"slices"
	"strings"
)

func (p *parser) step(e *sexpr) {
	e.expect(len(e.list) >= 3, "(step NAME ((NAME SORT) ...) CLAUSE ...)")
	s := &Step{Name: e.list[1].atom, Params: p.params(nil, e.list[2])}
	if len(s.Params) > MaxStepParams {
		fail(e.line, "%s has %d parameters, but a step may have at most %d", s.Name, len(s.Params), MaxStepParams)
	}
	for _, clause := range e.list[3:] {
		switch clause.head() {
		case "guard":
			s.Guards = append(s.Guards, p.guard(s, clause))
		case "assume":
			g := p.guard(s, clause)
			s.Guards, s.Assumed = append(s.Guards, g), append(s.Assumed, g)
		case "use":
			s.Uses = append(s.Uses, p.use(s.Params, clause))
		case "set":
			s.Assignments = append(s.Assignments, p.assignment(s, clause))
		case "ensure":
			s.Ensures = append(s.Ensures, p.ensure(s, clause))
		default:
			fail(clause.line, "%s is not a clause of a step: use guard, assume, use, set or ensure", clause.describe())
		}
	}
	p.spec.Steps = append(p.spec.Steps, s)
}

func (p *parser) guard(s *Step, e *sexpr) *Formula {
	e.expect(len(e.list) == 3, "("+e.head()+" NAME FORMULA)")
	g := &Formula{Name: p.declare("guard of "+s.Name, e.list[1]), Body: p.term(s.Params, e.list[2], Bool)}
	checkExecutable(g.Body, "the guard "+g.Name)
	return g
}

func (p *parser) ensure(s *Step, e *sexpr) *Claim {
	e.expect(len(e.list) >= 3, "(ensure NAME [(from INVARIANT ...)] FORMULA)")
	c := &Claim{Formula: Formula{Name: p.declare("ensure of "+s.Name, e.list[1])}}
	if line := p.lineOf("invariant", c.Name); line != 0 {
		fail(e.line, "%s is also the invariant on line %d, so two goals would have one name: rename one of them", c.Name, line)
	}
	p.claim(c, s.Params, e)
	return c
}

// assignment checks a set clause (LANG-5). Wildcards are visible in the value, but not in the
// other arguments of the target.
func (p *parser) assignment(s *Step, e *sexpr) Assignment {
	const usage = "(set (VARIABLE ARG ...) VALUE) or (set VARIABLE VALUE)"
	e.expect(len(e.list) == 3 && (e.list[1].atom != "" || len(e.list[1].list) > 1), usage)
	name, args := e.list[1], []*sexpr(nil)
	if name.atom == "" {
		name, args = name.list[0], name.list[1:]
	}
	v := p.function(name, len(args))
	if !v.IsState() {
		fail(e.line, "%s is a %s: only a var or a ghost can be set", v.Name, v.Kind)
	}
	if base := p.spec.Base; base != nil && slices.Contains(base.Functions, v) {
		fail(e.line, "only the steps of %s may set %s, because its theorems depend on that", base.Name, v.Name)
	}
	if slices.ContainsFunc(s.Assignments, func(a Assignment) bool { return a.Variable == v }) {
		fail(e.line, "%s sets %s twice: combine the assignments, or split the step", s.Name, v.Name)
	}
	a, inner := Assignment{Variable: v}, scope(s.Params)
	for i, arg := range args {
		sort := v.Params[i].Sort
		wildcard, ok := strings.CutPrefix(arg.atom, "?")
		if !ok {
			a.Args = append(a.Args, p.term(s.Params, arg, sort))
			continue
		}
		if v.Kind != Ghost {
			fail(arg.line, "the interpreter cannot set the var %s for all values of %s: make it a ghost, or set one entry", v.Name, arg.atom)
		}
		identifier(&sexpr{atom: wildcard, line: arg.line})
		inner = p.bind(inner, arg, sort)
		a.Args = append(a.Args, &Term{Op: OpWildcard, Sort: sort, Line: arg.line, Local: inner[len(inner)-1]})
	}
	a.Value = p.term(inner, e.list[2], v.Sort)
	if v.Kind == Var {
		for _, t := range append(slices.Clip(a.Args), a.Value) {
			checkExecutable(t, "the assignment to "+v.Name)
		}
	}
	return a
}
