package proof

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/spec/lang"
)

// Goal is a claim with its assumptions. The claim is proved if the script is unsatisfiable.
type Goal struct {
	// Name is init/INVARIANT, lemma/LEMMA, STEP/INVARIANT or STEP/ENSURE.
	Name   string
	Script string
}

func goal(name, facts, claim string) Goal {
	return Goal{Name: name, Script: facts + assert("(not "+claim+")") + "(check-sat)\n"}
}

// Goals returns everything that must be proved about a specification.
func Goals(s *lang.Spec) []Goal {
	goals := initialGoals(s)
	for _, l := range s.Lemmas {
		facts := declarations(s) + constants(l.Params) + assume(l.From) + instances(l.Uses) + hypothesis(l)
		goals = append(goals, goal("lemma/"+l.Name, facts, current.term(l.Body)))
	}
	for _, step := range s.Steps {
		goals = append(goals, stepGoals(s, step)...)
	}
	return goals
}

// WithoutGuard returns the goals of a step that lacks one of its guards. If they can all be proved,
// the guard contributes nothing to the proof.
func WithoutGuard(s *lang.Spec, step *lang.Step, guard *lang.Formula) []Goal {
	weaker := *step
	weaker.Guards = slices.DeleteFunc(slices.Clone(step.Guards), func(g *lang.Formula) bool { return g == guard })
	return stepGoals(s, &weaker)
}

// Contradictions returns goals that must not be provable, because each of them claims false. The
// goal init/false assumes the axioms, and STEP/false also all invariants and the step's guards. If
// one were provable, the goals with the same assumptions would be vacuous.
func Contradictions(s *lang.Spec) []Goal {
	goals := []Goal{goal("init/false", declarations(s), "false")}
	for _, step := range s.OwnSteps() {
		goals = append(goals, goal(step.Name+"/false", enabled(s, step)+assume(s.Invariants), "false"))
	}
	return goals
}

// initialGoals treats the initial state as the result of assigning every variable (PROOF-2).
func initialGoals(s *lang.Spec) []Goal {
	facts, initial := declarations(s), state{}
	for _, f := range s.Functions {
		if f.IsState() {
			initial[f] = true
			facts += defineFun(initial.name(f), binders(f.Params), f.Sort, current.term(f.Body))
		}
	}
	facts += redefine(s, initial)
	var goals []Goal
	for _, inv := range s.Invariants {
		goals = append(goals, goal("init/"+inv.Name, facts, initial.term(inv.Body)))
	}
	return goals
}

// stepGoals returns the goals for a step's ensure clauses and for the invariants (PROOF-3).
func stepGoals(s *lang.Spec, step *lang.Step) []Goal {
	var goals []Goal
	facts, next := enabled(s, step), state{}
	for _, claim := range step.Ensures {
		goals = append(goals, goal(step.Name+"/"+claim.Name, facts+assume(claim.From), current.term(claim.Body)))
	}
	for _, a := range step.Assignments {
		next[a.Variable] = true
		facts += update(next.name(a.Variable), a)
	}
	facts += redefine(s, next)
	for _, inv := range s.Invariants {
		if next.affects(inv.Body) {
			goals = append(goals, goal(step.Name+"/"+inv.Name, facts+assume(inv.From), next.term(inv.Body)))
		}
	}
	return goals
}

// declarations describes an arbitrary state in an arbitrary model of the axioms.
func declarations(s *lang.Spec) string {
	text := "(set-logic UFLIA)\n"
	for _, sort := range s.Sorts {
		text += fmt.Sprintf("(declare-sort %s 0)\n", sortName(sort))
	}
	for _, f := range s.Functions {
		if f.Kind == lang.Define {
			text += defineFun(current.name(f), binders(f.Params), f.Sort, current.term(f.Body))
		} else {
			text += declareFun(current.name(f), f.Params, f.Sort)
		}
	}
	for _, axiom := range s.Axioms {
		text += assert(current.term(axiom.Body))
	}
	return text
}

// constants declares parameters as arbitrary values.
func constants(params []*lang.Local) (text string) {
	for _, p := range params {
		text += declareFun(localName(p), nil, p.Sort)
	}
	return text
}

// enabled describes a state and arguments for which a step is possible.
func enabled(s *lang.Spec, step *lang.Step) string {
	text := declarations(s) + constants(step.Params) + instances(step.Uses)
	for _, guard := range step.Guards {
		text += assert(current.term(guard.Body))
	}
	return text
}

func assume(invariants []*lang.Claim) (text string) {
	for _, inv := range invariants {
		text += assert(current.term(inv.Body))
	}
	return text
}

func instances(uses []lang.Instance) (text string) {
	for _, use := range uses {
		text += assert(instantiate(use.Lemma.Params, use.Args, current.term(use.Lemma.Body)))
	}
	return text
}

// hypothesis assumes a lemma for the arguments of its induct clause (PROOF-1).
func hypothesis(l *lang.Lemma) string {
	if l.Induction == nil {
		return ""
	}
	measure := current.term(l.Induction.Measure)
	smaller := fmt.Sprintf("(=> (and (<= 0 %s) (< %s %%limit)) %s)", measure, measure, current.term(l.Body))
	return assert(fmt.Sprintf("(let ((%%limit %s)) %s)", measure, instantiate(l.Params, l.Induction.Args, smaller)))
}

// instantiate binds the parameters of a formula to arguments, or to all values if an argument is
// nil. The let is outside the quantifier, which therefore cannot capture a name in an argument.
func instantiate(params []*lang.Local, args []*lang.Term, formula string) string {
	var free, bound []*lang.Local
	var values []*lang.Term
	for i, p := range params {
		if args[i] == nil {
			free = append(free, p)
		} else {
			bound, values = append(bound, p), append(values, args[i])
		}
	}
	if len(free) > 0 {
		formula = list("forall", binders(free), formula)
	}
	if len(bound) > 0 {
		formula = list("let", current.bindings(bound, values), formula)
	}
	return formula
}

// update defines a variable after an assignment, in terms of the current state alone.
func update(name string, a lang.Assignment) string {
	var params, names, matches []string
	for i, arg := range a.Args {
		param := fmt.Sprintf("%%%d", i)
		if arg.Op == lang.OpWildcard {
			param = localName(arg.Local)
		} else {
			matches = append(matches, list("=", param, current.term(arg)))
		}
		params, names = append(params, list(param, sortName(arg.Sort))), append(names, param)
	}
	value := current.term(a.Value)
	if len(matches) > 0 {
		value = list("ite", apply("and true", matches), value, apply(current.name(a.Variable), names))
	}
	return defineFun(name, list(params...), a.Variable.Sort, value)
}

// redefine adds to next the defines that depend on its variables, and returns their definitions.
func redefine(s *lang.Spec, next state) (text string) {
	for _, f := range s.Functions {
		if f.Kind == lang.Define && next.affects(f.Body) {
			next[f] = true
			text += defineFun(next.name(f), binders(f.Params), f.Sort, next.term(f.Body))
		}
	}
	return text
}
