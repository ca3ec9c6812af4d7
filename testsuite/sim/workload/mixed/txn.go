package mixed

import (
	"errors"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/sim/model"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// maxAttempts limits the attempts of a transaction, because contended ones would dominate a run.
const maxAttempts = 3

var errAbort = errors.New("the plan aborts the transaction")

// txn executes a Txn as Client.Txn does. Each attempt is a workload.Call.
type txn struct {
	driver *driver
	spec   *Call
	run    *core.TxnRun
	seen   model.Txn
	// next is the position of the function in spec.Steps, and fetched is set once the cluster has
	// responded to that step's read.
	next    int
	fetched bool
	// read is the pending operation, unless that is the commit.
	read *operation
}

func newTxn(d *driver, c *Call, number int) *txn {
	return &txn{driver: d, spec: c, run: core.NewTxnRun(core.TxnSpec{Seed: netsim.Derive(d.run.Plan.Seed, "mixed/txn", uint64(number))})}
}

func (t *txn) begin(c *workload.Client) {
	d := t.driver
	t.seen.Span = model.Span{Client: c.Number, Begin: d.now()}
	d.unrecorded = append(d.unrecorded, func() { d.model.RecordTxn(t.seen) })
	t.attempt(c)
}

func (t *txn) attempt(c *workload.Client) {
	t.seen, t.next, t.fetched = model.Txn{Span: t.seen.Span, Outcome: core.Failed}, 0, false
	if t.proceed(c, t.run.Begin(c.Host.Now())) {
		t.driver.run.DoneWork()
	} else {
		c.Begin(t)
	}
}

// execute continues the transaction function until it needs the cluster.
func (t *txn) execute() core.TxnStep {
	tx := t.run.Tx()
	if spec := t.spec.ListSpec(); t.spec.Prefix != "" && t.seen.Lists == nil {
		result, known, _ := tx.List(spec) // It fails only after an increment, and the list comes first.
		if !known {
			return t.run.List(spec)
		}
		t.seen.Lists = []model.List{{Spec: *spec, Result: result}}
	}
	for ; t.next < len(t.spec.Steps); t.next, t.fetched = t.next+1, false {
		s := &t.spec.Steps[t.next]
		it := t.driver.memory.Item(s)
		switch {
		case !s.Reads():
			t.seen.Writes = append(t.seen.Writes, it)
			write(tx, &it)
			t.seen.ReadBacks = append(t.seen.ReadBacks, readBack(tx, it.Key))
		case s.If != "":
			t.seen.Requires = append(t.seen.Requires, it)
			_ = tx.Require(it) // It fails only for an item without a condition.
		case !t.fetched:
			t.fetched = true
			if s.Op == GetTTL {
				return t.run.ReadTTL(it.Key)
			}
			step, _ := t.run.Read(it.Key) // It fails only after an increment, and reads come first.
			return step
		default:
			read := model.Read{Key: s.Key}
			read.Value, _, _ = tx.Get(it.Key)
			if ttl, known := tx.TTL(it.Key); known && s.Op == GetTTL {
				read.Expires = new(ttl != 0)
			}
			t.seen.Reads = append(t.seen.Reads, read)
		}
	}
	if t.spec.Abort {
		return t.run.Finish(errAbort)
	}
	return t.run.Finish(nil)
}

func write(tx *core.Tx, it *core.Item) {
	switch {
	case it.Kind == core.Delete:
		tx.Delete(it.Key)
	case it.Kind == core.Increment:
		tx.Increment(it.Key, it.Delta)
	case it.KeepTTL:
		tx.PutKeepTTL(it.Key, it.Value)
	default:
		tx.Put(it.Key, it.Value, it.TTL)
	}
}

// readBack returns what a transaction reports for a key that it has just written.
func readBack(tx *core.Tx, key []byte) (r model.ReadBack) {
	r.Value, r.ValueKnown, _ = tx.Get(key) // It fails if the value is not known.
	r.TTL, r.TTLKnown = tx.TTL(key)
	return r
}

// proceed carries out a step, and reports whether the attempt has ended.
func (t *txn) proceed(c *workload.Client, step core.TxnStep) bool {
	for step.Action == core.TxnExecute || step.Action == core.TxnResume {
		step = t.execute()
	}
	switch step.Action {
	case core.TxnRead, core.TxnValidate:
		t.read = t.driver.track(c, step.Op)
		c.Submit(t, t.read.op)
	case core.TxnCommit:
		t.read, t.seen.Outcome, step.Op.Deadline = nil, core.Unknown, c.Deadline()
		c.Submit(t, step.Op)
	case core.TxnBackOff:
		t.retry(c, step)
	default:
		r := t.run.Result()
		t.seen.End, t.seen.Outcome = t.driver.now(), r.Outcome
		t.seen.Aborted, t.seen.ConditionFailed = errors.Is(r.FuncErr, errAbort), r.FailedCondition != nil
	}
	return step.Action == core.TxnBackOff || step.Action == core.TxnDone
}

func (t *txn) retry(c *workload.Client, step core.TxnStep) {
	t.seen.Outcome = core.Failed
	if t.run.Result().Attempts == maxAttempts {
		return
	}
	t.driver.run.InjectAfter(step.Until.Sub(c.Host.Now()), t.spec.Client, t.attempt)
}

// Complete implements workload.Call.
func (t *txn) Complete(c *workload.Client, done *core.Completion) bool {
	if t.read != nil {
		t.read.Complete(c, done)
	}
	step := t.run.Completed(c.Host.Now(), done)
	if step.Action == core.TxnResume && done.Err != nil {
		step = t.run.Finish(done.Err)
	}
	return t.proceed(c, step)
}

// Abandon implements workload.Call.
func (*txn) Abandon(*workload.Client) {}
