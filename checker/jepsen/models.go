package jepsen

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/objects"
)

// objectFunctions are the functions of each model, by the names that tests use.
var objectFunctions = map[objects.Model]map[string]objects.Action{
	objects.Counter: {
		"add": objects.Add, "inc": objects.Add, "incr": objects.Add, "increment": objects.Add,
		"dec": objects.Add, "decr": objects.Add, "decrement": objects.Add,
		"read": objects.Count, "final-read": objects.Count,
	},
	objects.Set: {
		"add": objects.Insert, "insert": objects.Insert, "broadcast": objects.Insert,
		"remove": objects.Remove, "delete": objects.Remove, "contains": objects.Contains,
		"read": objects.Members, "final-read": objects.Members,
	},
	objects.Queue: {
		"enqueue": objects.Enqueue, "send": objects.Enqueue, "dequeue": objects.Dequeue, "poll": objects.Dequeue,
		"drain": objects.Drain,
	},
	objects.Lock:     {"acquire": objects.Acquire, "lock": objects.Acquire, "release": objects.Release, "unlock": objects.Release},
	objects.List:     {"append": objects.Append, "read": objects.Read, "get": objects.Read, "final-read": objects.Read},
	objects.Bank:     {"transfer": objects.Transfer, "read": objects.Balances, "final-read": objects.Balances},
	objects.Comments: {"write": objects.Insert, "add": objects.Insert, "insert": objects.Insert, "read": objects.Members, "final-read": objects.Members},
	objects.String: {
		"append": objects.Append, "put": objects.Put, "write": objects.Put,
		"get": objects.Get, "read": objects.Get, "final-read": objects.Get,
	},
}

// isRead reports whether a function returns the whole state of a register or an object.
func isRead(function string) bool { return registerFunctions[function] == history.Get }

// isClientFunction reports whether any model has the function.
func isClientFunction(function string) bool {
	return function == txnFunction || registerFunctions[function] != 0 ||
		slices.ContainsFunc(objects.Models, func(m objects.Model) bool { return objectFunctions[m][function] != "" })
}

// Models returns the object models that the file's functions and values fit, best first. It is
// empty for histories of registers and of transactions.
func (f *File) Models() (models []objects.Model) {
	if f.hasTransactions() || f.fitsRegisters() {
		return nil
	}
	for _, m := range objects.Models {
		if f.fits(m) {
			models = append(models, m)
		}
	}
	if slices.Contains(models, objects.Set) {
		// Every history of a set's inserts and reads can be read as comments, which guarantee less.
		models = slices.DeleteFunc(models, func(m objects.Model) bool { return m == objects.Comments })
	}
	return models
}

// fitsRegisters reports whether all functions belong to registers, and reads return single values.
func (f *File) fitsRegisters() bool {
	kinds := byFunction(f, registerFunctions)
	for op := range f.operations() {
		switch kind := kinds[op.function]; {
		case kind == 0 && !f.harmless(op):
			return false
		case kind == history.Get && op.outcome == history.OK:
			if op.readValue().isComposite() {
				return false
			}
		}
	}
	return f.emptyGet() == nil
}

// readValue returns the result of a read without its key.
func (op *operation) readValue() form {
	if _, value, ok := op.result.pair(); ok && op.argument.isVector() {
		return value
	}
	return op.result
}

// emptyGet returns the first :get that reports a missing key as "", as Porcupine's tests do, or
// nil. Such a history has strings that are empty at first, and not registers that are missing at
// first.
func (f *File) emptyGet() (first *operation) {
	get, used := f.functions.numbers["get"]
	if !used {
		return nil
	}
	for op := range f.operations() {
		if op.function != get || op.outcome != history.OK {
			continue
		}
		switch value := op.readValue(); {
		case value == null:
			return nil
		case value == `""` && first == nil:
			first = op
		}
	}
	if first == nil || !f.fits(objects.String) {
		return nil
	}
	return first
}

// fits reports whether a model has all functions of the file, with values of the right types. It
// does not look at the elements of collections.
func (f *File) fits(m objects.Model) bool {
	actions := byFunction(f, objectFunctions[m])
	for op := range f.operations() {
		if actions[op.function] == "" && !f.harmless(op) {
			return false
		}
	}
	tuples, keylessRead := f.objectTuples(actions)
	if keylessRead != nil && keylessRead.readValue() != keylessRead.result {
		return false // The read returns [key number], and not a set with two elements.
	}
	_, transfers := f.functions.numbers["transfer"]
	for op := range f.operations() {
		argument, result := op.argument, op.result
		if actions[op.function] == "" || op.outcome != history.OK {
			continue
		}
		if tuples {
			_, argument, _ = argument.pair()
			if _, value, ok := result.pair(); ok {
				result = value
			}
		}
		if !fitsAction(m, actions[op.function], argument, result) || m == objects.Bank && result.isVector() && !transfers {
			return false
		}
	}
	return true
}

// fitsAction reports whether the values of a successful operation have the types of an action.
func fitsAction(m objects.Model, action objects.Action, argument, result form) bool {
	isNumber := func(f form) bool {
		_, ok := f.integer()
		return ok
	}
	switch action {
	case objects.Add:
		return argument == null || isNumber(argument)
	case objects.Count:
		return result == null || isNumber(result)
	case objects.Members:
		return result == null || result.hasElements()
	case objects.Read:
		return result == null || result.isVector()
	case objects.Get:
		return result == null || result.isString()
	case objects.Balances:
		return result == null || result.isMap() || result.isVector()
	case objects.Insert, objects.Append, objects.Put:
		return !argument.isComposite() || m == objects.Set || m == objects.List
	}
	return true
}
