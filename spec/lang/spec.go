package lang

import "slices"

// Sort is the name of a type.
type Sort string

// The built-in sorts.
const (
	Bool Sort = "Bool"
	Int  Sort = "Int"
)

const (
	// MaxArity is the largest number of parameters of a background function or a var.
	MaxArity = 3
	// MaxStepParams is the largest number of parameters of a step.
	MaxStepParams = 6
)

// Spec is a checked specification. Each list is in the order of the text. A Spec must not be
// modified.
type Spec struct {
	Name string // the file name
	// Base is the specification that this one imports, or nil. Sorts, Functions, Axioms and Steps
	// begin with those of Base. Its steps are without their use and ensure clauses here.
	Base       *Spec
	Sorts      []Sort
	Functions  []*Function
	Axioms     []*Formula
	Invariants []*Claim
	Lemmas     []*Lemma
	Steps      []*Step
}

// OwnSteps returns the steps that are not imported.
func (s *Spec) OwnSteps() []*Step {
	if s.Base == nil {
		return s.Steps
	}
	return s.Steps[len(s.Base.Steps):]
}

// OwnAxioms returns the axioms that are not imported.
func (s *Spec) OwnAxioms() []*Formula {
	if s.Base == nil {
		return s.Axioms
	}
	return s.Axioms[len(s.Base.Axioms):]
}

// Kind distinguishes the declarations that a term can apply. Its value is the declaration's
// keyword.
type Kind string

// The kinds of functions.
const (
	Background Kind = "function" // uninterpreted for the solver, Go code for the interpreter
	Define     Kind = "define"   // a macro
	Var        Kind = "var"      // state
	Ghost      Kind = "ghost"    // state that only the proof sees
)

// Function is a background function, a define, or a state variable.
type Function struct {
	Name   string
	Kind   Kind
	Params []*Local // without names in a background function
	Sort   Sort
	// Body is the body of a define, or the initial value of a state variable.
	Body *Term

	dependencies []*Function // of a define's body
	unbounded    *Term       // the first unbounded quantifier that a define's body reaches
}

// IsState reports whether f is a var or a ghost.
func (f *Function) IsState() bool { return f.Kind == Var || f.Kind == Ghost }

// Local is a parameter, a bound variable or a wildcard. The name of a wildcard begins with "?".
type Local struct {
	Name string
	Sort Sort
}

// Formula is a named formula, such as an axiom or a guard.
type Formula struct {
	Name string
	Body *Term
}

// Claim is a formula that must be proved: an invariant, an ensure clause or a lemma.
type Claim struct {
	Formula
	// From has the invariants that the proof may assume, in the order of their declarations. An
	// invariant is always in its own list.
	From []*Claim
}

// Lemma is a claim about every state that satisfies the invariants, for all values of Params.
type Lemma struct {
	Claim
	Theorem   bool // declared with the keyword theorem
	Params    []*Local
	Uses      []Instance
	Induction *Induction // nil if there is no induct clause
}

// Instance is a lemma with one argument for each parameter. A nil argument stands for all values.
type Instance struct {
	Lemma *Lemma
	Args  []*Term
}

// Induction assumes the lemma itself for Args, provided that Measure is not negative there and is
// smaller than at the lemma's parameters. A nil argument stands for all values.
type Induction struct {
	Measure *Term
	Args    []*Term
}

// Step is a transition. It is possible if all guards hold, and makes all assignments at once.
type Step struct {
	Name   string
	Params []*Local
	Guards []*Formula
	// Assumed are those guards that the code does not evaluate, but relies on.
	Assumed     []*Formula
	Uses        []Instance
	Assignments []Assignment
	Ensures     []*Claim
}

// Assignment is a set clause. An argument whose Op is OpWildcard stands for all values.
type Assignment struct {
	Variable *Function
	Args     []*Term
	Value    *Term
}

// The values of Term.Op other than the SMT-LIB operators, which stand for themselves.
const (
	OpLiteral  = "literal"  // Value; false is 0 and true is 1
	OpLocal    = "local"    // Local
	OpWildcard = "wildcard" // declares Local in the target of an assignment
	OpApply    = "apply"    // Function, applied to Args
	OpLet      = "let"      // binds Bound to Args in Body
	OpForall   = "forall"   // binds Bound in Body
	OpExists   = "exists"   // binds Bound in Body
)

// Term is an expression. Op determines which of the fields after Line are set.
type Term struct {
	Op   string
	Sort Sort
	Line int

	Value    int64
	Local    *Local
	Function *Function
	Args     []*Term
	Bound    []*Local
	Body     *Term
	// Patterns are a quantifier's instantiation hints. They do not affect its meaning.
	Patterns [][]*Term
}

// walk visits t and its subterms. It enters neither patterns nor the bodies of defines.
func (t *Term) walk(visit func(*Term)) {
	visit(t)
	for _, arg := range t.Args {
		arg.walk(visit)
	}
	if t.Body != nil {
		t.Body.walk(visit)
	}
}

// Dependencies returns the background functions and state variables that t applies, directly or
// through defines.
func (t *Term) Dependencies() []*Function {
	var found []*Function
	t.walk(func(sub *Term) {
		if sub.Op != OpApply {
			return
		}
		applied := []*Function{sub.Function}
		if sub.Function.Kind == Define {
			applied = sub.Function.dependencies
		}
		for _, f := range applied {
			if !slices.Contains(found, f) {
				found = append(found, f)
			}
		}
	})
	return found
}
