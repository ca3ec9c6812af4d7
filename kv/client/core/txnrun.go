package core

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// The backoff after a conflict is random. Its upper bound starts at minConflictBackoff and doubles
// with each conflict until it reaches maxConflictBackoff.
const (
	minConflictBackoff = 2 * time.Millisecond
	maxConflictBackoff = 256 * time.Millisecond
)

// TxnSpec configures a TxnRun.
type TxnSpec struct {
	// Seed determines the backoff after conflicts, and the IDs of reservations.
	Seed uint64
	// Deadline is when the transaction gives up, or 0 for never. It is also the deadline of each
	// operation.
	Deadline env.Instant
	// Reserve lets a transaction that keeps conflicting reserve the keys that it reads, so that it
	// cannot starve. WallTime, in nanoseconds since the Unix epoch, is when the transaction begins.
	// The caller should then use TxnRun.Release, and Seed must differ between transactions.
	Reserve  bool
	WallTime int64
	// Copy lets a transaction that only reads retry on a copy of its reads, instead of reserving them
	// while its function runs. The caller must then use TxnRun.ToCopy.
	Copy bool
}

// TxnAction is what the caller of a TxnRun must do next.
type TxnAction uint8

const (
	// TxnExecute starts an attempt: run the transaction function from its beginning, on the new and
	// empty TxnRun.Tx. The function calls Read, ReadTTL and List as needed. Call Finish when it
	// returns.
	TxnExecute TxnAction = iota + 1
	// TxnRead fetches keys for the function: submit TxnStep.Op and pass its completion to
	// Completed.
	TxnRead
	// TxnResume continues the function after Read, ReadTTL or List. Unless the read failed, Tx now
	// knows the keys that the function asked for.
	TxnResume
	// TxnCommit applies the attempt's writes, on the condition that its reads are still current:
	// submit TxnStep.Op and pass its completion to Completed.
	TxnCommit
	// TxnValidate reads the attempt's keys again to check that they have not changed: submit
	// TxnStep.Op and pass its completion to Completed.
	TxnValidate
	// TxnBackOff discards the attempt, which conflicted with another write and had no effect: call
	// Begin at TxnStep.Until, or call Cancel.
	TxnBackOff
	// TxnDone ends the transaction with TxnRun.Result.
	TxnDone
)

// TxnStep is an instruction to the caller of a TxnRun.
type TxnStep struct {
	Action TxnAction
	// Op is the operation of TxnRead, TxnCommit and TxnValidate. The caller may set its Tag,
	// shorten its Deadline and, except for a commit or if it has a Reservation, set Follower.
	Op Op
	// Until is when TxnBackOff ends.
	Until env.Instant
}

// TxnResult is how a transaction ended. Unless Outcome is OK, exactly one of FuncErr,
// FailedCondition and Err is set.
type TxnResult struct {
	// Outcome is OK if the last attempt committed, or wrote nothing and read a consistent state. It
	// is Unknown if the last attempt's commit may have been applied, and Failed otherwise. Earlier
	// attempts never have an effect.
	Outcome Outcome
	// FuncErr is the error that the function returned.
	FuncErr error
	// FailedCondition is the first condition of Tx.Require that did not hold.
	FailedCondition *Item
	// Err is the error of an operation, or reports that the transaction was canceled or timed out.
	Err *Error
	// Attempts is how often the function was started.
	Attempts int
}

