package lang_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/spec/lang"
)

// prelude has the declarations that the cases below use. It is one line, so that they begin on
// line 2.
const prelude = `(sort Node) (function none () Node) (function member (Node Int) Bool) ` +
	`(var term ((n Node)) Int 0) (var sent ((n Node) (t Int)) Bool false) (var up ((n Node)) Bool true) (var count () Int 0) ` +
	`(ghost seen ((n Node) (t Int)) Bool false) (define saw ((n Node)) Bool (seen n 1)) (define sawNone () Bool (saw none)) ` +
	`(define ahead () Bool (> count 0)) (define all () Bool (forall ((n Node)) (up n))) ` +
	`(invariant positive (>= count 0)) (lemma same ((x Int)) (= x x))` + "\n"

// mistakes has pairs of a text and a part of the error that it must cause on its first line.
var mistakes = [][2]string{
	// Syntax.
	{"(sort A", "(sort ...) is not closed"},
	{"(sort A))", "has no opening one"},
	{"hello", `"hello" is not a declaration`},
	{"()", "a list is not a declaration"},
	{"(assert false)", "(assert ...) is not a declaration"},
	{"(step)", "expected a name after step"},
	{"(sort A 0)", "expected (sort NAME)"},
	{"(function f Int Int)", "expected (function NAME (SORT ...) SORT)"},
	{"(var v () Int)", "expected (var NAME"},
	{"(var v x Int 0)", "expected a list of parameters"},
	{"(var v (x Int) Int 0)", "expected a list of parameters"},
	{"(axiom a)", "expected (axiom NAME FORMULA)"},
	{"(invariant i true false)", "expected (invariant NAME [(from"},
	{"(lemma l true)", "expected (lemma NAME"},
	{"(step S)", "expected (step NAME"},
	{"(step S () (need g true))", "(need ...) is not a clause of a step"},
	{"(step S () (guard true))", "expected (guard NAME FORMULA)"},
	{"(step S () (guard g true false))", "expected (guard NAME FORMULA)"},
	{"(step S () (assume true))", "expected (assume NAME FORMULA)"},
	{"(step S () (guard g true) (assume g true))", "g is already declared"},
	{"(step S () (ensure e))", "expected (ensure NAME"},
	{"(step S () (use))", "expected (use LEMMA"},
	{"(step S () (set (count) 1))", "expected (set (VARIABLE"},
	{"(axiom a ())", "expected an operator or a function"},
	{"(axiom a (= (none) none))", "remove the parentheses"},
	{"(axiom a (ite true true))", "expected (ite"},
	{"(axiom a (let () true))", "expected (let"},
	{"(axiom a (let (x 1) true))", "expected (let"},
	{"(axiom a (forall () true))", "expected (forall"},
	{"(axiom a (! true :pattern (none)))", "must be the body of a quantifier"},
	{"(axiom a (forall ((x Int)) (! true :named (x))))", "expected (! FORMULA :pattern"},
	{"(axiom a (forall ((x Int)) (! true)))", "expected (! FORMULA :pattern"},
	{"(axiom a (< -1 0))", "(- 1) for -1"},
	{"(axiom a (< 01 0))", "01 is not a numeral"},
	{"(axiom a (< 1.5 0))", "1.5 is not a numeral"},
	{"(axiom a (< 9223372036854775808 0))", "below 2^63"},

	// Names (LANG-1).
	{"(sort Node)", "Node is already declared on line 1"},
	{"(sort Int)", "Int is built in"},
	{"(ghost term () Int 0)", "term is already declared"},
	{"(invariant positive true)", "positive is already declared"},
	{"(theorem same () true)", "same is already declared"},
	{"(axiom a true) (axiom a true)", "a is already declared"},
	{"(step S ()) (step S ())", "S is already declared"},
	{"(step S () (guard g true) (guard g true))", "g is already declared"},
	{"(step S () (ensure e true) (ensure e true))", "e is already declared"},
	{"(step S () (ensure positive true))", "two goals would have one name"},
	{"(var count.next () Int 0)", `"count.next" is not a name`},
	{"(var |a| () Int 0)", "is not a name"},
	{"(step S ((?x Int)))", `"?x" is not a name`},
	{"(step S ((_ Int)))", `"_" is not a name`},
	{"(axiom a (let ((%limit 1)) true))", "is not a name"},
	{"(step S () (set (seen ?a.b 1) true))", "is not a name"},
	{"(define and () Bool true)", "and is reserved"},
	{"(step S ((true Bool)))", "true is reserved"},
	{"(step S ((count Int)))", "count hides the declaration on line 1"},
	{"(define d ((later Int)) Int 0) (var later () Int 0)", "later hides the declaration"},
	{"(axiom a (let ((none 1)) true))", "none hides the declaration"},
	{"(step S ((x Int) (x Int)))", "x is already bound"},
	{"(lemma l ((x Int)) (forall ((x Int)) true))", "x is already bound"},
	{"(step S () (set (seen ?x ?x) true))", "?x is already bound"},
	{"(axiom a (let ((x 1) (y x)) true))", `"x" is not a declared function`},
	{"(axiom a (and (forall ((x Bool)) x) x))", `"x" is not a declared function`},
	{"(axiom a (= (* 2 2) 4))", `"*" is not a declared function`},
	{"(axiom a (forall ((x Int)) (! true :pattern ((f x)))))", `"f" is not a declared function`},
	{"(var v () Real 0)", `"Real" is not a sort`},
	{"(invariant i (from same) true)", `"same" is not an invariant`},
	{"(lemma l () (from (positive)) true)", "is not an invariant"},
	{"(step S () (use positive))", `"positive" is not a lemma`},

	// Sorts and arities (LANG-1).
	{"(axiom a 1)", "has sort Int, but Bool is required"},
	{"(var v () Node 0)", "has sort Int, but Node is required"},
	{"(axiom a (= none 0))", "has sort Int, but Node is required"},
	{"(axiom a (distinct 1 2 true))", "has sort Bool, but Int is required"},
	{"(axiom a (< none none))", "has sort Node, but Int is required"},
	{"(axiom a (ite 1 true true))", "has sort Int, but Bool is required"},
	{"(axiom a (ite true true 1))", "has sort Int, but Bool is required"},
	{"(axiom a (exists ((x Int)) x))", "has sort Int, but Bool is required"},
	{"(axiom a (member 1 1))", "has sort Int, but Node is required"},
	{"(step S () (set count true))", "has sort Bool, but Int is required"},
	{"(step S () (set (term 1) 1))", "has sort Int, but Node is required"},
	{"(step S () (use same none))", "has sort Node, but Int is required"},
	{"(axiom a (member none))", "member takes 2 arguments, but has 1"},
	{"(axiom a member)", "member takes 2 arguments, but has 0"},
	{"(axiom a (not true true))", "at most 1 argument"},
	{"(axiom a (= 1))", "at least 2 arguments"},
	{"(step S () (set term 1))", "term takes 1 arguments, but has 0"},
	{"(step S () (use same 1 2))", "at most 1 arguments, but has 2"},
	{"(function f (Int Int Int Int) Int)", "a function may have at most 3"},
	{"(var v ((a Int) (b Int) (c Int) (d Int)) Int 0)", "a var may have at most 3"},
	{"(step S ((a Int) (b Int) (c Int) (d Int) (e Int) (f Int) (g Int)))", "a step may have at most 6"},

	// Circles (LANG-2).
	{"(define d () Bool (not d))", "d is used before the end of its declaration"},
	{"(define d () Bool e) (define e () Bool d)", "e is used before the end of its declaration"},
	{"(var v () Int (+ v 1))", "v is used before the end of its declaration"},
	{"(lemma l () (use l) false)", "only earlier lemmas"},
	{"(lemma k () (use l) false) (lemma l () (use k) false)", "only earlier lemmas"},
	{"(lemma l ((x Int) (y Int)) (induct x (- x 1)) false)", "one argument for each of the 2 parameters"},
	{"(lemma l ((x Int)) (induct (> x 0) (- x 1)) false)", "has sort Bool, but Int is required"},
	{"(lemma l ((x Int)) (induct x none) false)", "has sort Node, but Int is required"},
	{"(lemma l ((x Int)) (induct x (- x 1)) (induct (- 1 x) (+ x 1)) false)", "unexpected (induct ...)"},
	{"(lemma l () (from) (from) true)", "unexpected (from ...)"},
	{"(lemma l () false true)", `unexpected "false"`},

	// State in the wrong place (LANG-3).
	{"(axiom a (= count 0))", "the axiom a reads the state variable count"},
	{"(axiom a ahead)", "the axiom a reads the state variable count"},
	{"(axiom a sawNone)", "the axiom a reads the state variable seen"},
	{"(var v () Int count)", "the initial value of v reads the state variable count"},
	{"(ghost g () Bool ahead)", "the initial value of g reads the state variable count"},

	// Executability (LANG-4).
	{"(step S () (guard g (seen none 1)))", "the guard g depends on the ghost seen"},
	{"(step S () (guard g sawNone))", "the guard g depends on the ghost seen"},
	{"(step S () (guard g (let ((x sawNone)) x)))", "the guard g depends on the ghost seen"},
	{"(step S () (set (up none) sawNone))", "the assignment to up depends on the ghost seen"},
	{"(step S () (set (sent none (ite sawNone 1 2)) true))", "the assignment to sent depends on the ghost seen"},
	{"(step S () (guard g all))", "the guard g depends on the unbounded quantifier on line 1"},
	{"(step S () (set (up none) (not all)))", "unbounded quantifier on line 1"},
	{"(var v () Bool (exists ((x Int)) (> x 0)))", "unbounded quantifier on line 2"},

	// Assignments (LANG-5).
	{"(step S ((n Node)) (set (term n) 1) (set (term none) 2))", "S sets term twice"},
	{"(step S () (set (term ?n) 1))", "cannot set the var term for all values of ?n"},
	{"(step S () (set (seen ?n (term ?n)) true))", `"?n" is not a declared function`},
	{"(step S () (set (seen ?n 1) true) (set (up none) (up ?n)))", `"?n" is not a declared function`},
	{"(step S () (set none none))", "none is a function: only a var or a ghost"},
	{"(step S () (set ahead true))", "ahead is a define: only a var or a ghost"},
}

