package jepsen

import (
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/objects"
)

// ReadObjects reads a history of the objects of a model, for checker/objects. The owner of a lock
// is the process.
func ReadObjects(from io.Reader, m objects.Model) ([]objects.Operation, error) {
	f, err := Parse(from)
	if err != nil {
		return nil, err
	}
	ops, _, err := f.Objects(m)
	return ops, err
}

// Objects converts the file to the operations of a model, without those that failed. The notes
// describe what was ambiguous.
func (f *File) Objects(m objects.Model) (ops []objects.Operation, notes []string, err error) {
	functions := objectFunctions[m]
	if functions == nil {
		return nil, nil, fmt.Errorf("jepsen: %q is no model; known are %v", m, objects.Models)
	}
	actions := byFunction(f, functions)
	known := fmt.Sprintf("the model %s has :%s", m, strings.Join(slices.Sorted(maps.Keys(functions)), ", :"))
	r := &objectReader{conversion: newConversion(f), model: m}
	r.tuples, r.keylessRead = f.objectTuples(actions)
	for op := range f.operations() {
		if actions[op.function] == "" && !f.harmless(op) {
			return nil, nil, r.foreign(op, known)
		}
		r.surveyArgument(op, actions[op.function])
	}
	begin := func() {
		r.ops = slices.Grow(r.ops[:0], f.count)
		if op := r.keylessRead; op != nil {
			r.notes.add(op.completed, "the invocations have the form [key value], but no read returns that form, so the history has no keys "+
				"and each pair is one element, as in Jepsen; if keys were meant, record reads as [key elements]")
		}
	}
	notes, err = r.run(begin, func(op *operation) error {
		if actions[op.function] == "" {
			return r.foreign(op, known)
		}
		return r.take(op, actions[op.function])
	})
	if err != nil {
		return nil, nil, err
	}
	return r.ops, notes, nil
}

// objectTuples reports whether values are [key value]. That requires a pair in every invocation.
// If there are successful reads of a set but none returns [key elements], then the pairs are not
// tuples, and keylessRead is the first of these reads.
func (f *File) objectTuples(actions []objects.Action) (tuples bool, keylessRead *operation) {
	keyedRead := false
	for op := range f.operations() {
		if actions[op.function] == "" {
			continue
		}
		key, _, ok := op.argument.pair()
		if !ok {
			return false, nil
		}
		tuples = true
		if actions[op.function] != objects.Members || op.outcome != history.OK || op.result == null || keyedRead {
			continue
		}
		resultKey, value, ok := op.result.pair()
		keyedRead = ok && (value == null || value.hasElements()) && resultKey.isComposite() == key.isComposite()
		if keylessRead == nil {
			keylessRead = op
		}
	}
	if keyedRead || keylessRead == nil {
		return tuples, nil
	}
	return false, keylessRead
}

// objectReader builds the operations of a model.
type objectReader struct {
	conversion
	model       objects.Model
	ops         []objects.Operation
	keylessRead *operation
	// scalars and composites are set if elements of that shape were added, and sentinels if one of
	// the words for an empty queue was.
	scalars, composites, sentinels bool
	// lockValue is the first :value of an invocation on a lock.
	lockValue form
}

// surveyArgument records the shape of the element that an operation adds.
func (r *objectReader) surveyArgument(op *operation, action objects.Action) {
	if action != objects.Insert && action != objects.Enqueue && action != objects.Append {
		return
	}
	element := op.argument
	if element == null {
		element = op.result
	} else if r.tuples {
		_, element, _ = element.pair()
	}
	if element != null {
		r.scalars, r.composites = r.scalars || !element.isComposite(), r.composites || element.isComposite()
		r.sentinels = r.sentinels || meansEmpty(string(element))
	}
}

// meansEmpty reports whether a value or an error is a word that tests use for an empty queue.
func meansEmpty(text string) bool {
	return text == ":empty" || text == ":exhausted" || text == `"empty"` || text == `"exhausted"`
}

