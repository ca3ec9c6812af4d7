package jepsen

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/holdfastdb/holdfast/checker/history"
)

// Source is the source in the header of histories that Read returns.
const Source = "jepsen"

// theKey is the key in histories of one register.
const theKey = "register"

var functions = []string{"read", "write", "cas"}

// Options configure reading; the zero value is the default.
type Options struct {
	// NilIsUnknown: a read of nil says nothing, as in Knossos. Otherwise the register had no value.
	NilIsUnknown bool
}

// Read reads a history.
func Read(from io.Reader) (*history.History, error) {
	h, _, err := ReadWith(from, Options{})
	return h, err
}

// ReadWith reads a history. The notes describe what was ambiguous.
func ReadWith(from io.Reader, o Options) (h *history.History, notes []string, err error) {
	f, err := Parse(from)
	if err != nil {
		return nil, nil, err
	}
	return f.History(o)
}

// History converts the file to a history of registers or of transactions. The notes describe what
// was ambiguous.
func (f *File) History(o Options) (h *history.History, notes []string, err error) {
	events := f.events
	keyed, err := keyed(events)
	if err != nil {
		return nil, nil, err
	}
	r := reader{
		Options: o, keyed: keyed,
		keys: texts{seen: make(map[string]*[2]bool)}, values: texts{seen: make(map[string]*[2]bool)},
	}
	err = r.run(events)
	if err == nil && (r.keys.both || r.values.both) {
		r.keys.quote, r.values.quote = r.keys.both, r.values.both
		err = r.run(events)
	}
	if err != nil {
		return nil, nil, err
	}
	if err := r.h.Validate(); err != nil {
		return nil, nil, fmt.Errorf("jepsen: %w", err)
	}
	return r.h, r.notes, nil
}

// keyed reports whether values are [key value], according to the requests.
func keyed(events []event) (bool, error) {
	var first *event
	var answer bool
	for i := range events {
		e := &events[i]
		if e.kind != "invoke" || e.value == nil && e.function != "read" || !slices.Contains(functions, e.function) {
			continue
		}
		with := false
		if l, ok := e.value.(list); ok {
			with = e.function != "cas" || len(l) == 3
			if len(l) == 2 && !with {
				_, with = l[1].(list)
			}
		}
		switch {
		case first == nil:
			first, answer = e, with
		case with != answer:
			if with {
				first, e = e, first
			}
			return false, at(events[i].line, fmt.Errorf("the :%s in line %d has no key (its :value is %s), but the :%s in line %d has one (%s): "+
				"give every operation [key value], or none", e.function, e.line, show(e.value), first.function, first.line, show(first.value)))
		}
	}
	return answer, nil
}

// reader builds a history.
type reader struct {
	Options
	h            *history.History
	keyed        bool
	keys, values texts
	open         pending
	// clients has the number of each process.
	clients map[string]uint64
	notes   []string
	// keyless and named: these notes were already added.
	keyless, named bool
}

func (r *reader) run(events []event) error {
	r.h = &history.History{Header: history.Header{Source: Source, Clock: "virtual"}}
	r.open, r.clients, r.notes = make(pending), make(map[string]uint64), nil
	r.keyless, r.named = false, false
	for i := range events {
		if err := r.take(&events[i], int64(i)+1); err != nil {
			return at(events[i].line, err)
		}
	}
	return nil
}

func (r *reader) take(e *event, when int64) error {
	if txn := e.function == txnFunction; txn && len(r.h.Operations) > 0 || !txn && len(r.h.Transactions) > 0 {
		return fmt.Errorf(":f is :%s, but operations before it are of the other kind: either all are :txn, or none", e.function)
	} else if txn {
		return r.takeTxn(e, when)
	}
	if e.kind == "invoke" {
		if err := r.open.begin(e.process, len(r.h.Operations)); err != nil {
			return err
		}
		op, err := r.called(e, when)
		if err != nil {
			return err
		}
		r.h.Operations = append(r.h.Operations, op)
		return nil
	}
	i, err := r.open.end(e.process)
	if err != nil {
		return err
	}
	return r.returned(&r.h.Operations[i], e, when)
}

// client returns the number of a process. Jepsen has numbers; other tools have names.
func (r *reader) client(e *event) uint64 {
	n, known := r.clients[e.process]
	if known {
		return n
	}
	n, err := strconv.ParseUint(e.process, 10, 64)
	if err != nil {
		n = 1<<32 + uint64(len(r.clients))
		if !r.named {
			r.named = true
			r.note(e, "the :process %s is not a number, and is taken as the name of a client", e.process)
		}
	}
	r.clients[e.process] = n
	return n
}