// TxnRun is the state machine of an optimistic transaction (CORE-27). It decides what to read, when
// to commit or validate, and whether and when to retry. The caller runs the transaction function
// and passes operations to a Core. Like Core, a TxnRun is single-threaded and deterministic, and it
// never blocks.
//
// The caller starts with Begin. Each call returns a step, which determines the next call:
//
//	step                             next call        possible next steps
//	(none yet), TxnBackOff           Begin            TxnExecute, TxnDone
//	TxnBackOff                       Cancel           TxnDone
//	TxnExecute, TxnResume            Read, ReadTTL    TxnRead, TxnResume
//	TxnExecute, TxnResume            List             TxnRead
//	TxnExecute, TxnResume            Finish           TxnCommit, TxnValidate, TxnDone
//	TxnRead                          Completed        TxnResume
//	TxnCommit                        Completed        TxnValidate, TxnBackOff, TxnDone
//	TxnValidate                      Completed        TxnBackOff, TxnDone
//
// ReadWithTTL may be called in place of Read. With TxnSpec.Reserve, Finish may also return
// TxnBackOff, and a TxnRead may fetch more keys than the function asked for. Those come last, and
// do not count as read.
//
// Any other call panics. To cancel the transaction while an operation is in progress, cancel that
// operation and pass its completion on as usual.
//
// If the outcome is OK, the transaction read the results of the TxnRead steps since the last
// TxnExecute, and wrote the items of the TxnCommit step, if that attempt had one.
type TxnRun struct {
	deadline env.Instant
	random   rand.PCG
	// backoff is the upper bound of the next backoff.
	backoff time.Duration
	// step is the last step that was returned.
	step    TxnStep
	attempt txnAttempt
	turn    txnTurn
	result  TxnResult
}

// txnAttempt is the state of one execution of the transaction function.
type txnAttempt struct {
	tx *Tx
	// requested is the number of keys in the current read that the function has asked for.
	requested int
	// copy is a finished transaction whose reads serve those of the attempt, or nil. usedCluster is
	// set once the attempt has submitted an operation.
	copy        *Tx
	usedCluster bool
	// void is set if the attempt must be repeated without a reservation.
	void bool
	// readErr is the error of the first read that failed.
	readErr *Error
	// commitFailed is set once the cluster has rejected the commit without applying it.
	commitFailed bool
	// funcErr is the function's error, and commitErr the reason why the cluster could not execute
	// an item of the commit. Either may be caused by inconsistent reads, so it is only reported
	// after the reads have been validated.
	funcErr   error
	commitErr *Error
}

// NewTxnRun returns a transaction that has not begun.
func NewTxnRun(spec TxnSpec) *TxnRun {
	r := &TxnRun{deadline: spec.Deadline, backoff: minConflictBackoff, step: TxnStep{Action: TxnBackOff}}
	r.turn = txnTurn{allowed: spec.Reserve, mayCopy: spec.Copy, since: spec.WallTime}
	r.random.Seed(spec.Seed, 0x74786e72756e)
	return r
}

// Begin starts the first attempt, or the next one after TxnBackOff. If the deadline has passed, it
// ends the transaction instead.
func (r *TxnRun) Begin(now env.Instant) TxnStep {
	r.expect("Begin", TxnBackOff)
	if r.deadline != 0 && r.deadline <= now {
		return r.giveUp(ReasonDeadline)
	}
	r.result.Attempts++
	r.turn.begin(now, &r.random, r.attempt.tx)
	r.attempt = txnAttempt{tx: &Tx{}}
	return r.next(TxnStep{Action: TxnExecute})
}

// Cancel ends the transaction, without effect, instead of starting another attempt.
func (r *TxnRun) Cancel() TxnStep {
	r.expect("Cancel", TxnBackOff)
	return r.giveUp(ReasonCanceled)
}

// Tx returns the state of the current attempt. The function uses it to get the values that it has
// read, to write, and to add conditions.
func (r *TxnRun) Tx() *Tx { return r.attempt.tx }

// Read makes the values of keys available to Tx.Get, and fetches those that the attempt has not yet
// read or written. If the attempt has incremented one of the keys, Read returns the error of Tx.Get
// together with TxnResume.
func (r *TxnRun) Read(keys ...[]byte) (TxnStep, error) {
	r.expect("Read", TxnExecute, TxnResume)
	return r.read(keys, false)
}

// ReadWithTTL is Read that also makes the TTLs of the keys available to Tx.TTL.
func (r *TxnRun) ReadWithTTL(keys ...[]byte) (TxnStep, error) {
	r.expect("ReadWithTTL", TxnExecute, TxnResume)
	return r.read(keys, true)
}

