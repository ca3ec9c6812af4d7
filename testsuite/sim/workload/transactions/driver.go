package transactions

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// Driver executes the transactions of a plan.
type Driver struct {
	run *workload.Run
	// keys are the keys of all transactions, in the order of their first use.
	keys []string
	// lists is the set of keys that are used as lists.
	lists map[string]bool
	// retries and validations count those steps of interactive transactions.
	retries, validations int64
	// reserved counts the attempts with a reservation. starved is the first violation of
	// Starvation.
	reserved int64
	starved  *verdict.Violation
}

// Oracles does not include serializability, because package sim checks the history.
func (definition) Oracles() []string { return []string{Starvation} }

func (w definition) NewDriver(r *workload.Run) workload.Driver {
	d := &Driver{run: r, lists: w.lists(r.Plan)}
	for _, t := range w.Of(r.Plan) {
		for _, key := range t.Keys() {
			if !slices.Contains(d.keys, key) {
				d.keys = append(d.keys, key)
			}
		}
	}
	return d
}

// Start implements workload.Driver.
func (d *Driver) Start() {
	for i, t := range Workload.Of(d.run.Plan) {
		if t.Interactive && len(t.reads()) > 0 {
			d.run.InjectAt(t.At, t.Client, d.newInteractive(&t, i).begin)
		} else {
			d.run.InjectAt(t.At, t.Client, (&oneShot{attempt: attempt{Transaction: &t, driver: d}}).begin)
		}
	}
}

// Final implements workload.Finisher. It reads all keys in one transaction, which has to wait for
// every key lock.
func (d *Driver) Final() {
	if len(d.keys) > 0 {
		readAll := attempt{Transaction: &Transaction{Client: 1, Reads: d.keys}, driver: d}
		d.run.Inject(1, (&oneShot{attempt: readAll, final: true}).begin)
	}
}

// Check implements workload.Checker.
func (d *Driver) Check(evidence *verdict.Evidence) *verdict.Violation {
	if len(d.keys) > 0 {
		evidence.Add("transactions retried", d.retries)
		evidence.Add("transaction reads validated", d.validations)
		evidence.Add("transaction attempts with a reservation", d.reserved)
	}
	return d.starved
}

// oneShot is a transaction that is sent as a single request.
type oneShot struct {
	attempt
	items []core.Item
	// final is set if the transaction has no deadline.
	final bool
	// then, if set, is called when the transaction has completed.
	then func()
}

func (t *oneShot) begin(c *workload.Client) {
	t.invoke(c)
	c.Begin(t)
	for _, key := range t.Reads {
		t.items = append(t.items, core.Item{Kind: core.Get, Key: []byte(key)})
	}
	for _, key := range t.Puts {
		t.items = append(t.items, core.Item{Kind: core.Put, Key: []byte(key), Value: []byte(t.value(key))})
	}
	for _, key := range t.Deletes {
		t.items = append(t.items, core.Item{Kind: core.Delete, Key: []byte(key)})
	}
	op := core.Op{Kind: core.Batch, Items: t.items}
	if only := t.items[0]; len(t.items) == 1 {
		op = core.Op{Kind: only.Kind, Key: only.Key, Value: only.Value}
	}
	op.Follower = t.Follower && !t.writes()
	if !t.final {
		op.Deadline = c.Deadline()
	}
	c.Submit(t, op)
}

// Complete implements workload.Call.
func (t *oneShot) Complete(_ *workload.Client, d *core.Completion) bool {
	results := d.Result.Items
	if len(t.items) == 1 {
		results = []core.ItemResult{d.Result.ItemResult}
	}
	switch {
	case d.Outcome != core.OK:
		t.recordFailure(d.Outcome, d.Err)
	case d.Result.ConditionFailed:
		t.recordConflict(t.items, results)
	default:
		t.recordSuccess(t.items, results)
	}
	if t.then != nil {
		t.then()
	}
	return true
}

// Abandon implements workload.Call.
func (t *oneShot) Abandon(*workload.Client) { t.recordFailure(core.Unknown, nil) }
