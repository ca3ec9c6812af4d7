package lang

import (
	"slices"
	"strings"
)

// reserved has the words that cannot name a function or a local, because a reader of SMT-LIB would
// take them for something else.
var reserved = strings.Fields(`true false and or not xor ite distinct let forall exists match as par
	div mod abs`)

// identifier returns the atom e, which must be a letter followed by letters, digits, - and _.
// Package proof relies on that alphabet to make names that cannot collide.
func identifier(e *sexpr) string {
	valid := e.atom != ""
	for i, c := range e.atom {
		letter := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
		valid = valid && (letter || i > 0 && ('0' <= c && c <= '9' || c == '-' || c == '_'))
	}
	if !valid {
		fail(e.line, "%s is not a name: begin with a letter, and use only letters, digits, - and _", e.describe())
	}
	return e.atom
}

// declare records the name e in a namespace, such as "sort" or "guard of Vote", and returns it.
func (p *parser) declare(namespace string, e *sexpr) string {
	key := [2]string{namespace, identifier(e)}
	if line, ok := p.declared[key]; ok {
		fail(e.line, "%s is already declared on line %d: rename one of them", e.atom, line)
	}
	p.declared[key] = e.line
	return e.atom
}

// lineOf returns the line that declares a name in a namespace, or 0.
func (p *parser) lineOf(namespace, name string) int { return p.declared[[2]string{namespace, name}] }

func checkNotReserved(e *sexpr) {
	if slices.Contains(reserved, e.atom) {
		fail(e.line, "%s is reserved by SMT-LIB: choose another name", e.atom)
	}
}

func (p *parser) sort(e *sexpr) Sort {
	s := Sort(e.atom)
	if s != Bool && s != Int && !slices.Contains(p.spec.Sorts, s) {
		fail(e.line, "%s is not a sort: use Bool or Int, or declare it with (sort NAME)", e.describe())
	}
	return s
}

// scope has the locals that a term can see.
type scope []*Local

func (s scope) find(name string) *Local {
	if i := slices.IndexFunc(s, func(l *Local) bool { return l.Name == name }); i >= 0 {
		return s[i]
	}
	return nil
}

// bind returns s with a new local, which must not hide any other name (LANG-1).
func (p *parser) bind(s scope, name *sexpr, sort Sort) scope {
	checkNotReserved(name)
	if line := p.lineOf("function", name.atom); line != 0 {
		fail(name.line, "%s hides the declaration on line %d: rename it", name.atom, line)
	}
	if s.find(name.atom) != nil {
		fail(name.line, "%s is already bound here: rename it", name.atom)
	}
	return append(slices.Clip(s), &Local{Name: name.atom, Sort: sort})
}

// params returns s with the locals of a list such as ((x Int) (n Node)).
func (p *parser) params(s scope, e *sexpr) scope {
	const usage = "a list of parameters such as ((x Int) (y Int)), or ()"
	e.expect(e.atom == "", usage)
	for _, param := range e.list {
		param.expect(len(param.list) == 2, usage)
		identifier(param.list[0])
		s = p.bind(s, param.list[0], p.sort(param.list[1]))
	}
	return s
}