// take converts one operation.
func (r *objectReader) take(op *operation, action objects.Action) error {
	key, argument, result, err := r.objectValues(op)
	if err != nil {
		return err
	}
	if r.hadNoEffect(op, action, result) {
		return nil
	}
	r.ops = append(r.ops, objects.Operation{
		Client: int(r.client(op)), Object: string(r.model), Action: action, Call: op.call, Return: objects.Never,
		Final: op.final || r.function(op) == "final-read", Position: r.position(op.completed),
	})
	out := &r.ops[len(r.ops)-1]
	if key, err = r.scope(op, key); err != nil {
		return err
	}
	if key != "" {
		if out.Object, err = r.keyTexts.any(key); err != nil {
			return r.at(op.invoked, err)
		}
	}
	if err := r.argument(out, op, argument, result); err != nil || op.outcome != history.OK {
		return r.at(op.invoked, err)
	}
	out.Return = op.ret
	return r.at(op.completed, r.answer(out, op, result))
}

// objectValues returns the key of an operation's tuples, or "", and its values without the key.
func (r *objectReader) objectValues(op *operation) (key, argument, result form, err error) {
	if !r.tuples {
		return "", op.argument, op.result, nil
	}
	key, argument, _ = op.argument.pair()
	resultKey, result, ok := op.result.pair()
	if op.result == null || op.outcome != history.OK && (!ok || resultKey != key) {
		return key, argument, null, nil
	}
	result, err = r.untuple(op, key, resultKey, result, ok)
	return key, argument, result, err
}

// hadNoEffect reports whether an operation failed, and can be left out.
func (r *objectReader) hadNoEffect(op *operation, action objects.Action, result form) bool {
	switch {
	case op.outcome != history.Failed:
		return action == objects.Release && op.outcome == history.OK && result == "false"
	case action == objects.Drain:
		// A drain that lists elements has removed them before it failed, so its outcome is unknown.
		return !result.hasElements() || result.inside() == "" || result.inside()[0] == ':'
	case action == objects.Dequeue && (meansEmpty(string(result)) || meansEmpty(r.messages.texts[op.message])):
		r.notes.add(op.completed, "a dequeue that fails because it finds nothing is left out, as in Jepsen; record it as :ok with nil to check that the queue was empty")
	}
	return true
}

// argument sets what an operation is asked to do.
func (r *objectReader) argument(out *objects.Operation, op *operation, value, result form) (err error) {
	switch out.Action {
	case objects.Add:
		out.Number, err = r.delta(op, value, result)
	case objects.Acquire, objects.Release:
		out.Value, err = r.owner(op, value)
	case objects.Transfer:
		err = transfer(out, value)
	case objects.Contains:
		out.Value, err = r.operand(op, value, null)
	case objects.Insert, objects.Remove, objects.Enqueue, objects.Append, objects.Put:
		out.Value, err = r.operand(op, value, result)
	}
	return err
}

// delta returns what an operation adds to a counter.
func (r *objectReader) delta(op *operation, value, result form) (int64, error) {
	n, ok, function := int64(1), true, r.function(op)
	if value != null {
		n, ok = value.integer()
	} else if answer, isNumber := result.integer(); function == "add" && isNumber && answer != 1 {
		return 0, fmt.Errorf("the :add has no :value, and the %d of its completion may be the amount or the sum: record the amount in the invocation", answer)
	}
	if !ok || n == math.MinInt64 {
		return 0, fmt.Errorf("the value of a counter must be an integer, not %s", value)
	}
	if strings.HasPrefix(function, "dec") {
		if n < 0 {
			return 0, fmt.Errorf("a :%s by %d may mean either direction: record a positive amount, or use :add", function, n)
		}
		n = -n
	}
	return n, nil
}

