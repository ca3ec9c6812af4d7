package jepsen

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// maxRepeats bounds how often in a row a history without invocations may repeat a completion. In
// other histories a repeated event is an error at once, so no repeated event fills the memory.
const maxRepeats = 100_000

// builder collects events and pairs them into the operations of a File.
type builder struct {
	*File
	values arena
	// events counts all events, and clock those of clients. previous is the place of the last
	// event.
	events, clock int64
	previous      place
	// running has the open operations of each process, by the process's number in its table.
	running   []running
	anonymous anonymous
	// invocations is set once there was an invocation. Until then, orphan is the first completion,
	// and repeats counts the completions that equal latest.
	invocations    bool
	orphan, latest *operation
	repeats        int
	doubts         doubts
}

// running is what a process is doing.
type running struct {
	op *operation
	// drain is a :drain during which the process records each dequeue as an operation.
	drain *operation
}

func newBuilder() *builder {
	return &builder{File: &File{functions: newTable(), processes: newTable(), keys: newTable(), messages: newTable()}}
}

// unparsed adds the place to a syntax error in the event that begins on line.
func (b *builder) unparsed(line int, err error) error {
	if err != nil && line == b.previous.line {
		return fmt.Errorf("jepsen: line %d, after :index %d: %w", line, max(b.previous.index, ^b.previous.index), err)
	}
	return atLine(line, err)
}

// locate returns the place of the next event.
func (b *builder) locate(e *event) place {
	at := place{line: e.line, index: ^b.events}
	// Jepsen gives the index -1 to events that it has not numbered.
	if index, ok := natural(e.index); ok {
		at.index, b.indexed = index, true
	}
	if b.events > 0 && at.index >= 0 && at.index <= b.previous.index {
		b.unordered = true
		b.notes.add(at, ":index %d follows :index %d; the order of events is taken from the file, and operations are named by their lines", at.index, b.previous.index)
	}
	b.sharedLines = b.sharedLines || at.line == b.previous.line
	b.events++
	b.previous = at
	return at
}

func isNemesis(process []byte) bool { return string(bare(process)) == "nemesis" }

// add takes the next event of the file.
func (b *builder) add(e *event) error {
	at := b.locate(e)
	if isNemesis(e.process) {
		return nil
	}
	outcome, err := e.outcome()
	if err != nil {
		return b.at(at, err)
	}
	if len(e.function) > 0 && form(e.function[:1]).isComposite() {
		return b.errorf(at, ":f is %s, but a keyword such as :read is expected", form(e.function))
	}
	b.clock++
	op := operation{
		invoked: at, completed: at, call: b.clock, result: null, outcome: history.Unknown,
		function: b.functions.number(bare(e.function)), process: b.processes.number(e.process), key: b.keys.number(e.key),
		final: string(e.final) == "true",
	}
	op.callTime, _ = natural(e.time) // for people only
	if int(op.process) >= len(b.running) {
		b.running = append(b.running, running{}, running{})
	}
	if outcome == 0 {
		op.argument = b.values.keep(e.value)
		b.doubts.observe(b.File, e, &op)
		return b.invoke(b.push(op))
	}
	op.outcome, op.ret, op.returnTime = outcome, op.call, op.callTime
	return b.complete(e, &op)
}

// outcome returns the outcome of a completion, or 0 for an invocation.
func (e *event) outcome() (history.Outcome, error) {
	switch string(bare(e.kind)) {
	case "invoke":
		return 0, nil
	case "ok":
		return history.OK, nil
	case "fail":
		return history.Failed, nil
	case "info":
		return history.Unknown, nil
	}
	switch {
	case !isMissing(e.kind):
		return 0, fmt.Errorf(":type is %s, known are :invoke, :ok, :fail and :info", form(e.kind))
	case slices.ContainsFunc(e.others, func(name []byte) bool { return string(name) == "valid?" }):
		return 0, errors.New("this is the result of Jepsen's analysis: use the history.edn beside it")
	}
	return 0, errors.New("the operation has no :type; known are :invoke, :ok, :fail and :info")
}

