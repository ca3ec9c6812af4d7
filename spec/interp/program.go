package interp

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/spec/lang"
)

// Program is a compiled specification. It is immutable, so goroutines may share it.
type Program struct {
	spec      *lang.Spec
	steps     []*Step
	variables []*Variable
	// functions and ranges have the parts of the Background that the code calls, by their position.
	functions []*lang.Function
	ranges    []boundArgument
	// The sizes of a machine: its slots for locals, its indexes, the assignments of one step, and the
	// constants that it computes.
	slots, indexes, writes, constants int
}

// boundArgument is the argument of a background function that its Range enumerates.
type boundArgument struct {
	function *lang.Function
	position int
}

// Step is a step of a Program.
type Step struct {
	name string
	// Take stores the arguments in the slots from firstSlot on.
	firstSlot, params int
	guards            []guard
	assignments       []assignment
}

type guard struct {
	name  string
	holds code
}

type assignment struct {
	variable *Variable
	at       arguments
	value    code
}

// Name returns the name of the step.
func (s *Step) Name() string { return s.name }

// Variable is a var of a Program.
type Variable struct {
	name    string
	id      int
	params  int
	initial func(m *Machine, at key) Value
	indexes []index
}

// index lists the true entries of a Boolean var by all arguments but the one at position.
type index struct{ id, position int }

// Compile prepares a specification for execution.
func Compile(s *lang.Spec) (*Program, error) {
	c := newCompiler(s)
	for _, f := range s.Functions {
		if f.Kind == lang.Var {
			c.variable(f)
		}
	}
	// An initial value can be evaluated in the middle of a step, so steps use other slots.
	firstSlot := c.nextSlot
	for _, step := range s.Steps {
		c.nextSlot = firstSlot
		c.step(step)
	}
	if c.err != nil {
		return nil, c.err
	}
	return c.program, nil
}

// Steps returns the steps in the order of the text.
func (p *Program) Steps() []*Step { return slices.Clone(p.steps) }

// Step returns the step with the given name. It panics if there is none.
func (p *Program) Step(name string) *Step {
	i := slices.IndexFunc(p.steps, func(s *Step) bool { return s.name == name })
	if i < 0 {
		panic(fmt.Sprintf("interp: %s has no step %s", p.spec.Name, name))
	}
	return p.steps[i]
}

// Variable returns the var with the given name. It panics if there is none.
func (p *Program) Variable(name string) *Variable {
	i := slices.IndexFunc(p.variables, func(v *Variable) bool { return v.name == name })
	if i < 0 {
		panic(fmt.Sprintf("interp: %s has no var %s", p.spec.Name, name))
	}
	return p.variables[i]
}

// Constant returns the value of a define that has no parameters and uses neither the state nor the
// background. It panics if there is no such define. Like Step and Variable, it searches by name, so
// callers should keep the result.
func (p *Program) Constant(name string) Value {
	for _, f := range p.spec.Functions {
		if f.Name == name && f.Kind == lang.Define && len(f.Params) == 0 && len(f.Body.Dependencies()) == 0 {
			if value, err := newCompiler(p.spec).evaluate(f.Body, Background{}); err == nil {
				return value
			}
		}
	}
	panic(fmt.Sprintf("interp: %s has no constant %s", p.spec.Name, name))
}

// Holds evaluates the named axiom, with each quantified variable ranging over domains[sort]. It is
// an error if a domain is empty, or if b lacks a function that the axiom uses.
func Holds(s *lang.Spec, axiom string, b Background, domains map[string][]Value) (bool, error) {
	i := slices.IndexFunc(s.Axioms, func(a *lang.Formula) bool { return a.Name == axiom })
	if i < 0 {
		return false, fmt.Errorf("%s has no axiom %s", s.Name, axiom)
	}
	c := newCompiler(s)
	c.useDomains, c.domains = true, domains
	value, err := c.evaluate(s.Axioms[i].Body, b)
	return value != 0, err
}
