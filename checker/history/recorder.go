package history

import (
	"fmt"
	"slices"
	"strings"
	"sync"
)

// Recorder records a history. It assigns event numbers in the order of its calls, so events must be
// reported in the order in which they happen (HIS-4). It is not safe for concurrent use; see
// SyncRecorder.
type Recorder struct {
	events       int64
	operations   []Operation
	transactions []Transaction
	entries      []entry // by id
	counts       [Unknown + 1]int
}

// entry is the index of an operation or a transaction in its slice.
type entry struct {
	position      int
	transactional bool
	completed     bool
}

// NewRecorder returns an empty recorder.
func NewRecorder() *Recorder { return &Recorder{} }

// Invoke records that a client is about to issue an operation, at a time in nanoseconds. It panics
// on an input that no client can issue, such as an empty key: the caller must check its inputs
// first.
func (r *Recorder) Invoke(client uint64, in Input, at int64) OpID {
	r.events++
	op := Operation{
		ID: OpID(len(r.entries) + 1), Client: client, Input: in,
		Call: r.events, Return: Never, CallTime: at, Outcome: Unknown,
	}
	if err := op.validate(); err != nil {
		panic(fmt.Sprintf("history: cannot record the operation: %v", err))
	}
	r.entries = append(r.entries, entry{position: len(r.operations)})
	r.operations = append(r.operations, op)
	r.counts[Unknown]++
	return op.ID
}

// InvokeTxn is Invoke for a transaction. The operations are what it may do, without results.
func (r *Recorder) InvokeTxn(client uint64, ops []TxnOp, at int64) OpID {
	r.events++
	t := Transaction{
		ID: OpID(len(r.entries) + 1), Client: client, Ops: requests(ops),
		Call: r.events, Return: Never, CallTime: at, Outcome: Unknown,
	}
	if err := t.validate(); err != nil {
		panic(fmt.Sprintf("history: cannot record the transaction: %v", err))
	}
	r.entries = append(r.entries, entry{position: len(r.transactions), transactional: true})
	r.transactions = append(r.transactions, t)
	r.counts[Unknown]++
	return t.ID
}

// Complete records how an operation ended, at a time in nanoseconds. The result is used only for
// the outcome OK, and the message only for the other outcomes. An operation that is never completed
// has the outcome Unknown. It panics if there is no such operation, if it was completed before, or
// if the result is not one that the operation can have.
func (r *Recorder) Complete(id OpID, outcome Outcome, result Result, message string, at int64) {
	op := &r.operations[r.open(id, false)]
	done := *op
	done.Outcome, done.ReturnTime = outcome, at
	if outcome == OK {
		done.Result = result
	} else {
		done.Error = strings.ToValidUTF8(message, "?")
		done.Result = Result{Node: result.Node, Partition: result.Partition, Index: result.Index}
	}
	if outcome != Unknown {
		r.events++
		done.Return = r.events
	}
	if err := done.validate(); err != nil {
		panic(fmt.Sprintf("history: cannot complete operation %d (%s): %v", id, op.Kind, err))
	}
	*op = done
	r.count(id, outcome)
}

// CompleteTxn is Complete for a transaction. With the outcome OK the operations are what it did,
// with results: only its reads, if a condition did not hold. Otherwise they are what it would have
// done; results are ignored, and nil keeps the operations of InvokeTxn.
func (r *Recorder) CompleteTxn(id OpID, outcome Outcome, ops []TxnOp, message string, at int64) {
	t := &r.transactions[r.open(id, true)]
	done := *t
	done.Outcome, done.ReturnTime = outcome, at
	if outcome != OK {
		done.Error = strings.ToValidUTF8(message, "?")
	}
	switch {
	case outcome == OK:
		done.Ops = slices.Clone(ops)
	case ops != nil:
		done.Ops = requests(ops)
	}
	if outcome != Unknown {
		r.events++
		done.Return = r.events
	}
	if err := done.validate(); err != nil {
		panic(fmt.Sprintf("history: cannot complete transaction %d: %v", id, err))
	}
	*t = done
	r.count(id, outcome)
}

// open returns the index of the operation or transaction that is about to be completed.
func (r *Recorder) open(id OpID, transactional bool) int {
	if id < 1 || int(id) > len(r.entries) || r.entries[id-1].transactional != transactional {
		what := map[bool]string{true: "transaction", false: "operation"}[transactional]
		panic(fmt.Sprintf("history: %s %d was never invoked", what, id))
	}
	if r.entries[id-1].completed {
		panic(fmt.Sprintf("history: operation %d was completed twice", id))
	}
	return r.entries[id-1].position
}

// count notes that an operation or a transaction has ended.
func (r *Recorder) count(id OpID, outcome Outcome) {
	r.entries[id-1].completed = true
	r.counts[Unknown]--
	r.counts[outcome]++
}

// Len is the number of operations and transactions invoked so far.
func (r *Recorder) Len() int { return len(r.entries) }

// Counts returns the number of operations and transactions with each outcome so far; pending ones
// are unknown.
func (r *Recorder) Counts() (ok, failed, unknown int) {
	return r.counts[OK], r.counts[Failed], r.counts[Unknown]
}

// History returns a copy of what was recorded so far under the header; operations still in flight
// have the outcome Unknown.
func (r *Recorder) History(h Header) *History {
	return &History{Header: h, Operations: slices.Clone(r.operations), Transactions: slices.Clone(r.transactions)}
}

// SyncRecorder is a Recorder that is safe for concurrent use, for runs against real processes. The
// lock makes the event numbers agree with real time: an Invoke that starts after a Complete
// returned has a higher number.
type SyncRecorder struct {
	mu       sync.Mutex
	recorder Recorder
}

// NewSyncRecorder returns an empty recorder.
func NewSyncRecorder() *SyncRecorder { return &SyncRecorder{} }

// Invoke is Recorder.Invoke.
func (r *SyncRecorder) Invoke(client uint64, in Input, at int64) OpID {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.recorder.Invoke(client, in, at)
}

// Complete is Recorder.Complete.
func (r *SyncRecorder) Complete(id OpID, outcome Outcome, result Result, message string, at int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.recorder.Complete(id, outcome, result, message, at)
}

// InvokeTxn is Recorder.InvokeTxn.
func (r *SyncRecorder) InvokeTxn(client uint64, ops []TxnOp, at int64) OpID {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.recorder.InvokeTxn(client, ops, at)
}

// CompleteTxn is Recorder.CompleteTxn.
func (r *SyncRecorder) CompleteTxn(id OpID, outcome Outcome, ops []TxnOp, message string, at int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.recorder.CompleteTxn(id, outcome, ops, message, at)
}

// Counts is Recorder.Counts.
func (r *SyncRecorder) Counts() (ok, failed, unknown int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.recorder.Counts()
}

// History is Recorder.History.
func (r *SyncRecorder) History(h Header) *History {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.recorder.History(h)
}
