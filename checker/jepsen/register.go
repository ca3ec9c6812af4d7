package jepsen

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// theKey is the key in histories of one register.
const theKey = "register"

// registerFunctions are the functions of registers, by the names that tests use.
var registerFunctions = map[string]history.Kind{
	"read": history.Get, "get": history.Get, "r": history.Get, "final-read": history.Get,
	"write": history.Put, "put": history.Put, "w": history.Put,
	"cas": history.CASValue, "delete": history.Erase,
}

// registers converts a history of registers.
func (r *reader) registers() ([]string, error) {
	const known = "known are :read, :write, :cas and :delete for registers, and :txn"
	kinds := byFunction(r.File, registerFunctions)
	// An unknown function explains more than the shape of a value, so it is reported first.
	for op := range r.operations() {
		if kinds[op.function] == 0 && !r.harmless(op) {
			return nil, r.foreign(op, known)
		}
	}
	if op := r.emptyGet(); op != nil {
		return nil, r.errorf(op.completed, `the :get returns "" and none returns nil, so missing keys seem to read as "": that is the model string, not a register`)
	}
	if err := r.findTuples(kinds); err != nil {
		return nil, err
	}
	begin := func() {
		r.h.Operations, r.h.Positions = slices.Grow(r.h.Operations[:0], r.count), slices.Grow(r.h.Positions[:0], r.count)
	}
	return r.run(begin, func(op *operation) error {
		if kinds[op.function] == 0 {
			return r.foreign(op, known)
		}
		return r.register(op, kinds[op.function])
	})
}

// findTuples decides by the invocations whether values are [key value].
func (r *reader) findTuples(kinds []history.Kind) error {
	var first *operation
	for op := range r.operations() {
		kind := kinds[op.function]
		if kind == 0 || op.argument == null && kind != history.Get {
			continue
		}
		items, n := op.argument.unpack()
		tuple := n >= 0 && kind != history.CASValue || n == 3 || n == 2 && items[1].isVector()
		if first == nil {
			first, r.tuples = op, tuple
		}
		if with, without := first, op; tuple != r.tuples {
			if tuple {
				with, without = op, first
			}
			return r.errorf(op.invoked, "the :%s on %s has no key (its :value is %s), but the :%s on %s has one (%s): give every operation [key value], or none",
				r.function(without), r.where(without.invoked), without.argument, r.function(with), r.where(with.invoked), with.argument)
		}
	}
	return nil
}

// splitTuple takes [key value] apart. A :cas may also be [key old new].
func splitTuple(tuple form, kind history.Kind) (key, value form, ok bool) {
	items, n := tuple.unpack()
	if n == 3 && kind == history.CASValue {
		return items[0], "[" + items[1] + " " + items[2] + "]", true
	}
	return items[0], items[1], n == 2
}

// register converts one operation.
func (r *reader) register(op *operation, kind history.Kind) error {
	key, argument, result, err := r.registerValues(op, kind)
	if err != nil {
		return err
	}
	r.h.Operations = append(r.h.Operations, history.Operation{
		ID: r.nextID(op), Client: r.client(op), Input: history.Input{Kind: kind, Key: theKey},
		Call: op.call, Return: op.returned(), CallTime: op.callTime, ReturnTime: op.returnTime,
		Outcome: op.outcome, Error: r.messages.texts[op.message],
	})
	out := &r.h.Operations[len(r.h.Operations)-1]
	if key, err = r.scope(op, key); err != nil {
		return err
	}
	if key != "" {
		if out.Key, err = r.keyText(key); err != nil {
			return r.at(op.invoked, err)
		}
	}
	if kind == history.Get {
		return r.at(op.completed, r.read(out, result))
	}
	at := op.invoked
	if tellsWrite(op, kind, argument, result) {
		at, argument = op.completed, result
	}
	if err := r.write(out, argument); err != nil {
		return r.at(at, err)
	}
	if out.Outcome == history.OK && out.Kind.Conditional() && isRefusal(result) {
		out.Outcome, out.Error = history.Failed, "answered with false"
	}
	out.Result.Swapped = out.Outcome == history.OK && out.Kind.Conditional()
	out.Result.FoundUnknown = out.Outcome == history.OK && out.Kind == history.Erase
	return nil
}

