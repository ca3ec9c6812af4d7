package interp

import (
	"slices"

	"github.com/holdfastdb/holdfast/spec/lang"
)

// candidates returns the values that a quantifier must try for one variable.
type candidates func(m *Machine) []Value

func (c *compiler) quantifier(t *lang.Term) code {
	first := c.allocate(t.Bound...)
	body, decisive := c.term(t.Body), Bool(t.Op == lang.OpExists)
	if !c.useDomains {
		return search(first, c.bounded(t), body, decisive)
	}
	for i, local := range slices.Backward(t.Bound) {
		domain := c.domains[string(local.Sort)]
		if len(domain) == 0 {
			c.fail(t, "the domain of the sort %s is empty", local.Sort)
		}
		body = search(first+i, func(*Machine) []Value { return domain }, body, decisive)
	}
	return body
}

// search looks for a candidate for which the body has the decisive value: true for exists, false
// for forall. It begins with the last candidate, because recent entries are the likely witnesses.
func search(slot int, values candidates, body code, decisive Value) code {
	return func(m *Machine) Value {
		list := values(m)
		for i := len(list) - 1; i >= 0; i-- {
			m.slots[slot] = list[i]
			if body(m) == decisive {
				return decisive
			}
		}
		return 1 - decisive
	}
}

// bounded returns the values for which the relation that bounds a quantifier is true.
func (c *compiler) bounded(t *lang.Term) candidates {
	relation, position := t.Bounds()
	if relation == nil {
		c.fail(t, "this quantifier is not bounded")
		return nil
	}
	others := c.arguments(relation.Args)
	others[position] = nil
	if v := c.variables[relation.Function]; v != nil {
		id := c.index(v, position)
		return func(m *Machine) []Value { return m.indexes[id][others.evaluate(m)] }
	}
	for _, r := range c.program.ranges {
		if r.function == relation.Function && r.position != position {
			c.fail(t, "%s bounds quantifiers by its arguments %d and %d, but can have only one Range: declare a second function",
				r.function.Name, r.position+1, position+1)
		}
	}
	id := intern(&c.program.ranges, boundArgument{relation.Function, position})
	return func(m *Machine) []Value {
		at := others.evaluate(m)
		return m.ranges[id](at.a, at.b, at.c)
	}
}

// index returns the ID of the index of v for a position, which it creates if necessary.
func (c *compiler) index(v *Variable, position int) int {
	for _, x := range v.indexes {
		if x.position == position {
			return x.id
		}
	}
	id := c.program.indexes
	c.program.indexes++
	v.indexes = append(v.indexes, index{id, position})
	return id
}
