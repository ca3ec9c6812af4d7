package interp

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/spec/lang"
)

// Value is a value of any sort. False is 0 and true is 1.
type Value = int64

// Bool returns the Value of b.
func Bool(b bool) Value {
	if b {
		return 1
	}
	return 0
}

// Function implements a background function. Unused arguments are 0.
type Function func(a, b, c Value) Value

// Range returns the values of the bound argument for which a background function is true. That
// argument is passed as 0. The machine does not modify the result, and reads it while it makes
// further calls to the Background.
type Range func(a, b, c Value) []Value

// Background implements the background functions of a specification, by name. A function that
// bounds a quantifier also needs a Range.
type Background struct {
	Functions map[string]Function
	Ranges    map[string]Range
}

// key has the arguments of a var or a background function. Unused arguments are 0. It is not an
// array, because Go passes arrays in memory instead of registers.
type key struct{ a, b, c Value }

// keyOf returns the key of up to lang.MaxArity arguments.
func keyOf(args []Value) (at key) {
	switch len(args) {
	case 0:
	case 1:
		at.a = args[0]
	case 2:
		at.a, at.b = args[0], args[1]
	default:
		at = key{args[0], args[1], args[2]}
	}
	return at
}

func (at key) arguments() [lang.MaxArity]Value { return [...]Value{at.a, at.b, at.c} }

// Machine is one state of a specification. It is not safe for concurrent use.
type Machine struct {
	variables []*Variable
	functions []Function
	ranges    []Range
	// entries has a table for each var, and indexes a map for each index. Empty maps may be nil.
	entries []table
	indexes []map[key][]Value
	// listings has the part of AppendState for each var. It is empty if the var may have changed.
	listings [][]Value
	// constants has the values of the defines that depend only on the background.
	constants []cell
	// slots and writes are scratch space.
	slots  []Value
	writes []write
}

type write struct {
	at    key
	value Value
}

// Start returns a machine in the initial state. It panics if b lacks a function or a range that a
// step or an initial value needs.
func (p *Program) Start(b Background) *Machine {
	m, err := p.start(b)
	if err != nil {
		panic("interp: " + err.Error())
	}
	return m
}

func (p *Program) start(b Background) (*Machine, error) {
	m := &Machine{
		variables: p.variables,
		listings:  make([][]Value, len(p.variables)),
		functions: make([]Function, len(p.functions)),
		ranges:    make([]Range, len(p.ranges)),
		entries:   make([]table, len(p.variables)),
		indexes:   make([]map[key][]Value, p.indexes),
		constants: make([]cell, p.constants),
		slots:     make([]Value, p.slots),
		writes:    make([]write, p.writes),
	}
	for i, f := range p.functions {
		m.functions[i] = b.Functions[f.Name]
		if m.functions[i] == nil {
			return nil, fmt.Errorf("the background of %s lacks the function %s", p.spec.Name, f.Name)
		}
	}
	for i, r := range p.ranges {
		m.ranges[i] = b.Ranges[r.function.Name]
		if m.ranges[i] == nil {
			return nil, fmt.Errorf("the background of %s lacks a range for %s", p.spec.Name, r.function.Name)
		}
	}
	return m, nil
}

// Take takes a step and returns "". If the step is not possible, Take changes nothing and returns
// the name of the first false guard. It panics if the number of arguments is wrong.
func (m *Machine) Take(s *Step, args ...Value) (guard string) {
	checkArguments(s.name, s.params, len(args))
	for i, arg := range args {
		m.slots[s.firstSlot+i] = arg
	}
	for _, g := range s.guards {
		if g.holds(m) == 0 {
			return g.name
		}
	}
	for i := range s.assignments {
		a := &s.assignments[i]
		m.writes[i] = write{a.at.evaluate(m), a.value(m)}
	}
	for i := range s.assignments {
		m.set(s.assignments[i].variable, m.writes[i].at, m.writes[i].value)
	}
	return ""
}

// Get returns an entry of a var. It panics if the number of arguments is wrong.
func (m *Machine) Get(v *Variable, args ...Value) Value { return m.get(v, v.key(args)) }

// Forget resets an entry of a var to its initial value, which frees its memory. This is not a step
// of the specification: the caller must know that no later step is accepted because of it.
func (m *Machine) Forget(v *Variable, args ...Value) {
	at := v.key(args)
	m.set(v, at, v.initial(m, at))
}

func checkArguments(name string, want, got int) {
	if got != want {
		panic(fmt.Sprintf("interp: %s takes %d arguments, but got %d", name, want, got))
	}
}

func (v *Variable) key(args []Value) key {
	checkArguments(v.name, v.params, len(args))
	return keyOf(args)
}

func (m *Machine) get(v *Variable, at key) Value {
	if value, ok := m.entries[v.id].get(at); ok {
		return value
	}
	return v.initial(m, at)
}

// set stores an entry, or deletes it if it has its initial value (INTERP-3).
func (m *Machine) set(v *Variable, at key, value Value) {
	m.listings[v.id] = m.listings[v.id][:0]
	var changed bool
	stored := value != v.initial(m, at)
	if stored {
		changed = m.entries[v.id].put(at, value)
	} else {
		changed = m.entries[v.id].remove(at)
	}
	if changed {
		for _, x := range v.indexes {
			m.updateIndex(x, at, stored)
		}
	}
}

// updateIndex adds an entry to an index or removes it. Each list is in the order of insertion.
func (m *Machine) updateIndex(x index, at key, add bool) {
	if m.indexes[x.id] == nil {
		m.indexes[x.id] = map[key][]Value{}
	}
	args := at.arguments()
	lists, value := m.indexes[x.id], args[x.position]
	args[x.position] = 0
	at = keyOf(args[:])
	switch list := lists[at]; {
	case add:
		lists[at] = append(list, value)
	case len(list) == 1:
		delete(lists, at)
	default:
		i := slices.Index(list, value)
		lists[at] = slices.Delete(list, i, i+1)
	}
}
