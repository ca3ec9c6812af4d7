package history

import (
	"fmt"
	"math"
)

// Never is the Return of an operation whose outcome is unknown: it is later than all events.
const Never int64 = math.MaxInt64

// OpID names an operation of a history. Ids count from 1 in the order of invocation.
type OpID int64

// Kind is the kind of an operation.
type Kind uint8

// The kinds of operations. CASVersion, CASValue and PutIfAbsent are the conditional writes.
const (
	// Get reads the key.
	Get Kind = iota + 1
	// Put writes Value.
	Put
	// Erase deletes the key.
	Erase
	// CASVersion writes Value if the key's version is ExpectVersion.
	CASVersion
	// CASValue writes Value if the key's value is ExpectValue.
	CASValue
	// PutIfAbsent writes Value if the key is absent.
	PutIfAbsent
	// Append adds Value to the end of the list under the key. It occurs only in transactions.
	Append
	// Scan reads all keys with a prefix. It occurs only in transactions.
	Scan
)

var kindNames = [...]string{
	Get: "get", Put: "put", Erase: "erase",
	CASVersion: "cas_version", CASValue: "cas_value", PutIfAbsent: "put_if_absent",
	Append: "append", Scan: "scan",
}

// String is the kind's name in the file format.
func (k Kind) String() string {
	if k >= Get && k <= Scan {
		return kindNames[k]
	}
	return fmt.Sprintf("kind(%d)", uint8(k))
}

// single reports whether this kind can occur outside a transaction.
func (k Kind) single() bool { return k >= Get && k <= PutIfAbsent }

// transactional reports whether an operation of a transaction can be of this kind.
func (k Kind) transactional() bool { return k >= Get && k <= Scan && !k.Conditional() }

// Conditional reports whether the operation writes only under a condition.
func (k Kind) Conditional() bool { return k == CASVersion || k == CASValue || k == PutIfAbsent }

// CarriesValue reports whether the operation writes a value.
func (k Kind) CarriesValue() bool { return k == Put || k == Append || k.Conditional() }

// Outcome is how an operation ended (HIS-2).
type Outcome uint8

// The three outcomes.
const (
	// OK: the operation got a response, and the Result is valid.
	OK Outcome = iota + 1
	// Failed: not applied, and never will be.
	Failed
	// Unknown: may or may not have been applied, or be applied later.
	Unknown
)

var outcomeNames = [...]string{OK: "ok", Failed: "failed", Unknown: "unknown"}

// String is the outcome's name in the file format.
func (o Outcome) String() string {
	if o.valid() {
		return outcomeNames[o]
	}
	return fmt.Sprintf("outcome(%d)", uint8(o))
}

func (o Outcome) valid() bool { return o >= OK && o <= Unknown }

// Input is a client's request. Keys and values are arbitrary bytes held in strings.
type Input struct {
	Kind Kind
	// Key is at least one byte.
	Key string
	// Value is the value to write. Values should be unique within a key: checks are then faster,
	// and find and explain more.
	Value string
	// ExpectValue is the condition of CASValue.
	ExpectValue string
	// ExpectVersion is the condition of CASVersion: the version the key must have, at least 1.
	ExpectVersion uint64
	// Stale marks a Get that may return an old value. It is not checked for linearizability.
	Stale bool
}

// Result is the response to an operation with outcome OK.
type Result struct {
	// Found reports whether the key existed when the operation took effect. For a Get it means that
	// there is a value, and for an Erase that the key was deleted. For a conditional write that did
	// not swap, it means that Value and Version are the key's actual value and version.
	Found bool
	// FoundUnknown: the response to an Erase does not say whether there was something to remove.
	FoundUnknown bool
	// Swapped: the condition of a conditional write held, and it wrote.
	Swapped bool
	// Value is the value read, by a Get or by a conditional write that did not swap.
	Value string
	// Version is the version of the value that was read or, after a write that took effect, the new
	// version of the key. It is 0 if unknown, but is required for a CASVersion that found a
	// different version.
	Version uint64
	// Node is the node that responded, or 0.
	Node uint64
	// Partition and Index are the operation's witness: its position in the log of its partition.
	// Index 0 means that there is none.
	Partition uint64
	Index     uint64
}

// Operation is one operation of a history.
type Operation struct {
	ID OpID
	// Client is the process that issued the operation. It only groups operations for display: a
	// client may have several operations in flight.
	Client uint64
	Input
	// Call and Return are event numbers (HIS-1), at least 1. Return is Never exactly when the
	// outcome is Unknown.
	Call   int64
	Return int64
	// CallTime and ReturnTime are timestamps for display, in nanoseconds of the clock that the
	// header names. For an unknown outcome, ReturnTime is when the client gave up, or 0.
	CallTime   int64
	ReturnTime int64
	Outcome    Outcome
	// Error is the client's message for an outcome other than OK.
	Error  string
	Result Result
}

// Wrote reports whether the operation certainly changed its key.
func (op *Operation) Wrote() bool {
	if op.Outcome != OK {
		return false
	}
	switch {
	case op.Kind == Put:
		return true
	case op.Kind == Erase:
		return op.Result.Found
	case op.Kind.Conditional():
		return op.Result.Swapped
	}
	return false
}

// Offset returns the difference between the versions of writes and their log positions. It is the
// same for all writes of a store, and is 0 unless the store was restored from a backup with higher
// versions.
func Offset(ops []*Operation) uint64 {
	for _, op := range ops {
		if r := &op.Result; op.Wrote() && r.Index > 0 && r.Version >= r.Index {
			return r.Version - r.Index
		}
	}
	return 0
}

// Known returns the value and version that the key had, as far as the response shows: what was
// written, or what was read. ok is false if it shows neither.
func (in *Input) Known(r *Result) (known Result, ok bool) {
	if in.Kind == Erase {
		return Result{}, false
	}
	known = Result{Version: r.Version, Value: r.Value}
	if in.Kind == Put || r.Swapped {
		known.Value = in.Value
	}
	return known, true
}

// Observed returns the value that the operation saw, if any.
func (op *Operation) Observed() (value string, ok bool) {
	if op.Outcome != OK || !op.Result.Found {
		return "", false
	}
	if op.Kind == Get || (op.Kind.Conditional() && !op.Result.Swapped) {
		return op.Result.Value, true
	}
	return "", false
}

// History is a header with single operations and transactions, each in the order of their calls.
type History struct {
	Header       Header
	Operations   []Operation
	Transactions []Transaction
	// Positions has the position of the operation or transaction with ID i at index i-1. Only
	// histories that were converted from another format have positions, and Write omits them.
	Positions []Position
}