func (r *reader) note(e *event, format string, args ...any) {
	r.notes = append(r.notes, fmt.Sprintf("line %d: ", e.line)+fmt.Sprintf(format, args...))
}

func (r *reader) called(e *event, when int64) (op history.Operation, err error) {
	op = history.Operation{
		ID: history.OpID(len(r.h.Operations) + 1), Client: r.client(e), Call: when, CallTime: e.time,
		Return: history.Never, Outcome: history.Unknown,
	}
	op.Key = theKey
	if !slices.Contains(functions, e.function) {
		return op, fmt.Errorf(":f is :%s, known are :read, :write and :cas, and :txn", e.function)
	}
	value := e.value
	if r.keyed {
		var key any
		key, value = split(e)
		if key == nil {
			return op, errors.New("the key is nil")
		}
		if op.Key, err = r.keys.text(key); err != nil {
			return op, err
		}
	}
	if e.function == "read" {
		op.Kind = history.Get
		return op, nil
	}
	return op, r.writes(&op, e.function, value)
}

// writes sets what an operation writes, and its condition.
func (r *reader) writes(op *history.Operation, function string, value any) (err error) {
	if function == "write" {
		if value == nil {
			op.Kind = history.Erase
			return nil
		}
		op.Kind = history.Put
		op.Value, err = r.values.text(value)
		return err
	}
	pair, ok := value.(list)
	if !ok || len(pair) != 2 {
		return fmt.Errorf("the :value of a :cas must be [old new] or, with a key, [key [old new]], not %s", show(value))
	}
	if pair[1] == nil {
		return errors.New("a :cas to nil is an erasure under a condition, which cannot be checked: write a value that stands for nil, such as :none")
	}
	op.Kind, op.ExpectValue = history.CASValue, ""
	if pair[0] == nil {
		op.Kind = history.PutIfAbsent
	} else if op.ExpectValue, err = r.values.text(pair[0]); err != nil {
		return err
	}
	op.Value, err = r.values.text(pair[1])
	return err
}

// split takes key and value apart. A :cas may also be [key old new].
func split(e *event) (key, value any) {
	l, _ := e.value.(list)
	switch {
	case len(l) == 2:
		return l[0], l[1]
	case len(l) == 3 && e.function == "cas":
		return l[0], l[1:]
	}
	return nil, nil
}

func (r *reader) returned(op *history.Operation, e *event, when int64) error {
	op.ReturnTime = e.time
	switch e.kind {
	case "info", "fail":
		op.Error = e.message
		if e.kind == "fail" {
			op.Outcome, op.Return = history.Failed, when
		}
		if key, _ := split(e); r.keyed && key == nil && !r.keyless {
			r.keyless = true
			r.note(e, "the :%s has no key; the key of its :invoke is used", e.kind)
		}
		return nil
	case "ok":
	default:
		return fmt.Errorf(":type is :%s, known are :invoke, :ok, :fail and :info", e.kind)
	}
	op.Outcome, op.Return = history.OK, when
	value := e.value
	if r.keyed && (value != nil || op.Kind == history.Get) {
		var key any
		if key, value = split(e); key == nil {
			return fmt.Errorf("the :ok of operation %d has no key (its :value is %s), though its :invoke has one: give it as [key value]", op.ID, show(e.value))
		}
		if text, err := r.keys.text(key); err != nil {
			return err
		} else if text != op.Key {
			return fmt.Errorf("the operation began with key %q and ended with %q", op.Key, text)
		}
	}
	return r.answered(op, e, value)
}

// answered sets the result from an answer. The value of a write is that of its :ok, as in Knossos.
func (r *reader) answered(op *history.Operation, e *event, value any) (err error) {
	if op.Kind == history.Get {
		switch {
		case value != nil:
			op.Result.Found = true
			op.Result.Value, err = r.values.text(value)
		case r.NilIsUnknown:
			op.Outcome, op.Return, op.Error = history.Unknown, history.Never, "answered with nil"
		}
		return err
	}
	if pair, ok := value.(list); value != nil && (e.function != "cas" || ok && len(pair) == 2) {
		if err := r.writes(op, e.function, value); err != nil {
			return err
		}
	}
	op.Result.Swapped = op.Kind.Conditional()
	op.Result.FoundUnknown = op.Kind == history.Erase
	return nil
}
