package checker

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"path"
	"runtime"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/objects"
)

// The models that the package objects does not have.
const (
	registerModel objects.Model = "register"
	customModel   objects.Model = "custom"
)

// kind is a method of History that begins an operation.
type kind struct {
	model objects.Model
	// action is the name of the operation in the package objects, if its model is there.
	action objects.Action
	effect effect
}

// effect is what an operation does to its object.
type effect uint8

const (
	// reads returns something about the object. A dequeue counts as a read.
	reads effect = iota + 1
	// writes stores something that a read should find.
	writes
	// removes takes something away.
	removes
)

var (
	kindFirst    = &kind{model: registerModel}
	kindGet      = &kind{model: registerModel, effect: reads}
	kindPut      = &kind{model: registerModel, effect: writes}
	kindDelete   = &kind{model: registerModel, effect: removes}
	kindSwap     = &kind{model: registerModel, effect: writes}
	kindCreate   = &kind{model: registerModel, effect: writes}
	kindAdd      = &kind{objects.Counter, objects.Add, writes}
	kindCount    = &kind{objects.Counter, objects.Count, reads}
	kindInsert   = &kind{objects.Set, objects.Insert, writes}
	kindRemove   = &kind{objects.Set, objects.Remove, removes}
	kindContains = &kind{objects.Set, objects.Contains, reads}
	kindMembers  = &kind{objects.Set, objects.Members, reads}
	kindEnqueue  = &kind{objects.Queue, objects.Enqueue, writes}
	kindDequeue  = &kind{objects.Queue, objects.Dequeue, reads}
	kindDrain    = &kind{objects.Queue, objects.Drain, reads}
	kindLock     = &kind{objects.Lock, objects.Acquire, reads}
	kindUnlock   = &kind{objects.Lock, objects.Release, removes}
	kindAppend   = &kind{objects.List, objects.Append, writes}
	kindList     = &kind{objects.List, objects.Read, reads}
	kindTransfer = &kind{objects.Bank, objects.Transfer, writes}
	kindBalances = &kind{objects.Bank, objects.Balances, reads}
	kindDo       = &kind{model: customModel, effect: reads}
	kindTx       = &kind{}
)

// operation is an operation, a transaction or a statement of a transaction, as the test recorded
// it.
type operation struct {
	*kind
	// object is the key, or the name of the object.
	object string
	// value is the value to write or to look for, or the source account of a transfer. operand is
	// the value that a compare-and-set expects, or the destination account.
	value, operand string
	// deletes marks a compare-and-set whose new value is nil.
	deletes bool
	// amount is the argument of Add or Transfer.
	amount int64
	// input is the argument of Do.
	input any
	// statements are the parts of a transaction.
	statements []*operation
	// final marks a final read.
	final bool
	// site is the program counter at which the test began the operation.
	site uintptr

	// call and ret are event numbers. ret is 0 until the test reports the end of the operation.
	call, ret int64
	err       error
	result
}

// result is what an operation returned. Its zero value means that nothing was found.
type result struct {
	// yes is set if a value was found or a condition held.
	yes bool
	// missing is set if a Delete found no key.
	missing bool
	// text, texts and number are what a read returned.
	text   string
	texts  []string
	number int64
	// output is the output of Do, or the []objects.Account of Balances.
	output any
}

// errNotApplied marks errors that rule out an effect.
type errNotApplied struct{ error }

func (e errNotApplied) Unwrap() error { return e.error }

// NotApplied wraps an error to record that the operation has not taken effect and never will. It
// returns nil for nil.
func NotApplied(err error) error {
	if err == nil {
		return nil
	}
	return errNotApplied{err}
}

func isNotApplied(err error) bool {
	_, ok := errors.AsType[errNotApplied](err)
	return ok
}

func (op *operation) outcome() history.Outcome {
	switch {
	case op.ret == 0, op.err != nil && !isNotApplied(op.err):
		return history.Unknown
	case op.err != nil:
		return history.Failed
	case (op.kind == kindSwap || op.kind == kindCreate) && !op.yes:
		// The value that the key had instead is not known, so all that is left is that the
		// operation wrote nothing.
		return history.Failed
	}
	return history.OK
}

// returned is the event by which the operation had taken effect, if it ever did.
func (op *operation) returned() int64 {
	if op.outcome() == history.Unknown {
		return history.Never
	}
	return op.ret
}

// place returns the file and line at which the test began the operation.
func (op *operation) place() string {
	frame, _ := runtime.CallersFrames([]uintptr{op.site}).Next()
	return fmt.Sprintf("%s:%d", path.Base(frame.File), frame.Line)
}

// placeOfCall returns the place of the operation with the given call. ops are sorted by call.
func placeOfCall(ops []*operation, call int64) string {
	i, found := slices.BinarySearchFunc(ops, call, func(op *operation, call int64) int { return cmp.Compare(op.call, call) })
	if !found {
		return ""
	}
	return ops[i].place()
}

// leaves yields each single operation and each statement, together with the operation or the
// transaction that determines its outcome and its interval.
func leaves(ops []*operation) iter.Seq2[*operation, *operation] {
	return func(yield func(op, unit *operation) bool) {
		for _, op := range ops {
			if op.kind != kindTx && !yield(op, op) {
				return
			}
			for _, s := range op.statements {
				if !yield(s, op) {
					return
				}
			}
		}
	}
}

// recordedValues yields the address of every value in the operations.
func recordedValues(ops []*operation) iter.Seq[*string] {
	return func(yield func(*string) bool) {
		for op := range leaves(ops) {
			for _, v := range [...]*string{&op.value, &op.operand, &op.text} {
				// Most of these fields are unused, and must not count as the string "".
				if *v != "" && !yield(v) {
					return
				}
			}
			for i := range op.texts {
				if !yield(&op.texts[i]) {
					return
				}
			}
		}
	}
}

// cloneAll copies operations, so that a check can read them while clients are still running.
func cloneAll(ops []*operation) []*operation {
	copies, pointers := make([]operation, len(ops)), make([]*operation, len(ops))
	for i, op := range ops {
		copies[i], pointers[i] = *op, &copies[i]
		if op.statements != nil {
			copies[i].statements = cloneAll(op.statements)
		}
	}
	return pointers
}
