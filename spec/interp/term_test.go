package interp_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/spec/interp"
)

const arithmetic = `
(define largest () Int 9223372036854775807)
(define smallest () Int (- (- largest) 1))
(define minus ((a Int) (b Int)) Int (- a b))
(define twice ((a Int)) Int (minus a (minus 0 a)))`

// Goal: terms have their values of SMT-LIB (INTERP-1). Method: the cases in which implementations
// commonly differ. Package proof compares random terms with the solvers.
func TestTermsHaveTheirStandardValues(t *testing.T) {
	for _, fact := range []string{
		"(=> false true false)", "(not (=> true true false))", "(=> true false false)",
		"(not (distinct 1 2 1))", "(distinct 1 2 3)", "(not (= 1 1 2))", "(= false false false)",
		"(< 1 2 3)", "(not (< 1 3 2))", "(not (< 1 1))", "(<= 1 1 2)", "(> 3 2 1)", "(not (> 1 1))", "(>= 2 2 1)",
		"(= (- 10 3 2) 5)", "(= (+ (- 4) 1 2) (- 1))", "(= (- 4 0) (+ 4 0) 4)", "(= (+ largest smallest) (- 1))",
		"(= (ite (or false false true) 1 2) 1)", "(= (ite (and true true false) 1 2) 2)",
		"(let ((x 1) (y 2)) (let ((z (+ x y))) (< x y z)))",
		"(= (minus (minus 10 1) (minus 5 (twice 1))) 6)",
	} {
		require.EqualValues(t, 1, compile(t, arithmetic+"(define fact () Bool "+fact+")").Constant("fact"), fact)
	}
}

// Goal: arithmetic never wraps around (INTERP-1). Method: exceed each end of the range.
func TestOverflowPanics(t *testing.T) {
	for _, term := range []string{"(+ largest 1)", "(+ smallest (- 1))", "(- smallest 1)", "(- largest (- 1))", "(- smallest)"} {
		p := compile(t, arithmetic+"(var v () Int 0) (step S () (set v "+term+"))")
		m := p.Start(interp.Background{})
		require.Panics(t, func() { m.Take(p.Step("S")) }, term)
		require.Zero(t, m.Get(p.Variable("v")))
	}
	_, err := interp.Compile(parse(t, arithmetic+"(define beyond () Int (+ largest 1))"))
	require.NoError(t, err, "a define is evaluated only where it is used")
}

// Goal: all right sides and targets see the old state (INTERP-2), and evaluating an initial value
// does not disturb a step's locals. Method: a swap whose third target depends on a swapped var.
func TestAssignmentsAreSimultaneous(t *testing.T) {
	p := compile(t, `
		(var a () Int 1) (var b () Int 2) (var table ((i Int) (j Int)) Int (let ((k (+ i i))) (+ k j)))
		(step Swap ((x Int)) (set a b) (set b a) (set (table a b) (+ (table 10 1) x a)))`)
	m := p.Start(interp.Background{})
	require.Empty(t, m.Take(p.Step("Swap"), 100))
	require.EqualValues(t, 2, m.Get(p.Variable("a")))
	require.EqualValues(t, 1, m.Get(p.Variable("b")))
	require.EqualValues(t, 122, m.Get(p.Variable("table"), 1, 2))
	require.EqualValues(t, 5, m.Get(p.Variable("table"), 2, 1))
}

// Goal: a mistake of the caller is reported at once. Method: each documented panic and error.
func TestMisuseIsReported(t *testing.T) {
	p := compile(t, election+`
		(define nobody () Node none) (define many () Bool (> leaders 1)) (define some () Bool (exists ((x Int)) (> x 0)))`)
	m := p.Start(electionBackground())
	for message, misuse := range map[string]func(){
		"test.spec has no step Lose":                           func() { p.Step("Lose") },
		"test.spec has no var voters":                          func() { p.Variable("voters") },
		"test.spec has no constant nobody":                     func() { p.Constant("nobody") },
		"test.spec has no constant many":                       func() { p.Constant("many") },
		"test.spec has no constant some":                       func() { p.Constant("some") },
		"Vote takes 2 arguments, but got 1":                    func() { m.Take(p.Step("Vote"), 1) },
		"role takes 1 arguments, but got 0":                    func() { m.Get(p.Variable("role")) },
		"the background of test.spec lacks the function none":  func() { p.Start(interp.Background{}) },
		"the background of test.spec lacks a range for member": func() { p.Start(interp.Background{Functions: electionBackground().Functions}) },
	} {
		require.PanicsWithValue(t, "interp: "+message, misuse)
	}
	_, err := interp.Compile(parse(t, election+"(step S () (guard g (exists ((s Set)) (member none s))))"))
	require.ErrorContains(t, err, "member bounds quantifiers by its arguments 1 and 2")
}
