package txn

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
)

// meanings describes each anomaly in plain words.
var meanings = map[Anomaly]string{
	G0:                "transactions overwrote each other in different orders",
	G1a:               "a read saw a failed transaction",
	G1b:               "a read saw the middle of a transaction",
	G1c:               "transactions read each other's writes in a cycle",
	GSingle:           "a transaction missed a part of what came before it",
	GNonadjacent:      "transactions saw other transactions in different orders",
	G2:                "transactions missed each other's effects",
	LostUpdate:        "two transactions overwrote the same version of a key",
	Internal:          "a read contradicts its own transaction",
	NeverWritten:      "a read saw what nobody wrote",
	WrongVersion:      "versions contradict the values",
	IncompatibleLists: "the elements of a list have no single order",
	Duplicate:         "a list has an element too often",
	NoOrder:           "no order of the transactions explains their reads",
}

// Explain describes a finding in a few lines: the anomaly, the transactions, and why each
// transaction of a cycle precedes the next.
func Explain(h *history.History, f *Finding) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s", f.Name(), f.Meaning())
	for _, id := range slices.Concat(f.Transactions, f.Related) {
		fmt.Fprintf(&b, "\n  %s", Describe(h, id))
	}
	for _, why := range f.Because {
		fmt.Fprintf(&b, "\n  - %s", why)
	}
	if f.Whole > 0 {
		fmt.Fprintf(&b, "\n  - %s", f.withoutRealTime())
	}
	if f.Note != "" {
		fmt.Fprintf(&b, "\n  %s", f.Note)
	}
	if len(f.Because) == 0 {
		fmt.Fprintf(&b, "\n  - %s", strings.TrimPrefix(f.Message, f.Name()+": "))
	}
	return b.String()
}

// maxShown bounds how many operations of a transaction, and pairs of a scan, are shown.
const maxShown = 8

// Describe formats a transaction or a single operation in one line.
func Describe(h *history.History, id history.OpID) string {
	if i := slices.IndexFunc(h.Operations, func(op history.Operation) bool { return op.ID == id }); i >= 0 {
		return fmt.Sprintf("operation %s, %s", h.Ref(id), linear.Describe(&h.Operations[i]))
	}
	i := slices.IndexFunc(h.Transactions, func(t history.Transaction) bool { return t.ID == id })
	if i < 0 {
		return fmt.Sprintf("transaction %d is not in the history", id)
	}
	t := &h.Transactions[i]
	ops := make([]string, 0, maxShown+1)
	for i := range t.Ops {
		if i == maxShown {
			ops = append(ops, fmt.Sprintf("%d more", len(t.Ops)-i))
			break
		}
		ops = append(ops, describeOp(&t.Ops[i], t.Outcome))
	}
	s := "transaction " + h.Ref(id)
	if t.Client != 0 || len(h.Positions) > 0 { // 0 means "not recorded", except in a Jepsen history
		s += fmt.Sprintf(", client %d", t.Client)
	}
	s += ": " + strings.Join(ops, ", ")
	if t.Outcome != history.OK {
		s += " -> " + t.Outcome.String()
	}
	return s
}

func describeOp(op *history.TxnOp, outcome history.Outcome) string {
	s := op.Kind.String() + " " + quote(op.Key)
	switch {
	case op.Kind.CarriesValue():
		return s + " " + quote(op.Value)
	case outcome != history.OK, op.Kind == history.Erase && (op.Found || op.FoundUnknown):
		return s
	case op.Kind == history.Scan:
		pairs := make([]string, 0, maxShown+1)
		for i := range op.Pairs {
			if i == maxShown {
				pairs = append(pairs, fmt.Sprintf("%d more", len(op.Pairs)-i))
				break
			}
			p := &op.Pairs[i]
			pairs = append(pairs, quote(p.Key)+" = "+describeItem(&item{value: p.Value, list: p.List}))
		}
		return s + " = {" + strings.Join(pairs, ", ") + "}"
	case !op.Found:
		return s + " = missing"
	}
	return s + " = " + describeItem(&item{value: op.Value, list: op.List})
}