func (b *builder) invoke(op *operation) error {
	if b.orphan != nil {
		return b.neverBegan(b.orphan)
	}
	b.invocations = true
	if op.process == 0 {
		return b.anonymous.invoke(b.File, op)
	}
	r := &b.running[op.process]
	if r.op != nil {
		if b.function(r.op) != "drain" || b.function(op) != "dequeue" {
			return b.errorf(op.invoked, "process %s begins an operation before the one before has ended, which began on %s: give each client a :process of its own",
				form(b.processes.texts[op.process]), b.where(r.op.invoked))
		}
		r.drain, r.op.itemized = r.op, true
	}
	r.op = op
	return nil
}

// complete pairs a completion, which is given as an operation of its own, with its invocation.
func (b *builder) complete(e *event, end *operation) (err error) {
	r := &b.running[end.process]
	op := r.op
	if r.drain != nil && end.function == r.drain.function {
		op, r.drain = r.drain, nil // The outcome of a dequeue that is still open remains unknown.
	}
	r.op, r.drain = r.drain, nil
	if op != nil && string(e.value) == string(op.argument) {
		end.result = op.argument
	} else {
		end.result = b.values.keep(e.value)
	}
	if end.process == 0 {
		if op, err = b.anonymous.complete(b.File, end); err != nil {
			return err
		}
	}
	if op == nil && b.isFault(e, end) {
		b.notes.add(end.completed, "the :info of :%s has no invocation and no numbered :process, so it is taken for an event of a nemesis", form(b.function(end)))
		return nil
	}
	if end.outcome != history.OK && !isMissing(e.cause) {
		end.message = b.messages.number([]byte(shorten(string(e.cause), 400)))
	}
	b.doubts.observe(b.File, e, end)
	if op == nil {
		return b.adopt(*end)
	}
	return b.join(op, end)
}

// isFault reports whether a completion without an invocation comes from a nemesis that has another
// name than :nemesis.
func (b *builder) isFault(e *event, end *operation) bool {
	return end.outcome == history.Unknown && !isDigits(e.process) && end.function != 0 &&
		!isClientFunction(b.function(end)) && !isTransaction(end.result)
}

// join adds a completion to its operation.
func (b *builder) join(op, end *operation) error {
	switch {
	case differ(op.function, end.function):
		return b.errorf(end.completed, "the completion has :f :%s, but its invocation on %s has :f :%s",
			form(b.function(end)), b.where(op.invoked), form(b.function(op)))
	case differ(op.key, end.key):
		return b.errorf(end.completed, "the completion has :key %s, but its invocation on %s has :key %s",
			form(b.keys.texts[end.key]), b.where(op.invoked), form(b.keys.texts[op.key]))
	}
	op.function, op.key, op.final = cmp.Or(op.function, end.function), cmp.Or(op.key, end.key), op.final || end.final
	op.completed, op.ret, op.returnTime = end.completed, end.ret, end.returnTime
	op.outcome, op.result, op.message = end.outcome, end.result, end.message
	return nil
}

// differ reports whether two events both have a field, with different values.
func differ(a, b uint32) bool { return a != b && a != 0 && b != 0 }

// adopt takes a completion without an invocation, which is valid if the file has no invocations.
func (b *builder) adopt(end operation) error {
	if b.invocations {
		return b.neverBegan(&end)
	}
	end.argument, end.lane = end.result, uint32(b.count)
	if l := b.latest; l == nil || l.process != end.process || l.function != end.function || l.result != end.result {
		b.repeats = 0
	}
	b.latest = b.push(end)
	b.orphan = cmp.Or(b.orphan, b.latest)
	b.repeats++
	if b.repeats > maxRepeats {
		return b.neverBegan(b.orphan)
	}
	return nil
}

func (b *builder) neverBegan(end *operation) error {
	if end.process == 0 {
		return b.errorf(end.completed, "the completion has no :process, and no open invocation without a :process matches it: give each client a number of its own")
	}
	return b.errorf(end.completed, "process %s ends an operation that it never began: the history may lack its beginning, or the :invoke has another :process", form(b.processes.texts[end.process]))
}

// finish returns the file after its last event.
func (b *builder) finish() (*File, error) {
	if b.orphan != nil {
		// The file does not say when an operation began, so each may have begun before all others
		// ended.
		for op := range b.operations() {
			op.ret += b.clock
		}
		b.notes.add(b.orphan.completed, "the history has no invocations, so all operations are taken to overlap, and their order in time is not checked")
	}
	if err := b.doubts.conclude(b.File); err != nil {
		return nil, err
	}
	return b.File, nil
}
