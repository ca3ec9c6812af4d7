package proof

import (
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/spec/lang"
)

// state selects the state that a term is about. It has the variables and defines that differ from
// the current state.
type state map[*lang.Function]bool

var current state

// affects reports whether t can have another value in s than in the current state.
func (s state) affects(t *lang.Term) bool {
	return len(s) > 0 && slices.ContainsFunc(t.Dependencies(), func(f *lang.Function) bool { return s[f] })
}

// name, localName and sortName keep the names of a script apart (PROOF-4).
func (s state) name(f *lang.Function) string {
	if s[f] {
		return "$" + f.Name + ".next"
	}
	return "$" + f.Name
}

func localName(l *lang.Local) string { return "?" + l.Name }

func sortName(sort lang.Sort) string {
	if sort == lang.Bool || sort == lang.Int {
		return string(sort)
	}
	return "$" + string(sort)
}

func (s state) term(t *lang.Term) string {
	switch t.Op {
	case lang.OpLiteral:
		if t.Sort == lang.Bool {
			return strconv.FormatBool(t.Value != 0)
		}
		return strconv.FormatInt(t.Value, 10)
	case lang.OpLocal:
		return localName(t.Local)
	case lang.OpApply:
		return apply(s.name(t.Function), s.terms(t.Args))
	case lang.OpLet:
		return list("let", s.bindings(t.Bound, t.Args), s.term(t.Body))
	case lang.OpForall, lang.OpExists:
		return list(t.Op, binders(t.Bound), s.annotatedBody(t))
	}
	return apply(t.Op, s.terms(t.Args))
}

func (s state) terms(terms []*lang.Term) []string {
	texts := make([]string, len(terms))
	for i, t := range terms {
		texts[i] = s.term(t)
	}
	return texts
}

// annotatedBody returns the body of a quantifier with its patterns. It omits the patterns that read
// an assigned variable, which is a macro in the script and so cannot be matched.
func (s state) annotatedBody(t *lang.Term) string {
	var annotations []string
	for _, pattern := range t.Patterns {
		if !slices.ContainsFunc(pattern, s.affects) {
			annotations = append(annotations, ":pattern", list(s.terms(pattern)...))
		}
	}
	if len(annotations) == 0 {
		return s.term(t.Body)
	}
	return list("!", s.term(t.Body), strings.Join(annotations, " "))
}

func (s state) bindings(locals []*lang.Local, values []*lang.Term) string {
	pairs := make([]string, len(locals))
	for i, l := range locals {
		pairs[i] = list(localName(l), s.term(values[i]))
	}
	return list(pairs...)
}

func binders(locals []*lang.Local) string {
	pairs := make([]string, len(locals))
	for i, l := range locals {
		pairs[i] = list(localName(l), sortName(l.Sort))
	}
	return list(pairs...)
}

func list(elements ...string) string { return "(" + strings.Join(elements, " ") + ")" }

// apply writes an application. A function without arguments is a bare name.
func apply(function string, args []string) string {
	if len(args) == 0 {
		return function
	}
	return list(function, strings.Join(args, " "))
}

func assert(formula string) string { return list("assert", formula) + "\n" }

func declareFun(name string, params []*lang.Local, result lang.Sort) string {
	sorts := make([]string, len(params))
	for i, p := range params {
		sorts[i] = sortName(p.Sort)
	}
	return list("declare-fun", name, list(sorts...), sortName(result)) + "\n"
}

func defineFun(name, params string, result lang.Sort, body string) string {
	return list("define-fun", name, params, sortName(result), body) + "\n"
}