func (r *TxnRun) read(keys [][]byte, withTTL bool) (TxnStep, error) {
	var items []Item
	for _, key := range keys {
		known, err := r.attempt.tx.knows(key)
		if err != nil {
			return r.next(TxnStep{Action: TxnResume}), err
		}
		if withTTL {
			_, known = r.attempt.tx.TTL(key)
		}
		if !known && !r.attempt.readFromCopy(key, withTTL) {
			items = append(items, Item{Kind: Get, Key: key, ReadTTL: withTTL})
		}
	}
	if len(items) == 0 {
		return r.next(TxnStep{Action: TxnResume}), nil
	}
	r.attempt.requested = len(items)
	return r.submit(TxnRead, Op{Kind: MultiGet, Items: r.turn.withExpected(items)}), nil
}

// ReadTTL makes the TTL of key available to Tx.TTL, and fetches it if necessary.
func (r *TxnRun) ReadTTL(key []byte) TxnStep {
	r.expect("ReadTTL", TxnExecute, TxnResume)
	if _, known := r.attempt.tx.TTL(key); known || r.attempt.readFromCopy(key, true) {
		return r.next(TxnStep{Action: TxnResume})
	}
	return r.submit(TxnRead, Op{Kind: Get, Key: key, ReadTTL: true})
}

// Finish reports that the function has returned funcErr, which may be nil. If one of the attempt's
// reads failed, the transaction fails even if the function ignored that error.
func (r *TxnRun) Finish(funcErr error) TxnStep {
	r.expect("Finish", TxnExecute, TxnResume)
	a := &r.attempt
	a.funcErr = funcErr
	switch {
	case a.void:
		return r.backOff(r.turn.began)
	case a.readErr != nil && funcErr != nil:
		return r.fail(TxnResult{FuncErr: funcErr})
	case a.readErr != nil:
		return r.fail(TxnResult{Err: a.readErr})
	case funcErr == nil:
		if items := a.tx.Items(); items != nil {
			if r.turn.due() { // the commit would wait for another transaction, and then conflict
				return r.backOff(r.turn.began)
			}
			return r.submit(TxnCommit, Op{Kind: Batch, Items: items})
		}
	}
	return r.validate()
}

// Completed reports the completion of the operation of the last step.
func (r *TxnRun) Completed(now env.Instant, done *Completion) TxnStep {
	r.expect("Completed", TxnRead, TxnCommit, TxnValidate)
	r.turn.operationEnded(now)
	if r.turn.completed(&r.step, done) {
		r.attempt.void = true
	}
	switch {
	case r.step.Action == TxnRead:
		r.recordRead(done)
		return r.next(TxnStep{Action: TxnResume})
	case r.attempt.void:
		return r.backOff(now)
	case done.Err != nil:
		return r.end(TxnResult{Outcome: done.Outcome, Err: done.Err})
	case r.step.Action == TxnCommit:
		return r.committed(now, &done.Result)
	case done.Result.ConditionFailed: // a listed range has changed
		return r.backOff(now)
	}
	return r.validated(now, done.Result.Items)
}

// Result returns how the transaction ended. It is valid after TxnDone.
func (r *TxnRun) Result() TxnResult { return r.result }

func (r *TxnRun) recordRead(done *Completion) {
	a, op := &r.attempt, &r.step.Op
	switch {
	case done.Err != nil:
		a.readErr = cmp.Or(a.readErr, done.Err)
	case op.Kind == List:
		a.tx.lists.record(op.List, &done.Result)
	case op.ReadTTL:
		a.tx.ReadTTL(op.Key, &done.Result.ItemResult)
	default:
		for i := range a.requested {
			if it := &op.Items[i]; it.ReadTTL {
				a.tx.ReadTTL(it.Key, &done.Result.Items[i])
			} else {
				a.tx.Read(it.Key, &done.Result.Items[i])
			}
		}
	}
}