// Goal: each mistake is rejected at its line, with a message about it (LANG-1 to LANG-6). Method:
// append one mistake at a time to a valid text.
func TestParseRejectsMistakes(t *testing.T) {
	parse(t, "")
	for _, m := range mistakes {
		_, err := lang.Parse("test.spec", prelude+m[0]+"\n; the end")
		require.ErrorContains(t, err, "test.spec:2: ", m[0])
		require.ErrorContains(t, err, m[1], m[0])
	}
}

func parse(t *testing.T, text string) *lang.Spec {
	t.Helper()
	s, err := lang.Parse("test.spec", prelude+text)
	require.NoError(t, err, text)
	return s
}

// Goal: a guard may have exactly those quantifiers that the interpreter can evaluate (LANG-4).
// Method: each form as a guard, and as an ensure clause, where all forms are allowed.
func TestGuardsHaveOnlyBoundedQuantifiers(t *testing.T) {
	const unbounded = -1
	for formula, position := range map[string]int{
		"(forall ((n Node)) (=> (member n 1) (up n)))":                    0,
		"(forall ((t Int)) (=> (sent none t) (> t 0)))":                   1,
		"(forall ((t Int)) (=> (and (sent none t) (> t 1)) ahead false))": 1,
		"(exists ((n Node)) (and (sent n count) (up n) (up none)))":       0,
		"(exists ((t Int)) (sent none t))":                                1,

		"(forall ((n Node)) (member n 1))":                                     unbounded,
		"(forall ((n Node)) (and (member n 1) (up n)))":                        unbounded,
		"(exists ((n Node)) (=> (member n 1) (up n)))":                         unbounded,
		"(exists ((n Node)) (or (member n 1) (up n)))":                         unbounded,
		"(exists ((n Node)) (not (member n 1)))":                               unbounded,
		"(exists ((n Node)) (up n))":                                           unbounded, // initially true
		"(exists ((n Node)) (sent n (term n)))":                                unbounded,
		"(exists ((t Int)) (sent none (+ t 1)))":                               unbounded,
		"(exists ((t Int)) (sent none 1))":                                     unbounded,
		"(exists ((b Bool)) b)":                                                unbounded,
		"(exists ((n Node) (t Int)) (sent n t))":                               unbounded,
		"(forall ((n Node)) (=> (member n 1) (exists ((t Int)) (> t count))))": unbounded,
	} {
		parse(t, "(step S () (ensure e "+formula+"))")
		s, err := lang.Parse("test.spec", prelude+"(step S () (guard g "+formula+"))")
		if position == unbounded {
			require.ErrorContains(t, err, "unbounded quantifier", formula)
			continue
		}
		require.NoError(t, err, formula)
		_, got := s.Steps[0].Guards[0].Body.Bounds()
		require.Equal(t, position, got, formula)
	}
}

