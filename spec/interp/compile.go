package interp

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/spec/lang"
)

// code evaluates a term in the state of a machine.
type code func(m *Machine) Value

// arguments evaluates the arguments of a var or a background function. A nil code yields 0.
type arguments [lang.MaxArity]code

func (a *arguments) evaluate(m *Machine) (at key) {
	if a[0] != nil {
		at.a = a[0](m)
	}
	if a[1] != nil {
		at.b = a[1](m)
	}
	if a[2] != nil {
		at.c = a[2](m)
	}
	return at
}

// compiler builds a Program. It expands each use of a define, and gives each computed local of the
// expansion a slot of its own, so that the code needs no stack frames.
type compiler struct {
	program   *Program
	variables map[*lang.Function]*Variable
	locals    map[*lang.Local]int // the slot of each local in the current expansion
	nextSlot  int
	// If useDomains is set, quantifiers range over the domains of their sorts and need no bounds.
	useDomains bool
	domains    map[string][]Value
	err        error // the first error
}

func newCompiler(s *lang.Spec) *compiler {
	return &compiler{
		program:   &Program{spec: s},
		variables: map[*lang.Function]*Variable{},
		locals:    map[*lang.Local]int{},
	}
}

func (c *compiler) fail(t *lang.Term, format string, args ...any) {
	if c.err == nil {
		c.err = &lang.Error{File: c.program.spec.Name, Line: t.Line, Message: fmt.Sprintf(format, args...)}
	}
}

// evaluate compiles and runs a closed term that does not read the state.
func (c *compiler) evaluate(t *lang.Term, b Background) (Value, error) {
	run := c.term(t)
	if c.err != nil {
		return 0, c.err
	}
	m, err := c.program.start(b)
	if err != nil {
		return 0, err
	}
	return run(m), nil
}

// allocate gives the locals consecutive slots and returns the first slot.
func (c *compiler) allocate(locals ...*lang.Local) int {
	first := c.nextSlot
	for _, l := range locals {
		c.locals[l] = c.newSlot()
	}
	return first
}

func (c *compiler) newSlot() int {
	c.nextSlot++
	c.program.slots = max(c.program.slots, c.nextSlot)
	return c.nextSlot - 1
}

func (c *compiler) variable(f *lang.Function) {
	v := &Variable{name: f.Name, id: len(c.program.variables), params: len(f.Params)}
	switch {
	case f.Body.Op == lang.OpLiteral:
		value := f.Body.Value
		v.initial = func(*Machine, key) Value { return value }
	case f.Body.Op == lang.OpApply && len(f.Body.Args) == 0: // A constant needs no arguments.
		body := c.term(f.Body)
		v.initial = func(m *Machine, _ key) Value { return body(m) }
	default:
		first := c.allocate(f.Params...)
		body := c.term(f.Body)
		v.initial = func(m *Machine, at key) Value {
			args := at.arguments()
			copy(m.slots[first:], args[:v.params])
			return body(m)
		}
	}
	c.variables[f] = v
	c.program.variables = append(c.program.variables, v)
}

func (c *compiler) step(s *lang.Step) {
	step := &Step{name: s.Name, firstSlot: c.allocate(s.Params...), params: len(s.Params)}
	for _, g := range s.Guards {
		step.guards = append(step.guards, guard{g.Name, c.term(g.Body)})
	}
	for _, a := range s.Assignments {
		if a.Variable.Kind == lang.Var {
			step.assignments = append(step.assignments, assignment{c.variables[a.Variable], c.arguments(a.Args), c.term(a.Value)})
		}
	}
	c.program.writes = max(c.program.writes, len(step.assignments))
	c.program.steps = append(c.program.steps, step)
}

func (c *compiler) term(t *lang.Term) code {
	switch t.Op {
	case lang.OpLiteral:
		return constant(t.Value)
	case lang.OpLocal:
		slot := c.locals[t.Local]
		return func(m *Machine) Value { return m.slots[slot] }
	case lang.OpApply:
		return c.application(t.Function, t.Args)
	case lang.OpLet:
		return c.let(t.Bound, t.Args, t.Body)
	case lang.OpForall, lang.OpExists:
		return c.quantifier(t)
	}
	return operation(t.Op, c.terms(t.Args))
}

func (c *compiler) terms(terms []*lang.Term) []code {
	codes := make([]code, len(terms))
	for i, t := range terms {
		codes[i] = c.term(t)
	}
	return codes
}

func (c *compiler) arguments(terms []*lang.Term) (a arguments) {
	copy(a[:], c.terms(terms))
	return a
}

func (c *compiler) application(f *lang.Function, args []*lang.Term) code {
	if f.Kind == lang.Define && len(args) == 0 && !slices.ContainsFunc(f.Body.Dependencies(), (*lang.Function).IsState) {
		return c.once(f.Body)
	}
	if f.Kind == lang.Define {
		return c.let(f.Params, args, f.Body)
	}
	a := c.arguments(args)
	if v := c.variables[f]; v != nil {
		if len(args) == 1 && args[0].Op == lang.OpLocal { // the most frequent case
			slot := c.locals[args[0].Local]
			return func(m *Machine) Value { return m.get(v, key{a: m.slots[slot]}) }
		}
		return func(m *Machine) Value { return m.get(v, a.evaluate(m)) }
	}
	id := intern(&c.program.functions, f)
	switch first, second := a[0], a[1]; len(args) {
	case 1:
		return func(m *Machine) Value { return m.functions[id](first(m), 0, 0) }
	case 2:
		return func(m *Machine) Value { return m.functions[id](first(m), second(m), 0) }
	}
	return func(m *Machine) Value {
		at := a.evaluate(m)
		return m.functions[id](at.a, at.b, at.c)
	}
}

// once compiles a term that depends only on the background, so that a machine evaluates it once.
func (c *compiler) once(t *lang.Term) code {
	run := c.term(t)
	if len(t.Dependencies()) == 0 {
		return run
	}
	id := c.program.constants
	c.program.constants++
	return func(m *Machine) Value {
		if !m.constants[id].present {
			m.constants[id] = cell{run(m), true}
		}
		return m.constants[id].value
	}
}

// let binds locals to values in a body. The values are compiled first, because they may expand the
// same define as the body, with other slots. A value that is itself a local needs no copy.
func (c *compiler) let(locals []*lang.Local, values []*lang.Term, body *lang.Term) code {
	type binding struct {
		slot  int
		value code
	}
	var computed []binding
	slots := make([]int, len(values))
	for i, value := range values {
		if value.Op == lang.OpLocal {
			slots[i] = c.locals[value.Local]
			continue
		}
		slots[i] = c.newSlot()
		computed = append(computed, binding{slots[i], c.term(value)})
	}
	for i, l := range locals {
		c.locals[l] = slots[i]
	}
	run := c.term(body)
	if len(computed) == 0 {
		return run
	}
	return func(m *Machine) Value {
		for _, b := range computed {
			m.slots[b.slot] = b.value(m)
		}
		return run(m)
	}
}

// intern returns the position of an element in a list, to which it is added if necessary.
func intern[T comparable](list *[]T, element T) int {
	if !slices.Contains(*list, element) {
		*list = append(*list, element)
	}
	return slices.Index(*list, element)
}
