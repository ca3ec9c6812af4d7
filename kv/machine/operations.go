package machine

import (
	"bytes"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// The operations of a command are executed in two steps. Evaluation changes nothing: it computes
// whatever depends on the state, and finds out whether the operation is possible. Only if all
// operations are possible are their effects applied, either at once or when a prepared transaction
// commits.
//
// This file says how each kind of operation is evaluated, and which effect it has. The rest of the
// package works with effects, apart from the code for leases and TTLs. A new kind needs a row in
// the table below, and its encoding in codec.go.

// effect is what an operation does once it has been evaluated.
type effect uint8

const (
	noEffect effect = iota
	// readsKey returns the key's value.
	readsKey
	// putsValue writes Op.Value under the key.
	putsValue
	// putsResult writes OpResult.Value, which evaluation has computed, under the key.
	putsResult
	deletesKey
	// updatesLease grants, renews or revokes Op.Lease, and does not touch the key.
	updatesLease
	// checksRange is only a condition, and returns nothing.
	checksRange
	// deletesRange deletes the keys of a range. No other operation is in the same command.
	deletesRange
)

// opSpec is one row of the table of operations.
type opSpec struct {
	effect effect
	// computed is set if what the operation writes depends on the state, so that the log entry
	// alone does not show it.
	computed bool
	// evaluate is nil if the operation is always possible and has nothing to compute. It sees the
	// state as the earlier operations of the command will leave it. If the operation is impossible,
	// it sets res.CondFailed.
	evaluate func(x *executor, earlier evaluated, op *kvop.Op, res *OpResult) error
}

// operations is opTable, for the code that looks up a row. As with commands, the indirection avoids
// an initialization cycle.
var operations []opSpec

func init() { operations = opTable[:] }

// opTable says how the machine executes each operation. It is indexed by kind.
var opTable = [...]opSpec{
	kvop.Put:         {effect: putsValue},
	kvop.Delete:      {effect: deletesKey},
	kvop.Get:         {effect: readsKey, evaluate: evaluateGet},
	kvop.Restore:     {effect: putsValue}, // only in CmdRestore, which the restorer executes itself
	kvop.Increment:   {effect: putsResult, computed: true, evaluate: evaluateIncrement},
	kvop.LeasedPut:   {effect: putsValue, evaluate: evaluateLeaseUse},
	kvop.GrantLease:  {effect: updatesLease, evaluate: evaluateLeaseUse},
	kvop.RenewLease:  {effect: updatesLease, evaluate: evaluateLeaseUse},
	kvop.RevokeLease: {effect: updatesLease, evaluate: evaluateLeaseUse},
	// Evaluation replaces an Expire that changes its key with a put, so one that remains does
	// nothing.
	kvop.Expire: {effect: noEffect, computed: true, evaluate: evaluateExpire},
	// Like all conditions, a range is checked before any operation is evaluated.
	kvop.CheckRange:  {effect: checksRange},
	kvop.DeleteRange: {effect: deletesRange, computed: true, evaluate: evaluateDeleteRange},
}

// evaluateGet looks up the TTL if the operation asks for it. The value is read when it is applied.
func evaluateGet(x *executor, earlier evaluated, op *kvop.Op, res *OpResult) (err error) {
	if op.Expiry {
		res.TTL, err = x.expiries.ttlAfter(earlier, op.Key)
	}
	return err
}

// evaluateIncrement computes the new value of the counter.
func evaluateIncrement(x *executor, earlier evaluated, op *kvop.Op, res *OpResult) error {
	current, err := x.readAfter(earlier, op.Key)
	if err != nil {
		return err
	}
	if sum, ok := Sum(&current, op.Delta); ok {
		res.Value = sum
	} else {
		*res = conditionFailed(current)
	}
	return nil
}

// evaluateLeaseUse checks that the operation's lease exists, or can be granted.
func evaluateLeaseUse(x *executor, earlier evaluated, op *kvop.Op, res *OpResult) error {
	if x.leases.allows(earlier, op) {
		return nil
	}
	current, err := x.readAfter(earlier, op.Key)
	*res = conditionFailed(current)
	return err
}

// evaluateExpire rewrites the operation into a put of the key's current value with the new TTL. It
// leaves the operation as it is if the key is missing, if op.If does not hold, or if there is no
// TTL to remove.
func evaluateExpire(x *executor, earlier evaluated, op *kvop.Op, res *OpResult) error {
	current, err := x.readAfter(earlier, op.Key)
	if err != nil || !current.Found {
		return err
	}
	res.Found = true
	remaining, err := x.expiries.ttlAfter(earlier, op.Key)
	if err != nil || !op.If.Holds(remaining, op.TTL) || remaining == 0 && op.TTL == 0 {
		return err
	}
	op.Kind, op.Value = kvop.LeasedPut, current.Value
	if op.TTL == 0 {
		op.Kind = kvop.Put
	}
	return nil
}

// conditionFailed returns the result of an operation that is impossible on a key in this state.
func conditionFailed(current OpResult) OpResult {
	current.CondFailed = true
	return current
}

// evaluated is a sequence of operations that have been evaluated, with their results so far.
//
// Code that gets a plain []kvop.Op can only know what an operation may do (kvop.Kind.Writes), and
// has to assume that an Expire writes its key. Code that gets an evaluated knows what each
// operation does: an Expire has either become a put, or has no effect.
type evaluated struct {
	ops     []kvop.Op
	results []OpResult
	// index may be nil.
	index *opIndex
}

// first returns the first n operations.
func (e evaluated) first(n int) evaluated { return evaluated{e.ops[:n], e.results, e.index} }

func (e evaluated) effect(i int) effect { return operations[e.ops[i].Kind].effect }

// puts reports whether operation i gives its key a value.
func (e evaluated) puts(i int) bool { return e.effect(i) == putsValue || e.effect(i) == putsResult }

// writes reports whether operation i puts or deletes its key.
func (e evaluated) writes(i int) bool { return e.puts(i) || e.effect(i) == deletesKey }

// value returns the value that operation i writes, which is nil for a delete.
func (e evaluated) value(i int) []byte {
	if e.effect(i) == putsResult {
		return e.results[i].Value
	}
	return e.ops[i].Value
}

// lastWrite returns the position of the last operation that writes key, or -1 if there is none.
func (e evaluated) lastWrite(key []byte) int {
	for i := e.searchStart(key, false); i >= 0; i-- {
		if e.writes(i) && bytes.Equal(e.ops[i].Key, key) {
			return i
		}
	}
	return -1
}
