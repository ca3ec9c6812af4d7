package ranges

import (
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// maxAttempts limits the attempts of a transaction, because contended ones would dominate a run.
const maxAttempts = 4

// txn executes a transaction as Client.Txn does. Each attempt is a separate transaction in the
// history.
type txn struct {
	recording
	run *core.TxnRun
	// next is the position of the function in the steps, and step is the step of the pending
	// operation.
	next int
	step core.TxnStep
}

func (t *txn) begin(c *workload.Client) {
	t.invoke(t.run.Result().Attempts + 1)
	t.next = 0
	t.resume(c, t.run.Begin(c.Host.Now()))
}

// resume continues the transaction as a new workload.Call.
func (t *txn) resume(c *workload.Client, step core.TxnStep) {
	if t.proceed(c, step, nil) {
		t.driver.run.DoneWork()
	} else {
		c.Begin(t)
	}
}

// execute continues the transaction function until it needs the cluster.
func (t *txn) execute() core.TxnStep {
	tx := t.run.Tx()
	for ; t.next < len(t.call.Steps); t.next++ {
		switch s := &t.call.Steps[t.next]; s.Op {
		case List:
			result, known, err := tx.List(new(s.Spec()))
			switch {
			case err != nil:
				t.driver.report("error", "a valid list in a transaction failed: "+err.Error())
				return t.run.Finish(err)
			case !known:
				return t.run.List(new(s.Spec()))
			}
			t.listed(s, &result)
		case Get:
			value, known, _ := tx.Get([]byte(s.Key)) // It fails only after an increment.
			if !known {
				step, _ := t.run.Read([]byte(s.Key))
				return step
			}
			t.driver.report("own-write", t.Got(s.Key, value))
		case Put:
			it := t.Item(t.next)
			tx.Put(it.Key, it.Value, 0)
		default:
			tx.Delete(t.Item(t.next).Key)
		}
	}
	return t.run.Finish(nil)
}

// proceed carries out a step, and reports whether the workload.Call has ended. results are those of
// the operation that led to the step.
func (t *txn) proceed(c *workload.Client, step core.TxnStep, results []core.ItemResult) bool {
	for step.Action == core.TxnExecute || step.Action == core.TxnResume {
		step, t.step = t.execute(), core.TxnStep{}
	}
	switch result := t.run.Result(); {
	case step.Action == core.TxnBackOff:
		t.fail(core.Failed, nil)
		t.driver.conflicts++
		if result.Attempts < maxAttempts {
			t.driver.run.InjectAfter(step.Until.Sub(c.Host.Now()), t.call.Client, t.begin)
		}
	case step.Action != core.TxnDone:
		t.step, step.Op.Deadline = step, c.Deadline()
		c.Submit(t, step.Op)
		return false
	case result.Outcome != core.OK:
		t.fail(result.Outcome, result.Err)
	case t.step.Action == core.TxnCommit:
		t.driver.commits++
		t.succeed(t.step.Op.Items, results)
	default:
		if t.step.Action == core.TxnValidate {
			t.driver.validations++
		}
		t.succeed(nil, nil)
	}
	t.driver.run.Release(t.call.Client, t.run)
	return true
}

// Complete implements workload.Call.
func (t *txn) Complete(c *workload.Client, done *core.Completion) bool {
	step := t.run.Completed(c.Host.Now(), done)
	switch {
	case step.Action != core.TxnResume:
	case done.Err != nil:
		step = t.run.Finish(done.Err)
	case t.call.Think > 0:
		t.driver.run.InjectAfter(t.call.Think, t.call.Client, func(c *workload.Client) { t.resume(c, step) })
		return true
	}
	return t.proceed(c, step, done.Result.Items)
}

// Abandon implements workload.Call. Only a commit can have an effect.
func (t *txn) Abandon(*workload.Client) {
	outcome := core.Failed
	if t.step.Action == core.TxnCommit {
		outcome = core.Unknown
	}
	t.fail(outcome, nil)
}
