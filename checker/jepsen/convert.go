package jepsen

import (
	"slices"
	"strconv"

	"github.com/holdfastdb/holdfast/checker/history"
)

// conversion has what the conversions to registers, transactions and objects share: keys, clients
// and notes.
type conversion struct {
	*File
	notes notes
	// keyTexts and valueTexts are separate, since a key is never compared with a value.
	keyTexts, valueTexts texts
	// tuples is set if values have the form [key value], as jepsen.independent writes them.
	tuples bool
	// first is the first operation that was converted. It has a :key if and only if all others do.
	first *operation
	// clients has the number of each process.
	clients []uint64
	// elements is a buffer for the elements of a collection.
	elements []string
}

// namedClients is the first number of the clients whose :process is not a number.
const namedClients = 1 << 32

func newConversion(f *File) conversion {
	c := conversion{File: f, clients: make([]uint64, len(f.processes.texts))}
	named := uint64(namedClients)
	for i, process := range f.processes.texts {
		var err error
		if c.clients[i], err = strconv.ParseUint(process, 10, 64); err != nil && i > 0 {
			c.clients[i] = named
			named++
		}
	}
	return c
}

// run calls begin and then take for each operation, in as many passes as the texts need. It returns
// the notes.
func (c *conversion) run(begin func(), take func(*operation) error) ([]string, error) {
	for again := true; again; {
		c.notes, c.first = slices.Clone(c.File.notes), nil
		begin()
		for op := range c.operations() {
			if err := take(op); err != nil {
				return nil, err
			}
		}
		keys, values := c.keyTexts.again(), c.valueTexts.again()
		again = keys || values
	}
	return c.notes.texts(c.File), nil
}

// client returns the number of an operation's process. Jepsen has numbers; other tools have names.
func (c *conversion) client(op *operation) uint64 {
	if op.process == 0 {
		return uint64(op.lane)
	}
	n := c.clients[op.process]
	if n == namedClients && !isDigits([]byte(c.processes.texts[op.process])) {
		c.notes.add(op.invoked, "the :process %s is not a number, and is taken as the name of a client", form(c.processes.texts[op.process]))
	}
	return n
}

// housekeeping are functions of clients that neither change nor observe the data.
var housekeeping = []string{"refresh", "topology", "noop", "sleep"}

// harmless reports whether an operation that is not part of the model can be left out (EDN-7). A
// failed operation cannot if another model has its function, since it shows that the model is
// wrong.
func (f *File) harmless(op *operation) bool {
	function := f.function(op)
	return op.outcome == history.Failed && function != "" && !isClientFunction(function) || slices.Contains(housekeeping, function)
}

// foreign handles an operation whose function the model lacks. It adds a note if the operation can
// be left out, and otherwise returns an error that ends with known.
func (c *conversion) foreign(op *operation, known string) error {
	switch name := form(c.function(op)); {
	case name == "":
		return c.errorf(op.invoked, "the operation has no :f; %s", known)
	case !c.harmless(op):
		return c.errorf(op.invoked, ":f is :%s; %s", name, known)
	case op.outcome == history.Failed:
		c.notes.add(op.invoked, "failed operations with an unknown :f, such as this :%s, are left out", name)
	default:
		c.notes.add(op.invoked, "operations that do not touch the data, such as this :%s, are left out", name)
	}
	return nil
}

// scope combines an operation's :key field with the key of its tuple, which is "" if there are no
// tuples. The result is "" if the operation has neither.
func (c *conversion) scope(op *operation, key form) (form, error) {
	if c.first == nil {
		c.first = op
	}
	if with, without := c.first, op; (with.key == 0) != (without.key == 0) {
		if with.key == 0 {
			with, without = without, with
		}
		return "", c.errorf(op.invoked, "the operation on %s has :key %s, but the one on %s has no :key: give every operation a :key, or none",
			c.where(with.invoked), form(c.keys.texts[with.key]), c.where(without.invoked))
	}
	switch field := form(c.keys.texts[op.key]); {
	case key == null:
		return "", c.errorf(op.invoked, "the key is nil")
	case field == "" || field == key:
		return key, nil
	case key == "":
		return field, nil
	default:
		return "[" + field + " " + key + "]", nil
	}
}

// untuple returns the value in the [key value] of a successful completion, whose key must be the
// key of the invocation.
func (c *conversion) untuple(op *operation, key, resultKey, value form, ok bool) (form, error) {
	switch {
	case !ok:
		return "", c.errorf(op.completed, "the :value of the :ok is %s and not [key value], although its invocation has the key %s", op.result, key)
	case resultKey != key:
		return "", c.errorf(op.completed, "the operation began with the key %s and ended with the key %s", key, resultKey)
	}
	return value, nil
}

// list returns the texts of the elements of a collection, or nil if it is empty.
func (c *conversion) list(collection form, text func(form) (string, error)) ([]string, error) {
	c.elements = c.elements[:0]
	for item := range collection.items() {
		element, err := text(item)
		if err != nil {
			return nil, err
		}
		c.elements = append(c.elements, element)
	}
	return append([]string(nil), c.elements...), nil
}

// byFunction looks up each function of a file in a model's table, for access by its number.
func byFunction[T any](f *File, known map[string]T) []T {
	found := make([]T, len(f.functions.texts))
	for i, name := range f.functions.texts {
		found[i] = known[name]
	}
	return found
}