// owner returns the owner on whose behalf a lock is acquired or released.
func (r *objectReader) owner(op *operation, value form) (string, error) {
	if op.process == 0 {
		return "", fmt.Errorf("the :%s has no :process, which is the owner of a lock: give each client a number of its own", r.function(op))
	}
	if r.lockValue == "" || r.lockValue == null {
		r.lockValue = value
	} else if value != null && value != r.lockValue && !r.tuples && op.key == 0 {
		r.notes.add(op.invoked, "the values %s and %s are ignored, and there is one lock; if they name locks, record them as :key", r.lockValue, value)
	}
	return r.processes.texts[op.process], nil
}

// operand returns the element or text that an operation is about. A client may choose it only when
// it runs the operation, so the completion's value counts if the invocation has none.
func (r *objectReader) operand(op *operation, value, result form) (string, error) {
	switch {
	case value == null && (op.outcome == history.OK || !isErrorValue(result)):
		value = result
	case op.outcome == history.OK && result != null && result != value && result != "true":
		r.notes.add(op.completed, "the :ok has the value %s, but its invocation has %s, which is the one that counts", result, value)
	}
	switch {
	case value == null:
		return "", fmt.Errorf("the :%s has no :value", r.function(op))
	case strings.HasPrefix(string(value), "[[:"), isMicroOps(value), strings.HasPrefix(string(value), `[["send" `):
		return "", fmt.Errorf("the :value %s is a list of micro-operations, which the model %s does not have", value, r.model)
	case r.model != objects.String:
		return r.valueTexts.any(value)
	case value.isComposite() || value.isTagged():
		return "", fmt.Errorf("the :value of :%s must be a string, not %s", r.function(op), value)
	}
	return value.unquoted(), nil
}

// answer sets what a successful operation has returned.
func (r *objectReader) answer(out *objects.Operation, op *operation, value form) (err error) {
	ok, expected := true, ""
	switch out.Action {
	case objects.Count:
		if value == null {
			r.notes.add(op.completed, "a read of nil is taken as a count of 0")
			return nil
		}
		out.Number, ok = value.integer()
		expected = "an integer"
	case objects.Contains:
		out.Yes, ok, expected = value == "true", value == "true" || value == "false", "true or false"
	case objects.Members, objects.Drain:
		// An itemized drain confirms that the queue was empty after its dequeues.
		ok, expected = value == null || value.hasElements() || op.itemized && meansEmpty(string(value)), "a vector or a set"
		if !op.itemized {
			out.Values, err = r.list(value, r.element)
		}
	case objects.Read:
		ok, expected = value == null || value.isVector() || value.isSet() && !strings.Contains(string(value), " "), "a vector"
		out.Values, err = r.list(value, r.element)
	case objects.Dequeue:
		out.Yes = value != null && (r.sentinels || !meansEmpty(string(value)))
		if out.Yes {
			out.Value, err = r.element(value)
		}
	case objects.Acquire:
		out.Yes = value != "false"
	case objects.Get:
		ok, expected = value == null || value.isString(), "a string"
		if value != null {
			out.Value = value.unquoted()
		}
	case objects.Balances:
		out.Accounts, err = balances(value)
	}
	if !ok {
		return fmt.Errorf("the answer of :%s must be %s, not %s", r.function(op), expected, value)
	}
	return err
}

// element returns the text of an element that was read. If its shape differs from the shape of
// every added element, the file has batches or keys in a form that is not known, and reporting a
// violation would be a guess.
func (r *objectReader) element(f form) (string, error) {
	switch composite := f.isComposite(); {
	case composite && !r.composites && r.scalars:
		return "", fmt.Errorf("the element %s is a collection, but only single values were added: record one element at a time, and keys as [key value] in all operations", f)
	case !composite && !r.scalars && r.composites && r.keylessRead == nil:
		return "", fmt.Errorf("the element %s is a single value, but only collections were added: record one element at a time, and keys as [key value] in all operations", f)
	}
	return r.valueTexts.any(f)
}
