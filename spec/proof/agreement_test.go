package proof_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/spec/interp"
	"github.com/holdfastdb/holdfast/spec/lang"
	"github.com/holdfastdb/holdfast/spec/proof"
	"github.com/holdfastdb/holdfast/spec/solver"
)

// symbol is a function that random terms may apply, or a local.
type symbol struct {
	name   string
	params []lang.Sort
	sort   lang.Sort
}

// variables have only Boolean parameters, so that a finite formula describes a state exactly.
var variables = []symbol{
	{"edge", []lang.Sort{lang.Bool, lang.Bool}, lang.Bool},
	{"count", nil, lang.Int},
	{"flag", []lang.Sort{lang.Bool}, lang.Bool},
	{"table", []lang.Sort{lang.Bool, lang.Bool, lang.Bool}, lang.Int},
}

// generator writes random, well-sorted text.
type generator struct {
	*rand.Rand
	locals int
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) local(sort lang.Sort) symbol {
	g.locals++
	return symbol{name: fmt.Sprint("x", g.locals), sort: sort}
}

func (g *generator) apply(scope []symbol, depth int, name string, params ...lang.Sort) string {
	if len(params) == 0 {
		return name
	}
	for _, sort := range params {
		name += " " + g.term(scope, depth-1, sort)
	}
	return "(" + name + ")"
}

func (g *generator) term(scope []symbol, depth int, sort lang.Sort) string {
	some := func(sort lang.Sort) []lang.Sort { return slices.Repeat([]lang.Sort{sort}, 2+g.IntN(2)) }
	usable := slices.DeleteFunc(slices.Clone(scope), func(s symbol) bool { return s.sort != sort || depth <= 0 && len(s.params) > 0 })
	switch choice := g.IntN(10); {
	case len(usable) > 0 && choice < 3:
		s := pick(g, usable...)
		return g.apply(scope, depth, s.name, s.params...)
	case depth <= 0 && sort == lang.Int:
		return pick(g, "0", "1", "2", "3")
	case depth <= 0:
		return pick(g, "true", "false")
	case choice == 3:
		return g.apply(scope, depth, "ite", lang.Bool, sort, sort)
	case choice == 4:
		x := g.local(pick(g, lang.Bool, lang.Int))
		return fmt.Sprintf("(let ((%s %s)) %s)", x.name, g.term(scope, depth-1, x.sort), g.term(append(slices.Clip(scope), x), depth-1, sort))
	case choice == 5:
		return g.apply(scope, depth, map[lang.Sort]string{lang.Bool: "not", lang.Int: "-"}[sort], sort)
	case sort == lang.Int:
		return g.apply(scope, depth, pick(g, "+", "-"), some(lang.Int)...)
	case choice < 8:
		return g.apply(scope, depth, pick(g, "and", "or", "=>", "=", "distinct"), some(lang.Bool)...)
	case choice == 8:
		return g.apply(scope, depth, pick(g, "<", "<=", ">", ">=", "=", "distinct"), some(lang.Int)...)
	}
	return g.quantifier(scope, depth)
}

// quantifier is bounded by the background function below, or by the var edge if that is in scope.
func (g *generator) quantifier(scope []symbol, depth int) string {
	x, relations := g.local(lang.Bool), []string{"(below %[1]s %[2]s)"}
	if slices.ContainsFunc(scope, func(s symbol) bool { return s.name == "edge" }) {
		relations = append(relations, "(edge %[1]s %[2]s)", "(edge %[2]s %[1]s)")
	}
	relation := fmt.Sprintf(pick(g, relations...), x.name, g.term(scope, depth-1, lang.Bool))
	form := pick(g, "(forall ((%s Bool)) (=> %s %s))", "(exists ((%s Bool)) (and %s %s))")
	return fmt.Sprintf(form, x.name, relation, g.term(append(slices.Clip(scope), x), depth-1, lang.Bool))
}

// declare writes a var or a define with a random body.
func (g *generator) declare(keyword string, s symbol, scope []symbol) string {
	params := ""
	for _, sort := range s.params {
		x := g.local(sort)
		params, scope = params+fmt.Sprintf("(%s %s)", x.name, sort), append(slices.Clip(scope), x)
	}
	return fmt.Sprintf("(%s %s (%s) %s %s)\n", keyword, s.name, params, s.sort, g.term(scope, 2, s.sort))
}