// committed handles the cluster's decision on the commit.
func (r *TxnRun) committed(now env.Instant, res *Result) TxnStep {
	a := &r.attempt
	switch {
	case !res.ConditionFailed:
		return r.end(TxnResult{Outcome: OK})
	case res.Message != "": // for example, an increment of a value that is not an integer
		a.commitErr = txnError(ReasonInvalid, res.Message)
	case len(a.tx.required) == 0: // only the condition of a read can have failed
		return r.backOff(now)
	}
	a.commitFailed = true
	return r.validate()
}

// validate reads the attempt's keys again, unless its reads cannot be inconsistent.
func (r *TxnRun) validate() TxnStep {
	if gets := r.attempt.tx.Gets(r.attempt.commitFailed); gets != nil && !r.attempt.onlyUsedCopy() {
		return r.submit(TxnValidate, Op{Kind: Batch, Items: gets})
	}
	return r.conclude(nil)
}

// validated compares the current state of the attempt's keys with what the attempt read.
func (r *TxnRun) validated(now env.Instant, current []ItemResult) TxnStep {
	a := &r.attempt
	changed, failed := a.tx.Check(current)
	// If the commit failed although every condition holds now, a key changed and changed back.
	changedBack := a.commitFailed && a.commitErr == nil && failed == nil
	if changed || changedBack {
		return r.backOff(now)
	}
	return r.conclude(failed)
}

// conclude ends the transaction after an attempt that wrote nothing and whose reads are consistent.
func (r *TxnRun) conclude(failedCondition *Item) TxnStep {
	switch a := &r.attempt; {
	case a.funcErr != nil:
		return r.fail(TxnResult{FuncErr: a.funcErr})
	case a.commitErr != nil:
		return r.fail(TxnResult{Err: a.commitErr})
	case failedCondition != nil:
		return r.fail(TxnResult{FailedCondition: failedCondition})
	}
	return r.end(TxnResult{Outcome: OK})
}

func (r *TxnRun) backOff(now env.Instant) TxnStep {
	r.turn.conflicts++
	if r.turn.due() {
		return r.next(TxnStep{Action: TxnBackOff, Until: now})
	}
	until := now.Add(time.Duration(rand.New(&r.random).Int64N(int64(r.backoff))))
	r.backoff = min(2*r.backoff, maxConflictBackoff)
	if r.deadline != 0 {
		until = min(until, r.deadline)
	}
	return r.next(TxnStep{Action: TxnBackOff, Until: until})
}

func (r *TxnRun) giveUp(reason Reason) TxnStep {
	message := ""
	if r.result.Attempts > 0 {
		message = "other writes changed what the transaction had read"
	}
	return r.fail(TxnResult{Err: txnError(reason, message)})
}

func txnError(reason Reason, message string) *Error {
	return &Error{Kind: Batch, Outcome: Failed, Reason: reason, Message: message, LastEndpoint: -1}
}

func (r *TxnRun) fail(result TxnResult) TxnStep {
	result.Outcome = Failed
	return r.end(result)
}

func (r *TxnRun) end(result TxnResult) TxnStep {
	result.Attempts = r.result.Attempts
	r.result = result
	return r.next(TxnStep{Action: TxnDone})
}

func (r *TxnRun) submit(action TxnAction, op Op) TxnStep {
	op.Deadline, r.attempt.usedCluster = r.deadline, true
	r.turn.attach(action, &op)
	return r.next(TxnStep{Action: action, Op: op})
}

func (r *TxnRun) next(step TxnStep) TxnStep {
	r.step = step
	return step
}

// expect panics unless the last step allows the call.
func (r *TxnRun) expect(call string, allowed ...TxnAction) {
	for _, action := range allowed {
		if r.step.Action == action {
			return
		}
	}
	panic(fmt.Sprintf("client: TxnRun.%s cannot be called after a step with action %d", call, r.step.Action))
}
