package checker

import (
	"cmp"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/objects"
)

// toHistory converts operations on keys and lists, and transactions. The ID of each is its index
// plus 1.
func toHistory(ops []*operation) *history.History {
	singles := 0
	for _, op := range ops {
		if op.model == registerModel {
			singles++
		}
	}
	h := &history.History{
		Operations:   make([]history.Operation, 0, singles),
		Transactions: make([]history.Transaction, 0, len(ops)-singles),
	}
	for i, op := range ops {
		id := history.OpID(i + 1)
		switch {
		case op.deletes:
			h.Transactions = append(h.Transactions, toConditionalDelete(id, op))
		case op.model == registerModel:
			h.Operations = append(h.Operations, toRegisterOperation(id, op))
		default:
			h.Transactions = append(h.Transactions, toTransaction(id, op))
		}
	}
	return h
}

// key returns the key of an operation. The package history has no empty keys.
func (op *operation) key() string { return cmp.Or(op.object, "(no name)") }

func toRegisterOperation(id history.OpID, op *operation) history.Operation {
	out := history.Operation{
		ID: id, Call: op.call, Return: op.returned(), Outcome: op.outcome(),
		Input: history.Input{Key: op.key(), Value: op.value},
	}
	ok := out.Outcome == history.OK
	switch {
	case op.kind == kindGet:
		out.Kind, out.Result.Found, out.Result.Value = history.Get, op.yes, op.text
	case op.kind == kindDelete:
		out.Kind, out.Result.FoundUnknown = history.Erase, ok && !op.missing
	case op.kind == kindSwap:
		out.Kind, out.ExpectValue, out.Result.Swapped = history.CASValue, op.operand, ok
	case op.kind == kindCreate:
		out.Kind, out.Result.Swapped = history.PutIfAbsent, ok
	case op.kind == kindFirst && op.missing:
		out.Kind, out.Result.FoundUnknown = history.Erase, true
	default:
		out.Kind = history.Put
	}
	return out
}

// toConditionalDelete converts a compare-and-set that writes nil. The package history has no such
// operation, so it becomes a transaction that reads the expected value and deletes the key.
func toConditionalDelete(id history.OpID, op *operation) history.Transaction {
	t := history.Transaction{ID: id, Call: op.call, Return: op.returned(), Outcome: op.outcome()}
	held, exists := t.Outcome == history.OK, op.kind == kindSwap
	if held {
		t.Ops = append(t.Ops, history.TxnOp{Kind: history.Get, Key: op.key(), Found: exists, Value: op.operand})
	}
	if exists {
		t.Ops = append(t.Ops, history.TxnOp{Kind: history.Erase, Key: op.key(), FoundUnknown: held})
	}
	return t
}

// toTransaction converts a transaction, or a single operation on a list.
func toTransaction(id history.OpID, op *operation) history.Transaction {
	t := history.Transaction{ID: id, Call: op.call, Return: op.returned(), Outcome: op.outcome()}
	committed := t.Outcome == history.OK
	for s := range leaves([]*operation{op}) {
		// A read without a result says nothing, and a rejected write is not part of the commit.
		if s.effect == reads && s.outcome() != history.OK || t.Outcome != history.Failed && s.outcome() == history.Failed {
			continue
		}
		out := history.TxnOp{Kind: history.Get, Key: s.key(), Value: s.value}
		switch {
		case s.kind == kindPut:
			out.Kind = history.Put
		case s.kind == kindAppend:
			out.Kind = history.Append
		case s.kind == kindDelete && !s.missing:
			out.Kind, out.FoundUnknown = history.Erase, committed
		case committed: // a read, or a Delete that found no key and therefore only read it
			out.Found, out.Value, out.List = s.yes || len(s.texts) > 0, s.text, s.texts
		}
		t.Ops = append(t.Ops, out)
	}
	return t
}

// toObjectOperations converts the operations of one model, without those that had no effect.
func toObjectOperations(ops []*operation) []objects.Operation {
	out := make([]objects.Operation, 0, len(ops))
	for _, op := range ops {
		o := objects.Operation{
			Object: op.object, Action: op.action, Call: op.call, Return: op.returned(), Final: op.final,
			Value: op.value, To: op.operand, Number: op.amount, Values: op.texts, Yes: op.yes,
		}
		if op.outcome() == history.Failed {
			if len(op.texts) == 0 {
				continue
			}
			o.Return = objects.Never // a drain that took some values before it failed
		}
		switch op.kind {
		case kindDequeue:
			o.Value = op.text
		case kindCount:
			o.Number = op.number
		case kindBalances:
			o.Accounts, _ = op.output.([]objects.Account)
		}
		out = append(out, o)
	}
	return out
}
