package jepsen

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"olympos.io/encoding/edn"

	"github.com/holdfastdb/holdfast/checker/history"
)

// txnFunction is the :f of transactions, as Elle checks them.
const txnFunction = "txn"

// microKind returns the kind of a micro-operation by the name that Elle or Knossos gives it, or 0.
func microKind(function form) history.Kind {
	switch function.name() {
	case "r", "read":
		return history.Get
	case "w", "write":
		return history.Put
	case "append":
		return history.Append
	}
	return 0
}

// isMicroOp reports whether a form is a micro-operation such as [:append 5 1] or [:r 5].
func isMicroOp(f form) bool {
	items, n := f.unpack()
	return (n == 2 || n == 3) && microKind(items[0]) != 0
}

// isMicroOps reports whether a value is a vector that begins with a micro-operation.
func isMicroOps(value form) bool {
	if !strings.HasPrefix(string(value), "[[") {
		return false
	}
	first, _ := value.inside().cut()
	return isMicroOp(first)
}

// splitTransaction returns the key and the micro-operations of [key micro-operations]. For any
// other value it returns "" and the value.
func splitTransaction(value form) (key, ops form) {
	if strings.HasSuffix(string(value), "]]") && !isMicroOps(value) {
		if key, ops, ok := value.pair(); ok && (ops == "[]" || isMicroOps(ops)) {
			return key, ops
		}
	}
	return "", value
}

// isTransaction reports whether a value has micro-operations. Elle's examples have no :f, and
// workloads such as long-fork have :read and :write, so the function does not identify the model.
func isTransaction(value form) bool {
	_, ops := splitTransaction(value)
	return isMicroOps(ops)
}

func (f *File) isTransaction(op *operation) bool {
	return f.function(op) == txnFunction || isTransaction(op.argument) || op.outcome == history.OK && isTransaction(op.result)
}

// hasTransactions reports whether any operation is a transaction.
func (f *File) hasTransactions() bool {
	for op := range f.operations() {
		if f.isTransaction(op) {
			return true
		}
	}
	return false
}

// transactions converts a history of transactions.
func (r *reader) transactions() ([]string, error) {
	begin := func() {
		r.h.Transactions, r.h.Positions = slices.Grow(r.h.Transactions[:0], r.count), slices.Grow(r.h.Positions[:0], r.count)
	}
	var buffer []history.TxnOp
	return r.run(begin, func(op *operation) (err error) {
		if !r.isTransaction(op) && !r.isEmptyTransaction(op) {
			return r.foreign(op, "other operations are transactions, and either all are :txn, or none")
		}
		if buffer, err = r.microOps(op, buffer[:0]); err != nil {
			return err
		}
		r.h.Transactions = append(r.h.Transactions, history.Transaction{
			ID: r.nextID(op), Client: r.client(op),
			Call: op.call, Return: op.returned(), CallTime: op.callTime, ReturnTime: op.returnTime,
			Outcome: op.outcome, Error: r.messages.texts[op.message], Ops: append([]history.TxnOp(nil), buffer...),
		})
		return nil
	})
}

// isEmptyTransaction reports whether an operation without micro-operations belongs in a history of
// transactions: its value is [], or it is a read of all keys that has ended without a result.
func (r *reader) isEmptyTransaction(op *operation) bool {
	if op.outcome == history.OK {
		return op.result == "[]"
	}
	function := r.function(op)
	return op.argument == "[]" || op.argument == null && op.ret != 0 && isRead(function)
}

