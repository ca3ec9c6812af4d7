package transactions

import (
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// maxAttempts limits the attempts of an interactive transaction. Without a limit, contended
// transactions would dominate a run. A transaction with rivals makes enough attempts to starve.
const (
	maxAttempts          = 3
	maxContestedAttempts = 6
)

// interactive is a transaction that reads before it writes. core.TxnRun decides what to send and
// when to retry, as it does for Client.Txn in production. Each attempt is a separate workload.Call,
// and a separate transaction in the history.
type interactive struct {
	attempt
	txn *core.TxnRun
	// step is the step whose operation is pending.
	step   core.TxnStep
	turn   turn
	rivals []*rival
	// ended is set once the transaction makes no further attempt.
	ended bool
}

func (d *Driver) newInteractive(t *Transaction, index int) *interactive {
	seed := netsim.Derive(d.run.Plan.Seed, "transaction", uint64(index))
	spec := core.TxnSpec{Seed: seed, Reserve: true, WallTime: int64(t.At)}
	victim := &interactive{attempt: attempt{Transaction: t, driver: d}, txn: core.NewTxnRun(spec)}
	for number := range t.Rivals {
		victim.rivals = append(victim.rivals, &rival{victim: victim, number: number})
	}
	return victim
}

// begin starts an attempt, which first reads all its keys in parallel.
func (t *interactive) begin(c *workload.Client) {
	t.txn.Begin(c.Host.Now())
	t.invoke(c)
	c.Begin(t)
	var keys [][]byte
	for _, key := range t.reads() {
		keys = append(keys, []byte(key))
	}
	step, err := t.txn.Read(keys...)
	if err != nil {
		panic("workload: reading in a new transaction: " + err.Error())
	}
	t.turn.began, t.turn.disturbances = t.driver.run.World.Now(), t.driver.disturbances()
	if r := step.Op.Reservation; r != nil {
		t.turn.hold = r.Hold
		t.driver.reserved++
	}
	for _, r := range t.rivals {
		r.attack()
	}
	t.submit(c, step)
}

func (t *interactive) submit(c *workload.Client, step core.TxnStep) {
	t.step = step
	op := step.Op
	op.Follower, op.Deadline = t.Follower && !t.writes() && op.Reservation == nil, c.Deadline()
	c.Submit(t, op)
}

// Complete implements workload.Call.
func (t *interactive) Complete(c *workload.Client, d *core.Completion) bool {
	next := t.txn.Completed(c.Host.Now(), d)
	if next.Action == core.TxnResume {
		if d.Outcome == core.OK {
			t.seen = d.Result.Items
			t.write(t.txn.Tx())
		}
		next = t.txn.Finish(nil)
	}
	switch next.Action {
	case core.TxnCommit, core.TxnValidate:
		if next.Action == core.TxnValidate {
			t.driver.validations++
		}
		t.submit(c, next)
		return false
	case core.TxnBackOff:
		if t.step.Action == core.TxnRead { // its reads were not atomic
			t.record(history.Failed, nil, "another transaction had reserved a key")
		} else {
			t.recordConflict(t.step.Op.Items, d.Result.Items)
		}
		t.judgeConflict()
		t.retry(c, next.Until)
	default:
		t.ended = true
		// Record what TxnRun reports to the application, so that its mistakes show in the history.
		if result := t.txn.Result(); result.Outcome == core.OK {
			t.recordSuccess(t.step.Op.Items, d.Result.Items)
		} else {
			t.recordFailure(result.Outcome, result.Err)
		}
	}
	t.driver.run.Release(t.Client, t.txn)
	return true
}

// write is the part of the transaction function that follows the reads.
func (t *interactive) write(tx *core.Tx) {
	for _, key := range t.Puts {
		tx.Put([]byte(key), []byte(t.value(key)), 0)
	}
	for _, key := range t.Deletes {
		tx.Delete([]byte(key))
	}
	for _, key := range t.Lists {
		list, _, _ := tx.Get([]byte(key))
		if len(list) > 0 {
			list = append(list, ',')
		}
		tx.Put([]byte(key), append(list, t.value(key)...), 0)
	}
}

// retry schedules the next attempt after a conflict, or gives up.
func (t *interactive) retry(c *workload.Client, at env.Instant) {
	t.retries++
	if t.retries == maxAttempts && t.Rivals == 0 || t.retries == maxContestedAttempts {
		t.ended = true
		t.txn.Cancel()
		return
	}
	t.driver.retries++
	t.driver.run.InjectAfter(at.Sub(c.Host.Now()), t.Client, t.begin)
}

// Abandon implements workload.Call. Only a commit can have an effect.
func (t *interactive) Abandon(*workload.Client) {
	t.ended = true
	outcome := core.Failed
	if t.step.Action == core.TxnCommit {
		outcome = core.Unknown
	}
	t.recordFailure(outcome, nil)
}
