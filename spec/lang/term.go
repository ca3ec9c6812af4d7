package lang

import (
	"math"
	"strconv"
)

// signature describes an operator. An empty sort means any sort, the same for all operands.
type signature struct {
	minArgs, maxArgs int
	operands, result Sort
}

const unlimited = math.MaxInt

var operators = map[string]signature{
	"not":      {1, 1, Bool, Bool},
	"and":      {2, unlimited, Bool, Bool},
	"or":       {2, unlimited, Bool, Bool},
	"=>":       {2, unlimited, Bool, Bool},
	"=":        {2, unlimited, "", Bool},
	"distinct": {2, unlimited, "", Bool},
	"<":        {2, unlimited, Int, Bool},
	"<=":       {2, unlimited, Int, Bool},
	">":        {2, unlimited, Int, Bool},
	">=":       {2, unlimited, Int, Bool},
	"+":        {2, unlimited, Int, Int},
	"-":        {1, unlimited, Int, Int},
}

// term checks an expression, which must have the wanted sort unless that is empty.
func (p *parser) term(s scope, e *sexpr, want Sort) *Term {
	var t *Term
	op, isOperator := operators[e.head()]
	switch head := e.head(); {
	case e.atom != "":
		t = p.atom(s, e)
	case isOperator:
		t = p.operation(s, e, op)
	case head == "ite":
		t = p.conditional(s, e)
	case head == OpLet:
		t = p.let(s, e)
	case head == OpForall, head == OpExists:
		t = p.quantifier(s, e)
	case head == "!":
		fail(e.line, "a pattern must be the body of a quantifier: write (forall (...) (! FORMULA :pattern (...)))")
	default:
		e.expect(head != "", "an operator or a function after the opening parenthesis")
		if len(e.list) == 1 {
			fail(e.line, "(%s) has no arguments: add them, or remove the parentheses", head)
		}
		t = p.application(s, e.list[0], e.list[1:])
	}
	if want != "" && t.Sort != want {
		fail(e.line, "%s has sort %s, but %s is required here", e.describe(), t.Sort, want)
	}
	t.Line = e.line
	return t
}

func (p *parser) atom(s scope, e *sexpr) *Term {
	if local := s.find(e.atom); local != nil {
		return &Term{Op: OpLocal, Sort: local.Sort, Local: local}
	}
	n, err := strconv.ParseInt(e.atom, 10, 64)
	switch {
	case e.atom == "false":
		return &Term{Op: OpLiteral, Sort: Bool}
	case e.atom == "true":
		return &Term{Op: OpLiteral, Sort: Bool, Value: 1}
	case err == nil && n >= 0 && strconv.FormatInt(n, 10) == e.atom:
		return &Term{Op: OpLiteral, Sort: Int, Value: n}
	case err == nil, '0' <= e.atom[0] && e.atom[0] <= '9':
		fail(e.line, "%s is not a numeral: write a number below 2^63 without sign or leading zeros, and (- 1) for -1", e.atom)
	}
	return p.application(s, e, nil)
}

// function resolves the name of a function that has been checked already (LANG-2).
func (p *parser) function(name *sexpr, args int) *Function {
	f, line := p.functions[name.atom], p.lineOf("function", name.atom)
	switch {
	case f == nil && line != 0:
		fail(name.line, "%s is used before the end of its declaration on line %d: declare it earlier, and without recursion", name.atom, line)
	case f == nil:
		fail(name.line, "%s is not a declared function or variable: declare it, or correct the name", name.describe())
	case len(f.Params) != args:
		fail(name.line, "%s takes %d arguments, but has %d", f.Name, len(f.Params), args)
	}
	return f
}

func (p *parser) application(s scope, name *sexpr, args []*sexpr) *Term {
	f := p.function(name, len(args))
	t := &Term{Op: OpApply, Sort: f.Sort, Function: f}
	for i, arg := range args {
		t.Args = append(t.Args, p.term(s, arg, f.Params[i].Sort))
	}
	return t
}

func (p *parser) operation(s scope, e *sexpr, op signature) *Term {
	args := e.list[1:]
	if len(args) < op.minArgs {
		fail(e.line, "%s takes at least %d arguments, but has %d", e.head(), op.minArgs, len(args))
	}
	if len(args) > op.maxArgs {
		fail(e.line, "%s takes at most %d argument, but has %d", e.head(), op.maxArgs, len(args))
	}
	t := &Term{Op: e.head(), Sort: op.result}
	for _, arg := range args {
		t.Args = append(t.Args, p.term(s, arg, op.operands))
		op.operands = t.Args[0].Sort
	}
	return t
}

func (p *parser) conditional(s scope, e *sexpr) *Term {
	e.expect(len(e.list) == 4, "(ite CONDITION THEN ELSE)")
	condition, then := p.term(s, e.list[1], Bool), p.term(s, e.list[2], "")
	return &Term{Op: "ite", Sort: then.Sort, Args: []*Term{condition, then, p.term(s, e.list[3], then.Sort)}}
}

// let checks a let, whose bindings are parallel: no value sees the other names.
func (p *parser) let(s scope, e *sexpr) *Term {
	const usage = "(let ((NAME VALUE) ...) BODY)"
	e.expect(len(e.list) == 3 && len(e.list[1].list) > 0, usage)
	t, inner := &Term{Op: OpLet}, s
	for _, binding := range e.list[1].list {
		binding.expect(len(binding.list) == 2, usage)
		identifier(binding.list[0])
		value := p.term(s, binding.list[1], "")
		t.Args, inner = append(t.Args, value), p.bind(inner, binding.list[0], value.Sort)
	}
	t.Bound, t.Body = inner[len(s):], p.term(inner, e.list[2], "")
	t.Sort = t.Body.Sort
	return t
}

func (p *parser) quantifier(s scope, e *sexpr) *Term {
	e.expect(len(e.list) == 3 && len(e.list[1].list) > 0, "("+e.head()+" ((NAME SORT) ...) FORMULA)")
	inner, body := p.params(s, e.list[1]), e.list[2]
	t := &Term{Op: e.head(), Sort: Bool, Bound: inner[len(s):]}
	if body.head() == "!" {
		t.Patterns, body = p.patterns(inner, body), body.list[1]
	}
	t.Body = p.term(inner, body, Bool)
	return t
}

func (p *parser) patterns(s scope, e *sexpr) [][]*Term {
	const usage = "(! FORMULA :pattern (TERM ...) ...)"
	e.expect(len(e.list) >= 4 && len(e.list)%2 == 0, usage)
	var patterns [][]*Term
	for rest := e.list[2:]; len(rest) > 0; rest = rest[2:] {
		rest[0].expect(rest[0].atom == ":pattern" && len(rest[1].list) > 0, usage)
		var pattern []*Term
		for _, term := range rest[1].list {
			pattern = append(pattern, p.term(s, term, ""))
		}
		patterns = append(patterns, pattern)
	}
	return patterns
}
