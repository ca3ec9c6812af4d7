package proof_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/spec/lang"
	"github.com/holdfastdb/holdfast/spec/proof"
	"github.com/holdfastdb/holdfast/spec/solver"
)

func parse(t *testing.T, text string) *lang.Spec {
	t.Helper()
	s, err := lang.Parse("test.spec", text)
	require.NoError(t, err, text)
	return s
}

// unproved returns the names of the goals that a solver does not prove.
func unproved(t *testing.T, s solver.Solver, goals []proof.Goal) string {
	t.Helper()
	if err := s.Installed(); err != nil {
		t.Skip(err)
	}
	var names []string
	for _, g := range goals {
		answer, _, err := s.Check(t.Context(), g.Script)
		require.NoError(t, err, g.Script)
		if answer != solver.Unsat {
			names = append(names, g.Name)
		}
	}
	return strings.Join(names, " ")
}

// Goal: every claim has its goals, and only those of unaffected invariants are omitted (PROOF-3).
// Method: list the goals of a specification in which one invariant reads a var through two defines.
func TestEveryClaimHasItsGoals(t *testing.T) {
	s := parse(t, `
		(var a () Int 0) (ghost b () Int 0) (define inner () Int a) (define outer () Int inner)
		(step A () (set a 1) (ensure e true)) (step B () (set b 1)) (step Nothing ())
		(invariant indirect (>= outer 0)) (invariant direct (>= b 0))
		(lemma l () true) (theorem m () true)`)
	var names []string
	for _, g := range append(proof.Goals(s), proof.Contradictions(s)...) {
		names = append(names, g.Name)
	}
	require.Equal(t, "init/indirect init/direct lemma/l lemma/m A/e A/indirect B/direct init/false A/false B/false Nothing/false",
		strings.Join(names, " "))
}

// Goal: patterns reach the solver. Method: look for one in a script, since they affect no result.
func TestPatternsAreKept(t *testing.T) {
	script := proof.Goals(parse(t, zero+"(lemma l () true)"))[0].Script
	require.Contains(t, script, ":pattern (($f ?n))")
}

// Goal: the goals without a guard lack exactly that guard, and the specification does not change.
// Method: compare them with the goals of a text from which the guard is removed.
func TestWithoutGuardRemovesOneGuard(t *testing.T) {
	const text = `(var x () Int 0) (invariant i (< x 5)) (step S () (guard a (< x 1)) (guard b (< x 2)) (set x 1))`
	s := parse(t, text)
	want := proof.Goals(parse(t, strings.Replace(text, "(guard a (< x 1))", "", 1)))[1:]
	require.Equal(t, want, proof.WithoutGuard(s, s.Steps[0], s.Steps[0].Guards[0]))
	require.Equal(t, proof.Goals(parse(t, text)), proof.Goals(s))
}

const counter = `(var x () Int 0) (step Inc () (set x (+ x 1)))`

// zero is a function that the axioms make 0 for all natural numbers, which takes induction to show.
const zero = `(function f (Int) Int)
	(axiom base (= (f 0) 0))
	(axiom next (forall ((n Int)) (! (=> (> n 0) (= (f n) (f (- n 1)))) :pattern ((f n)))))`

