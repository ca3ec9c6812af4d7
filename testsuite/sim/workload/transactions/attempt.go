package transactions

import (
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// attempt records one execution of a transaction in the history.
type attempt struct {
	*Transaction
	driver *Driver
	id     history.OpID
	// retries is the number of earlier attempts.
	retries int
	// seen are the results of the reads of an interactive transaction, in the order of reads().
	seen []core.ItemResult
}

// invoke records the call.
func (t *attempt) invoke(c *workload.Client) {
	run := t.driver.run
	t.id = run.Recorder.InvokeTxn(uint64(c.Number), t.requested(), int64(run.World.Now()))
}

// value returns the value that the attempt writes to a key. It is unique in the history.
func (t *attempt) value(key string) string {
	if t.retries > 0 {
		return fmt.Sprintf("%s-%s-retry%d", t.Value, key, t.retries)
	}
	return t.Value + "-" + key
}

// requested returns the operations that the attempt asks for, starting with the reads.
func (t *attempt) requested() (ops []history.TxnOp) {
	for _, key := range t.reads() {
		ops = append(ops, history.TxnOp{Kind: history.Get, Key: key})
	}
	for _, key := range t.Puts {
		ops = append(ops, history.TxnOp{Kind: history.Put, Key: key, Value: t.value(key)})
	}
	for _, key := range t.Deletes {
		ops = append(ops, history.TxnOp{Kind: history.Erase, Key: key})
	}
	for _, key := range t.Lists {
		ops = append(ops, history.TxnOp{Kind: history.Append, Key: key, Value: t.value(key)})
	}
	return ops
}

func (t *attempt) record(outcome history.Outcome, ops []history.TxnOp, message string) {
	run := t.driver.run
	run.Recorder.CompleteTxn(t.id, outcome, ops, message, int64(run.World.Now()))
}

// recordFailure records an attempt that failed or has an unknown outcome. err may be nil.
func (t *attempt) recordFailure(outcome core.Outcome, err *core.Error) {
	if !t.writes() {
		outcome = core.Failed // it cannot have had an effect
	}
	message := ""
	if err != nil {
		message = err.Error()
	}
	t.record(workload.HistoryOutcome(outcome), nil, message)
}

// recordConflict records an attempt whose last request showed that a key had changed. The attempt
// then amounts to an atomic read of the values that this request returned.
func (t *attempt) recordConflict(items []core.Item, results []core.ItemResult) {
	var ops []history.TxnOp
	for i := range results {
		if r := &results[i]; r.Found {
			ops = append(ops, t.driver.readOp(string(items[i].Key), r))
		}
	}
	if len(ops) == 0 {
		t.record(history.Failed, nil, "a key that it had read was deleted")
		return
	}
	t.record(history.OK, ops, "")
}

// recordSuccess records a successful attempt, given the items and results of its last request.
func (t *attempt) recordSuccess(items []core.Item, results []core.ItemResult) {
	ops := t.requested()
	for i := range ops {
		op := &ops[i]
		if i < len(t.seen) {
			*op = t.driver.readOp(op.Key, &t.seen[i])
			continue
		}
		// The item of a key's write comes after that key's condition, if they are separate.
		var r *core.ItemResult
		for j := range items {
			if string(items[j].Key) == op.Key {
				r = &results[j]
			}
		}
		switch op.Kind {
		case history.Get:
			*op = t.driver.readOp(op.Key, r)
		case history.Erase:
			op.Found = r.Found
			if r.Found {
				op.Version = r.Version
			}
		default:
			op.Version = r.Version
		}
	}
	t.record(history.OK, ops, "")
}

// readOp converts the result of a read for the history.
func (d *Driver) readOp(key string, r *core.ItemResult) history.TxnOp {
	op := history.TxnOp{Kind: history.Get, Key: key, Found: r.Found, Version: r.Version}
	switch {
	case !r.Found:
		op.Version = 0
	case d.lists[key]:
		op.List = strings.Split(string(r.Value), ",")
	default:
		op.Value = string(r.Value)
	}
	return op
}