const references = `
(step S ((n Node))
  (use later _ n) ; a step may use any lemma
  (set (seen n ?t) (or sawNone (> ?t count)))
  (ensure nothing (from) true)
  (ensure everything true))
(invariant first (from second) ahead)
(invariant second (from) sawNone)
(theorem later ((x Int) (n Node) (y Int)) (from second positive) (induct x (- x 1) n _) (use same) true)`

// Goal: from, use and induct clauses are resolved as documented. Method: inspect the tree of a text
// with forward references, omitted clauses and omitted arguments.
func TestParseResolvesReferences(t *testing.T) {
	s := parse(t, references)
	from := func(c *lang.Claim) (names []string) {
		for _, inv := range c.From {
			names = append(names, inv.Name)
		}
		return names
	}
	step, later := s.Steps[0], s.Lemmas[1]
	require.Equal(t, []string{"positive", "first", "second"}, from(s.Invariants[0]))
	require.Equal(t, []string{"first", "second"}, from(s.Invariants[1]))
	require.Equal(t, []string{"second"}, from(s.Invariants[2]))
	require.Equal(t, []string{"positive", "second"}, from(&later.Claim))
	require.Empty(t, from(step.Ensures[0]))
	require.Len(t, from(step.Ensures[1]), 3)

	require.True(t, later.Theorem)
	require.False(t, s.Lemmas[0].Theorem)
	require.Same(t, later, step.Uses[0].Lemma)
	args := step.Uses[0].Args
	require.Equal(t, []*lang.Term{nil, args[1], nil}, args)
	require.Same(t, step.Params[0], args[1].Local)
	require.Nil(t, later.Induction.Args[2])

	read := step.Assignments[0].Value.Dependencies()
	require.Len(t, read, 3)
	require.Equal(t, []string{"seen", "none", "count"}, []string{read[0].Name, read[1].Name, read[2].Name})
}