// proofCases has specifications with the goals that must fail. All other goals must be proved.
var proofCases = []struct{ name, text, fail string }{
	{"invariant is false initially", counter + `(invariant i (> x 0))`, "init/i"},
	{"initial state assumes no invariant", `(var x () Int 0) (invariant i false) (invariant j (= x 1))`, "init/i init/j"},
	{"invariant is not inductive", counter + `(invariant i (< x 1000))`, "Inc/i"},
	{"invariants are not assumed of the next state", counter + `(invariant i (< x 5)) (invariant j (< x 5))`, "Inc/i Inc/j"},
	{
		"invariant is affected only through defines",
		counter + `(define d () Int x) (define e ((k Int)) Bool (< d k)) (invariant i (e 5)) (invariant j (not (e 0)))`, "Inc/i",
	},
	{"defines see the initial state", `(var x () Int 7) (define d () Int x) (invariant i (= d 7)) (invariant j (= d 0))`, "init/j"},
	{
		"from limits the assumptions",
		counter + `(invariant i (>= x 0)) (invariant j (from) (distinct x (- 1))) (invariant k (from i) (distinct x (- 1)))`, "Inc/j",
	},
	{
		"ensure is about the old state, and not assumed",
		`(var x () Int 0) (step S () (guard g (= x 0)) (set x 1) (ensure old (= x 0)) (ensure new (= x 1))) (invariant i (= x 0))`, "S/new S/i",
	},
	{
		"guards of other steps are not assumed",
		`(var x () Int 0) (step A () (guard g false) (set x 1)) (step B () (set x 1)) (invariant i (= x 0))`, "B/i",
	},
	{
		"assignments are simultaneous",
		`(var x () Int 0) (var y () Int 1) (step Swap () (set x y) (set y x))
		(invariant differ (from) (distinct x y)) (invariant sequential (from) (= y 1))`, "Swap/sequential",
	},
	{
		"targets and defines in assignments see the old state",
		`(var x () Int 0) (define d () Int x) (var v ((i Int)) Int (- 1))
		(step S () (guard g (= x 0)) (set x 1) (set (v d) d))
		(invariant old (from) (=> (= x 1) (= (v 0) 0))) (invariant new (from) (=> (= x 1) (= (v 1) 1)))`, "S/new",
	},
	{
		"an assignment changes one entry",
		`(var v ((i Int) (j Int)) Bool false) (step S () (set (v 1 2) true))
		(invariant others (from) (not (or (v 1 1) (v 2 2) (v 2 1)))) (invariant entry (from) (not (v 1 2)))`, "S/entry",
	},
	{
		"a wildcard is all values, and does not capture a parameter",
		`(ghost v ((i Int) (j Int)) Int 0) (step S ((i Int)) (guard g (= i 1)) (set (v ?i i) (- ?i i)))
		(invariant same (from) (= (v 1 1) (v 5 2) 0)) (invariant far (from) (= (v 5 1) 0))`, "S/far",
	},
	{
		"a variable's parameter does not capture a step's",
		`(var v ((i Int)) Int 0) (step S ((i Int)) (guard g (= i 1)) (set (v 2) i)) (invariant k (<= (v 2) 1)) (invariant l (from) (= (v 2) 0))`, "S/l",
	},
	{
		"a define's binder does not capture an argument",
		`(define unique ((a Int)) Bool (forall ((b Int)) (= a b))) (lemma l ((b Int)) (unique b))`, "lemma/l",
	},
	{
		// With capture, the use would only claim (f b b) for all b, and m could not be proved.
		"an omitted argument does not capture another argument",
		`(function f (Int Int) Bool) (lemma given ((a Int) (b Int)) (f a b))
		(lemma m ((b Int)) (use given b _) (f b 7))`, "lemma/given",
	},
	{
		"a use assumes exactly its instance",
		`(function f (Int Int) Bool) (lemma given ((a Int) (b Int)) (f a b))
		(lemma swapped ((a Int) (b Int)) (use given b a) (f b a)) (lemma other ((a Int) (b Int)) (use given b a) (f a b))
		(lemma any ((a Int) (b Int)) (use given b) (f b a)) (lemma diagonal ((a Int) (b Int)) (use given b _) (f a a))
		(lemma unused ((a Int)) (f a a))`, "lemma/given lemma/other lemma/diagonal lemma/unused",
	},
	{
		"a step uses lemmas about the old state",
		`(var x () Int 0) (step Inc () (use small) (set x (+ x 1))) (invariant i (< x 5)) (lemma small () (< x 5))`, "Inc/i",
	},
	{
		"from limits lemmas and ensure clauses, and a step's use applies to them",
		`(var x () Int 0) (invariant i (>= x 0)) (lemma with () (from i) (>= x 0)) (lemma without () (from) (>= x 0))
		(step S () (use with) (ensure e (from) (>= x 0))) (step T () (ensure e (from) (>= x 0)))`, "lemma/without T/e",
	},
	{"quantifiers", `(lemma some () (exists ((i Int)) (> i 0))) (lemma all () (forall ((i Int)) (> i 0)))`, "lemma/all"},
	{"lemma is false", counter + `(invariant i (>= x 0)) (lemma l () (> x 0)) (lemma m () (> x (- 1)))`, "lemma/l"},
	{"induction", zero + `(lemma l ((n Int)) (induct n (- n 1)) (=> (>= n 0) (= (f n) 0)))`, ""},
	{"strong induction", zero + `(lemma l ((n Int)) (induct n _) (=> (>= n 0) (= (f n) 0)))`, ""},
	{"induction without a base case", `(lemma l ((n Int)) (induct n (- n 1)) false)`, "lemma/l"},
	{"measure stays the same", `(lemma l ((n Int)) (induct n n) (< n 0))`, "lemma/l"},
	{"measure is constant", `(lemma l ((n Int)) (induct 0 (- n 1)) false)`, "lemma/l"},
	{"measure grows", `(lemma l ((n Int)) (induct n (+ n 1)) (< n 0))`, "lemma/l"},
	{"measure is negative", `(lemma l ((n Int)) (induct n (- n 1)) (> n 0))`, "lemma/l"},
	{"measure is negative in strong induction", `(lemma l ((n Int)) (induct n _) (> n 0))`, "lemma/l"},
	{"measure is another parameter", `(lemma l ((n Int) (m Int)) (induct m (- n 1) m) (< m 0))`, "lemma/l"},
	{
		"names of the solvers are not special",
		`(sort Set) (sort Array) (function select (Array) Set) (function Set () Array) (var assert () Int 0) (var limit () Int 0)
		(lemma l ((store Array) (Int Int)) (and (= (select store) (select store)) (<= Int Int))) (lemma m () (= assert limit))`, "lemma/m",
	},
	{
		"patterns on assigned variables are dropped",
		`(var v ((i Int)) Int 0) (step S ((i Int)) (set (v i) 1))
		(define small () Bool (forall ((j Int)) (! (<= (v j) 1) :pattern ((v j))))) (invariant k small)`, "",
	},
}

// Goal: false claims cannot be proved, and true claims next to them can (PROOF-1, PROOF-2,
// PROOF-3, PROOF-4). Method: small specifications that each depend on one decision of the
// generator, with both solvers.
func TestSolversProveExactlyTheTrueClaims(t *testing.T) {
	testsize.Require(t, testsize.Full)
	for _, c := range proofCases {
		for _, s := range []solver.Solver{solver.Z3(0), solver.CVC5()} {
			t.Run(c.name+"/"+s.Name, func(t *testing.T) {
				require.Equal(t, c.fail, unproved(t, s, proof.Goals(parse(t, c.text))))
			})
		}
	}
}