// keyText returns the text of a key, which must not be empty.
func (r *reader) keyText(key form) (string, error) {
	text, err := r.keyTexts.any(key)
	if err == nil && text == "" {
		err = errors.New("the key is empty")
	}
	return text, err
}

// registerValues returns the key of an operation's tuples, or "", and its values without the key.
func (r *reader) registerValues(op *operation, kind history.Kind) (key, argument, result form, err error) {
	if !r.tuples {
		return "", op.argument, op.result, nil
	}
	key, argument, ok := splitTuple(op.argument, kind)
	if !ok {
		return "", "", "", r.errorf(op.invoked, "the :value is %s, but [key value] is expected", op.argument)
	}
	resultKey, result, ok := splitTuple(op.result, kind)
	switch {
	case op.outcome != history.OK && (!ok || resultKey != key):
		if op.ret != 0 {
			r.notes.add(op.completed, "the %s has no key; the key of its :invoke is used", typeNames[op.outcome])
		}
		return key, argument, null, nil
	case kind != history.Get && op.result == null, kind == history.CASValue && (op.result == "true" || op.result == "false"):
		return key, argument, op.result, nil
	}
	result, err = r.untuple(op, key, resultKey, result, ok)
	return key, argument, result, err
}

// tellsWrite reports whether the completion has the value that was written. An :ok overrides the
// invocation, as in Knossos. An :info can only fill in a value that the invocation left open.
func tellsWrite(op *operation, kind history.Kind, argument, result form) bool {
	if op.outcome != history.OK && (argument != null || isErrorValue(result)) {
		return false
	}
	if kind == history.CASValue {
		_, _, ok := result.pair()
		return ok
	}
	return kind == history.Put && result != null
}

// isErrorValue reports whether the :value of an :info or a :fail looks like an error, such as
// :timed-out or [:unavailable "n1"].
func isErrorValue(value form) bool { return value[0] == ':' || value.isComposite() || value.isTagged() }

// isRefusal reports whether the :ok of a :cas says that nothing was written: its value is false or
// [old new false].
func isRefusal(result form) bool {
	items, n := result.unpack()
	return result == "false" || n == 3 && items[2] == "false"
}

// read sets the result of a read.
func (r *reader) read(out *history.Operation, value form) (err error) {
	switch {
	case out.Outcome != history.OK:
	case value != null:
		out.Result.Found = true
		out.Result.Value, err = r.valueTexts.scalar(value)
	case r.NilIsUnknown:
		out.Outcome, out.Return, out.Error = history.Unknown, history.Never, "answered with nil"
	}
	return err
}

// write sets what an operation writes, and its condition.
func (r *reader) write(out *history.Operation, value form) (err error) {
	switch {
	case out.Kind == history.Erase && value != null:
		return fmt.Errorf("the :value of a :delete must be nil or, with a key, [key nil], not %s", value)
	case out.Kind == history.CASValue:
		old, replacement, ok := value.pair()
		switch {
		case !ok:
			return fmt.Errorf("the :value of a :cas must be [old new] or, with a key, [key [old new]], not %s", value)
		case replacement == null:
			return errors.New("a :cas to nil is a conditional delete, which cannot be checked: write a value that stands for nil, such as :none")
		case old == null:
			out.Kind = history.PutIfAbsent
		default:
			if out.ExpectValue, err = r.valueTexts.scalar(old); err != nil {
				return err
			}
		}
		value = replacement
	case value == null:
		out.Kind = history.Erase
		return nil
	}
	out.Value, err = r.valueTexts.scalar(value)
	return err
}
