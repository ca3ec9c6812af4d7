package jepsen

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/checker/objects"
)

// objectFunctions are the functions of each model, by the names that Jepsen's tests use.
var objectFunctions = map[objects.Model]map[string]objects.Action{
	objects.Counter: {"add": objects.Add, "inc": objects.Add, "increment": objects.Add, "read": objects.Count},
	objects.Set: {
		"add": objects.Insert, "insert": objects.Insert, "remove": objects.Remove, "delete": objects.Remove,
		"contains": objects.Contains, "read": objects.Members,
	},
	objects.Queue: {"enqueue": objects.Enqueue, "send": objects.Enqueue, "dequeue": objects.Dequeue, "poll": objects.Dequeue},
	objects.Lock:  {"acquire": objects.Acquire, "lock": objects.Acquire, "release": objects.Release, "unlock": objects.Release},
	objects.List:  {"append": objects.Append, "read": objects.Read},
}

// ReadObjects reads a history of counters, sets, queues, locks or lists, for checker/objects. The
// owner of a lock is the process.
func ReadObjects(from io.Reader, m objects.Model) ([]objects.Operation, error) {
	f, err := Parse(from)
	if err != nil {
		return nil, err
	}
	ops, _, err := f.Objects(m)
	return ops, err
}

// Models returns the object models that the file's functions and values fit, best first. It is
// empty for histories of registers and transactions.
func (f *File) Models() (models []objects.Model) {
	if _, _, err := f.History(Options{}); err == nil {
		return nil
	}
	for _, m := range objects.Models {
		if _, _, err := f.Objects(m); err == nil {
			models = append(models, m)
		}
	}
	return models
}

// Objects converts the file to the operations of a model. The notes describe what was ambiguous.
func (f *File) Objects(m objects.Model) (ops []objects.Operation, notes []string, err error) {
	functions, events := objectFunctions[m], f.events
	if functions == nil {
		return nil, nil, fmt.Errorf("jepsen: %q is no model; known are %v", m, objects.Models)
	}
	r := objectReader{model: m, functions: functions, keyed: allKeyed(events), values: texts{seen: make(map[string]*[2]bool)}}
	err = r.run(events)
	if err == nil && r.values.both {
		r.values.quote = true
		err = r.run(events)
	}
	return r.ops, nil, err
}

// allKeyed tells whether all requests are [key value].
func allKeyed(events []event) bool {
	requests := 0
	for i := range events {
		if events[i].kind != "invoke" {
			continue
		}
		requests++
		if l, ok := events[i].value.(list); !ok || len(l) != 2 {
			return false
		}
	}
	return requests > 0
}

type objectReader struct {
	model     objects.Model
	functions map[string]objects.Action
	keyed     bool
	values    texts
	ops       []objects.Operation
	open      pending
}

func (r *objectReader) run(events []event) error {
	r.ops, r.open = nil, make(pending)
	for i := range events {
		if err := r.take(&events[i], int64(i)+1); err != nil {
			return at(events[i].line, err)
		}
	}
	r.ops = slices.DeleteFunc(r.ops, func(op objects.Operation) bool { return op.Action == "" })
	return nil
}

func (r *objectReader) take(e *event, when int64) error {
	value, name := e.value, string(r.model)
	if r.keyed && value != nil {
		l, ok := value.(list)
		if !ok || len(l) != 2 {
			return fmt.Errorf("the :value %s is not [key value] as that of the others", show(value))
		}
		value, name = l[1], show(l[0])
	}
	if e.kind == "invoke" {
		if err := r.open.begin(e.process, len(r.ops)); err != nil {
			return err
		}
		action, known := r.functions[e.function]
		if !known {
			return fmt.Errorf(":f is :%s; those of a %s are :%s", e.function, r.model, strings.Join(slices.Sorted(maps.Keys(r.functions)), ", :"))
		}
		op := objects.Operation{Object: name, Action: action, Call: when, Return: objects.Never}
		op.Client, _ = strconv.Atoi(e.process)
		r.ops = append(r.ops, op)
		return r.argument(&r.ops[len(r.ops)-1], e, value)
	}
	i, err := r.open.end(e.process)
	if err != nil {
		return err
	}
	switch e.kind {
	case "info":
		return nil
	case "fail":
		r.ops[i].Action = "" // it had no effect
		return nil
	case "ok":
		r.ops[i].Return = when
		return r.answer(&r.ops[i], value)
	}
	return fmt.Errorf(":type is :%s, known are :invoke, :ok, :fail and :info", e.kind)
}

// argument sets what an operation is asked to do.
func (r *objectReader) argument(op *objects.Operation, e *event, value any) (err error) {
	switch op.Action {
	case objects.Add:
		op.Number = 1
		if value != nil {
			op.Number, err = integer(value)
		}
	case objects.Acquire, objects.Release:
		op.Value = e.process
	case objects.Insert, objects.Remove, objects.Contains, objects.Enqueue, objects.Append:
		if value == nil {
			return fmt.Errorf("the :%s has no :value", e.function)
		}
		op.Value, err = r.values.text(value)
	case objects.Count, objects.Members, objects.Dequeue, objects.Read:
	}
	return err
}

func (r *objectReader) answer(op *objects.Operation, value any) (err error) {
	switch op.Action {
	case objects.Count:
		op.Number, err = integer(value)
	case objects.Contains:
		if value != atom("true") && value != atom("false") {
			return fmt.Errorf("the answer of :contains must be true or false, not %s", show(value))
		}
		op.Yes = value == atom("true")
	case objects.Members, objects.Read:
		values, ok := value.(list)
		if !ok && value != nil {
			return fmt.Errorf("the answer of :read must be a vector or a set, not %s", show(value))
		}
		op.Values = []string{}
		for _, v := range values {
			s, err := r.values.text(v)
			if err != nil {
				return err
			}
			op.Values = append(op.Values, s)
		}
	case objects.Dequeue:
		if op.Yes = value != nil; op.Yes {
			op.Value, err = r.values.text(value)
		}
	case objects.Acquire:
		op.Yes = true
	case objects.Add, objects.Insert, objects.Remove, objects.Enqueue, objects.Release, objects.Append:
	}
	return err
}

func integer(value any) (int64, error) {
	if v, ok := value.(atom); ok {
		if n, err := strconv.ParseInt(number(string(v)), 10, 64); err == nil {
			return n, nil
		}
	}
	return 0, errors.New("the value of a counter must be an integer, not " + show(value))
}
