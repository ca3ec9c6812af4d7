package jepsen

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"slices"

	"olympos.io/encoding/edn"

	"github.com/holdfastdb/holdfast/checker/history"
)

// Form is the checker that a history is written for.
type Form uint8

const (
	// Knossos: :read, :write and :cas of registers. A history of several keys has values [key
	// value], for jepsen.independent.
	Knossos Form = iota + 1
	// Elle: transactions for rw-register, or for list-append if the history has lists. Each value
	// must be written once, so keys with a delete that may have taken effect are left out.
	Elle
)

// Dropped counts what EDN cannot express.
type Dropped struct {
	// Stale reads, which are not linearizable.
	Stale int
	// Conditions on versions whose value is unknown; the writes remain.
	Conditions int
	// Keys are the keys left out for Elle.
	Keys int
	// Transactions, for Knossos, which knows only single operations.
	Transactions int
	// Scans counts the scans that were dropped from transactions, since Elle knows only keys.
	Scans int
}

// call is an operation or a transaction.
type call struct {
	id                   history.OpID
	call, ret            int64
	callTime, returnTime int64
	outcome              history.Outcome
	message              string
	op                   *history.Operation
	txn                  *history.Transaction
}

// calls are the operations and transactions that can be written.
func (w *writer) calls(h *history.History) (calls []call) {
	for i := range h.Operations {
		op := &h.Operations[i]
		switch {
		case op.Stale:
			w.dropped.Stale++
		case !w.left[op.Key]:
			calls = append(calls, call{op.ID, op.Call, op.Return, op.CallTime, op.ReturnTime, op.Outcome, op.Error, op, nil})
		}
	}
	for i := range h.Transactions {
		t := &h.Transactions[i]
		if w.form == Knossos {
			w.dropped.Transactions++
			continue
		}
		for j := range t.Ops {
			if t.Ops[j].Kind == history.Scan {
				w.dropped.Scans++
			}
		}
		calls = append(calls, call{t.ID, t.Call, t.Return, t.CallTime, t.ReturnTime, t.Outcome, t.Error, nil, t})
	}
	return calls
}

// step is an operation in EDN: the value before, if known, and the one it wrote.
type step struct {
	reads, writes bool
	// before and after are nil for an absent key.
	before, after *string
}

// absent stands for a missing value, because Knossos ignores a read of nil.
const absent = edn.Keyword("absent")

// Write writes a history.
func Write(to io.Writer, h *history.History, form Form) (Dropped, error) {
	w := writer{form: form, out: bufio.NewWriter(to), values: valuesOf(h), left: make(map[string]bool)}
	if form == Elle {
		w.leaveOut(h)
	}
	calls := w.calls(h)
	type at struct {
		event int64
		call  int
		end   bool
	}
	var order []at
	for i, c := range calls {
		order = append(order, at{c.call, i, false})
		if c.ret != history.Never {
			order = append(order, at{c.ret, i, true})
		}
	}
	slices.SortFunc(order, func(a, b at) int { return cmp.Compare(a.event, b.event) })
	if form == Knossos {
		if err := w.begin(h); err != nil {
			return w.dropped, err
		}
	}
	process := make([]int64, len(calls))
	for _, x := range order {
		c := &calls[x.call]
		kind := "invoke"
		switch {
		case !x.end:
			process[x.call] = w.process()
		case c.outcome == history.Failed:
			kind = "fail"
		default:
			kind = "ok"
		}
		if x.end {
			w.free = append(w.free, process[x.call])
		}
		if err := w.line(c, kind, process[x.call]); err != nil {
			return w.dropped, err
		}
	}
	// An unknown write may take effect at any time, so it ends after everything else.
	for i := range calls {
		if calls[i].ret == history.Never {
			if err := w.line(&calls[i], "info", process[i]); err != nil {
				return w.dropped, err
			}
		}
	}
	return w.dropped, w.out.Flush()
}

type writer struct {
	form Form
	// single: there is only one key.
	single  bool
	out     *bufio.Writer
	dropped Dropped
	values  map[version]string
	// left are the keys left out.
	left  map[string]bool
	index int
	// next is an unused process, free are idle ones.
	next int64
	free []int64
}

type version struct {
	key    string
	number uint64
}

// begin writes absent to each key that was seen without a value, since registers begin with nil.
func (w *writer) begin(h *history.History) error {
	keys := make(map[string]bool)
	var shown []string
	for i := range h.Operations {
		op := &h.Operations[i]
		if op.Stale {
			continue
		}
		s := w.step(op)
		lacks := s.reads && s.before == nil && (s.writes || op.Outcome == history.OK)
		if lacks && !keys[op.Key] {
			shown = append(shown, op.Key)
		}
		keys[op.Key] = keys[op.Key] || lacks
	}
	w.single = len(keys) == 1
	for _, key := range shown {
		for _, kind := range []string{"invoke", "ok"} {
			if err := w.event(kind, 0, "write", w.keyed(key, absent), 0, ""); err != nil {
				return err
			}
		}
	}
	return nil
}

// keyed adds the key to a value if needed.
func (w *writer) keyed(key string, value any) any {
	if w.single {
		return value
	}
	return []any{fromBytes(key), value}
}