// spec writes a specification whose step Si can only be the i-th step, with the argument i.
func (g *generator) spec(steps int) string {
	text := `(function below (Bool Bool) Bool)
		(axiom order (and (below false false) (below false true) (below true true) (not (below true false))))
		(var pc () Int 0) (var edge ((a Bool) (b Bool)) Bool false)` + "\n"
	for _, v := range variables[1:] {
		text += g.declare("var", v, nil)
	}
	scope := slices.Clone(variables)
	for i := range 3 {
		d := symbol{fmt.Sprint("d", i), []lang.Sort{lang.Int, lang.Bool}, pick(g, lang.Bool, lang.Int)}
		text, scope = text+g.declare("define", d, scope), append(scope, d)
	}
	scope = append(scope, symbol{name: "arg", sort: lang.Int})
	for i := range steps {
		text += fmt.Sprintf("(step S%d ((arg Int)) (guard turn (= pc arg %[1]d)) (set pc (+ pc 1))", i)
		for _, j := range g.Perm(len(variables)) {
			v := variables[j]
			text += fmt.Sprintf("\n  (set %s %s)", g.apply(scope, 3, v.name, v.params...), g.term(scope, 4, v.sort))
		}
		text += ")\n"
	}
	return text
}

var order = interp.Background{
	Functions: map[string]interp.Function{"below": func(a, b, _ interp.Value) interp.Value { return interp.Bool(a <= b) }},
	Ranges:    map[string]interp.Range{"below": func(_, b, _ interp.Value) []interp.Value { return []interp.Value{0, 1}[:b+1] }},
}

func literal(sort lang.Sort, value interp.Value) string {
	switch {
	case sort == lang.Bool:
		return fmt.Sprint(value != 0)
	case value < 0:
		return fmt.Sprintf("(- %d)", -value)
	}
	return fmt.Sprint(value)
}

// describe returns a formula that holds exactly in the state of m.
func describe(p *interp.Program, m *interp.Machine) string {
	var facts []string
	for _, v := range variables {
		for bits := range interp.Value(1 << len(v.params)) {
			entry, args := v.name, []interp.Value{bits & 1, bits >> 1 & 1, bits >> 2}[:len(v.params)]
			for _, arg := range args {
				entry += " " + literal(lang.Bool, arg)
			}
			if len(args) > 0 {
				entry = "(" + entry + ")"
			}
			facts = append(facts, fmt.Sprintf("(= %s %s)", entry, literal(v.sort, m.Get(p.Variable(v.name), args...))))
		}
	}
	return "(and " + strings.Join(facts, " ") + ")"
}

// Goal: the prover and the interpreter give a specification the same meaning. Method: execute
// random steps, state the resulting trace as an invariant, and let a solver prove it. As a control,
// a trace in which the last state is negated must fail.
func TestProverAndInterpreterAgree(t *testing.T) {
	const steps = 3
	seeds := testsize.Pick(3, 20, 1000)
	for seed := range seeds {
		text := (&generator{Rand: rand.New(rand.NewPCG(uint64(seed), 0))}).spec(steps)
		p, err := interp.Compile(parse(t, text))
		require.NoError(t, err)
		m, earlier := p.Start(order), ""
		for i, step := range p.Steps() {
			earlier += fmt.Sprintf("\n(=> (= pc %d) %s)", i, describe(p, m))
			require.Empty(t, m.Take(step, interp.Value(i)))
		}
		goals := func(last string) []proof.Goal {
			return proof.Goals(parse(t, fmt.Sprintf("%s(invariant trace (and %s\n(=> (= pc %d) %s)))", text, earlier, steps, last)))
		}
		s, last := []solver.Solver{solver.Z3(0), solver.CVC5()}[seed%2], describe(p, m)
		require.Empty(t, unproved(t, s, goals(last)), "seed %d:\n%s", seed, text)
		require.NotEmpty(t, unproved(t, s, goals("(not " + last + ")")[steps:]), "seed %d:\n%s", seed, text)
	}
}