// microOps appends the operations of a transaction to ops, with what its reads have found if it
// succeeded.
func (r *reader) microOps(op *operation, ops []history.TxnOp) ([]history.TxnOp, error) {
	value, at, answered := op.argument, op.invoked, op.outcome == history.OK
	if answered || value == null && isTransaction(op.result) {
		value, at = op.result, op.completed
	}
	if value == null && !answered && isRead(r.function(op)) {
		return ops, nil
	}
	key, value := splitTransaction(value)
	if !value.isVector() {
		return nil, r.errorf(at, "the :value of a :txn must be a list such as [[:append 5 1] [:r 6 nil]], not %s", value)
	}
	if value == "[]" {
		return ops, nil
	}
	if r.first == nil {
		r.tuples = key != ""
	} else if r.tuples != (key != "") {
		return nil, r.errorf(at, "of this transaction and the one on %s, only one has the form [key micro-operations]: give every transaction a key, or none", r.where(r.first.invoked))
	}
	scope, err := r.scope(op, key)
	if err != nil {
		return nil, err
	}
	if op.key != 0 && op == r.first {
		r.notes.add(op.invoked, "transactions with different :key fields are taken to share no data")
	}
	for item := range value.items() {
		micro, informative, err := r.microOp(item, scope, answered)
		if err != nil {
			return nil, r.at(at, err)
		}
		if informative {
			ops = append(ops, micro)
		}
	}
	return ops, nil
}

// microOp converts a micro-operation. It is not informative if it is a read whose result is
// missing.
func (r *reader) microOp(item, scope form, answered bool) (op history.TxnOp, informative bool, err error) {
	items, n := item.unpack()
	if n == 2 || n == 3 {
		if op.Kind = microKind(items[0]); op.Kind == 0 {
			return op, false, fmt.Errorf("%s is not known in transactions, only :r, :w and :append", items[0])
		}
	}
	key, value := items[1], items[2]
	switch {
	case n != 3 && op.Kind != history.Get:
		return op, false, fmt.Errorf("%s is not an operation of a transaction: [:r key value], [:w key value] or [:append key value] is expected", item)
	case key == null:
		return op, false, errors.New("the key is nil")
	case scope != "":
		key = "[" + scope + " " + key + "]"
	}
	if op.Key, err = r.keyText(key); err != nil {
		return op, false, err
	}
	switch {
	case op.Kind == history.Get && !answered:
	case op.Kind == history.Get && n == 2:
		return op, false, nil
	case op.Kind == history.Get:
		err = r.found(&op, value)
		return op, op.Found || !r.NilIsUnknown, err
	case op.Kind == history.Put && value == null:
		op.Kind, op.FoundUnknown = history.Erase, answered
	default:
		op.Value, err = r.valueTexts.scalar(value)
	}
	return op, true, err
}

// found sets what a read has found: a value, or a list. An empty list is the same as none.
func (r *reader) found(op *history.TxnOp, value form) (err error) {
	switch {
	case value.isSet() && strings.Contains(string(value), " "):
		return fmt.Errorf("a transaction read the set %s, but lists need the order of their elements: record a vector", value)
	case value.hasElements():
		op.List, err = r.list(value, r.valueTexts.scalar)
		op.Found = len(op.List) > 0
	case value != null:
		op.Found = true
		op.Value, err = r.valueTexts.scalar(value)
	}
	return err
}

// microOps writes the operations of a transaction, without keys that are left out.
func (w *writer) microOps(t *history.Transaction, answered bool) [][]any {
	ops := [][]any{}
	for i := range t.Ops {
		op := &t.Ops[i]
		key := fromBytes(op.Key)
		switch {
		case op.Kind == history.Scan, w.left[op.Key]:
		case op.Kind == history.Put:
			ops = append(ops, []any{edn.Keyword("w"), key, fromBytes(op.Value)})
		case op.Kind == history.Append:
			ops = append(ops, []any{edn.Keyword("append"), key, fromBytes(op.Value)})
		case !answered || !op.Found: // also a delete that found nothing
			ops = append(ops, []any{edn.Keyword("r"), key, nil})
		case len(op.List) > 0:
			list := make([]string, len(op.List))
			for j, e := range op.List {
				list[j] = fromBytes(e)
			}
			ops = append(ops, []any{edn.Keyword("r"), key, list})
		default:
			ops = append(ops, []any{edn.Keyword("r"), key, fromBytes(op.Value)})
		}
	}
	return ops
}