// Goal: extreme texts neither overflow the stack nor take exponential time (LANG-6). Method: a
// million nested lists, and a chain of defines whose expansion doubles with each one.
func TestParseSurvivesExtremeTexts(t *testing.T) {
	_, err := lang.Parse("test.spec", "(axiom a "+strings.Repeat("(not ", 1_000_000))
	require.ErrorContains(t, err, "nested more than 200 deep")

	chain := "(define d0 () Bool sawNone)"
	for i := range 200 {
		chain += fmt.Sprintf("(define d%d () Bool (and d%d d%d))", i+1, i, i)
	}
	_, err = lang.Parse("test.spec", prelude+chain+"(step S () (guard g d200))")
	require.ErrorContains(t, err, "depends on the ghost seen")
}

// Goal: Parse never panics, and each error has a line of the text (LANG-6). Method: mutate the
// texts of the other tests.
func FuzzParse(f *testing.F) {
	f.Add(references)
	for _, m := range mistakes {
		f.Add(m[0])
	}
	f.Fuzz(func(t *testing.T, text string) {
		s, err := lang.Parse("test.spec", prelude+text)
		require.NotEqual(t, s == nil, err == nil)
		if err != nil {
			var mistake *lang.Error
			require.ErrorAs(t, err, &mistake)
			require.Positive(t, mistake.Line)
			require.LessOrEqual(t, mistake.Line, 2+strings.Count(text, "\n"))
		}
	})
}