// valuesOf returns the value of each version, as far as answers show it.
func valuesOf(h *history.History) map[version]string {
	values := make(map[version]string)
	for i := range h.Operations {
		op := &h.Operations[i]
		if op.Outcome != history.OK || op.Result.Version == 0 {
			continue
		}
		at := version{op.Key, op.Result.Version}
		if value, ok := op.Observed(); ok {
			values[at] = value
		} else if op.Wrote() && op.Kind != history.Erase {
			values[at] = op.Value
		}
	}
	return values
}

// leaveOut finds the keys that Elle cannot check: those where nil comes back, or a value is written
// twice, and values if there are lists.
func (w *writer) leaveOut(h *history.History) {
	written := make(map[[2]string]bool)
	lists := slices.ContainsFunc(h.Transactions, func(t history.Transaction) bool {
		return slices.ContainsFunc(t.Ops, func(op history.TxnOp) bool { return op.Kind == history.Append })
	})
	note := func(key, value string, kind history.Kind, erases bool) {
		again := kind.CarriesValue() && written[[2]string{key, value}]
		if again || erases || lists && kind.CarriesValue() && kind != history.Append {
			w.left[key] = true
		}
		if kind.CarriesValue() {
			written[[2]string{key, value}] = true
		}
	}
	for i := range h.Operations {
		op := &h.Operations[i]
		note(op.Key, op.Value, op.Kind, op.Kind == history.Erase && (op.Outcome == history.Unknown || op.Wrote() || op.Result.FoundUnknown))
	}
	for i := range h.Transactions {
		t := &h.Transactions[i]
		for j := range t.Ops {
			if op := &t.Ops[j]; op.Kind != history.Scan {
				note(op.Key, op.Value, op.Kind, op.Kind == history.Erase && t.Outcome != history.Failed && op.Writes(t.Outcome))
			}
		}
	}
	w.dropped.Keys = len(w.left)
}

func (w *writer) process() int64 {
	if n := len(w.free); n > 0 {
		p := w.free[n-1]
		w.free = w.free[:n-1]
		return p
	}
	w.next++
	return w.next - 1
}

// step converts an operation. An operation whose condition failed is a read.
func (w *writer) step(op *history.Operation) step {
	value := op.Value
	switch {
	case op.Kind == history.Get, op.Outcome == history.OK && op.Kind.Conditional() && !op.Result.Swapped,
		op.Outcome == history.OK && op.Kind == history.Erase && !op.Result.Found && !op.Result.FoundUnknown:
		s := step{reads: true}
		if op.Result.Found {
			found := op.Result.Value
			s.before = &found
		}
		return s
	case op.Kind == history.Put:
		return step{writes: true, after: &value}
	case op.Kind == history.Erase:
		return step{writes: true}
	case op.Kind == history.PutIfAbsent:
		return step{reads: true, writes: true, after: &value}
	case op.Kind == history.CASValue:
		expected := op.ExpectValue
		return step{reads: true, writes: true, before: &expected, after: &value}
	}
	if expected, known := w.values[version{op.Key, op.ExpectVersion}]; known {
		return step{reads: true, writes: true, before: &expected, after: &value}
	}
	return step{writes: true, after: &value}
}

func text(s *string) any {
	if s == nil {
		return nil
	}
	return fromBytes(*s)
}

func (w *writer) line(c *call, kind string, process int64) error {
	function, value := txnFunction, any(nil)
	if c.txn != nil {
		value = w.microOps(c.txn, kind == "ok")
	} else {
		s := w.step(c.op)
		if c.op.Kind == history.CASVersion && !s.reads && kind == "invoke" {
			w.dropped.Conditions++
		}
		if w.form == Elle {
			value = w.elle(c.op, &s, kind)
		} else {
			function, value = w.knossos(c.op, &s, kind)
		}
	}
	time, cause := c.callTime, ""
	if kind != "invoke" {
		time, cause = c.returnTime, c.message
	}
	if err := w.event(kind, process, function, value, time, cause); err != nil {
		return fmt.Errorf("jepsen: operation %d: %w", c.id, err)
	}
	return nil
}

func (w *writer) event(kind string, process int64, function string, value any, time int64, cause string) error {
	b, err := edn.Marshal(value)
	if err != nil {
		return err
	}
	message := ""
	if cause != "" {
		c, err := edn.Marshal(fromBytes(cause))
		if err != nil {
			return err
		}
		message = fmt.Sprintf(", :error %s", c)
	}
	_, err = fmt.Fprintf(w.out, "{:index %d, :type :%s, :process %d, :f :%s, :value %s, :time %d%s}\n", w.index, kind, process, function, b, time, message)
	w.index++
	return err
}

func (w *writer) knossos(op *history.Operation, s *step, kind string) (function string, value any) {
	told := func(s *string) any {
		if s == nil {
			return absent
		}
		return text(s)
	}
	switch {
	case s.reads && s.writes:
		function, value = "cas", []any{told(s.before), told(s.after)}
	case s.writes:
		function, value = "write", told(s.after)
	case kind == "ok":
		function, value = "read", told(s.before)
	default:
		function = "read"
	}
	return function, w.keyed(op.Key, value)
}

func (w *writer) elle(op *history.Operation, s *step, kind string) (txn [][]any) {
	if s.reads {
		read := []any{edn.Keyword("r"), fromBytes(op.Key), nil}
		if kind == "ok" {
			read[2] = text(s.before)
		}
		txn = append(txn, read)
	}
	if s.writes {
		txn = append(txn, []any{edn.Keyword("w"), fromBytes(op.Key), text(s.after)})
	}
	return txn
}
