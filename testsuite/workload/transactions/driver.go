package transactions

import (
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/testsuite/workload"
)

// Driver executes the transactions of a plan.
type Driver struct {
	run *workload.Run
	// keys are the keys of all transactions, in the order of their first use.
	keys []string
	// lists is the set of keys that are used as lists.
	lists map[string]bool
}

// Oracles returns no names, because package run checks the history.
func (definition) Oracles() []string { return nil }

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
	for _, t := range Workload.Of(d.run.Plan) {
		d.run.InjectAt(t.At, t.Client, (&call{Transaction: &t, driver: d}).begin)
	}
}

// Final implements workload.Finisher. It reads all keys in one transaction, which has to wait for
// every key lock.
func (d *Driver) Final() {
	if len(d.keys) > 0 {
		d.run.Inject(1, (&call{Transaction: &Transaction{Client: 1, Reads: d.keys}, driver: d, final: true}).begin)
	}
}

// call is a transaction that a client has started.
type call struct {
	*Transaction
	driver *Driver
	id     history.OpID
	// reads are the keys that it reads, including the lists.
	reads []string
	// reading is set while an interactive transaction reads. seen are the results of those reads.
	reading bool
	seen    []core.ItemResult
	tx      core.Tx
	// items are the items of the last request.
	items []core.Item
	// final is set if the transaction has no deadline.
	final bool
}

func (t *call) begin(c *workload.Client) {
	run := t.driver.run
	t.reads = slices.Concat(t.Reads, t.Lists)
	t.id = run.Recorder.InvokeTxn(uint64(c.Number), t.requested(), int64(run.World.Now()))
	c.Begin(t)
	if !t.Interactive || len(t.reads) == 0 {
		t.commit(c, t.oneShot())
		return
	}
	t.reading = true
	for _, key := range t.reads {
		t.items = append(t.items, core.Item{Kind: core.Get, Key: []byte(key)})
	}
	t.submit(c, core.Op{Kind: core.MultiGet, Items: t.items})
}

// requested returns the operations that the transaction asks for.
func (t *call) requested() (ops []history.TxnOp) {
	for _, key := range t.reads {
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

func (t *call) value(key string) string { return t.Value + "-" + key }

// oneShot returns the items of the transaction as a single request.
func (t *call) oneShot() (items []core.Item) {
	for _, key := range t.reads {
		items = append(items, core.Item{Kind: core.Get, Key: []byte(key)})
	}
	for _, key := range t.Puts {
		items = append(items, core.Item{Kind: core.Put, Key: []byte(key), Value: []byte(t.value(key))})
	}
	for _, key := range t.Deletes {
		items = append(items, core.Item{Kind: core.Erase, Key: []byte(key)})
	}
	return items
}

// commit sends the request that decides the transaction.
func (t *call) commit(c *workload.Client, items []core.Item) {
	t.reading, t.items = false, items
	if len(items) > 1 {
		t.submit(c, core.Op{Kind: core.Batch, Items: items})
		return
	}
	t.submit(c, core.Op{Kind: items[0].Kind, Key: items[0].Key, Value: items[0].Value, ExpectVersion: items[0].ExpectVersion})
}

func (t *call) submit(c *workload.Client, op core.Op) {
	op.Follower = t.Follower && (op.Kind == core.Get || !t.writes())
	if !t.final {
		op.Deadline = c.Deadline()
	}
	c.Submit(t, op)
}

// Complete implements workload.Call.
func (t *call) Complete(c *workload.Client, d *core.Completion) bool {
	now := int64(t.driver.run.World.Now())
	if d.Outcome != core.OK {
		outcome := workload.HistoryOutcome(d.Outcome)
		if t.reading || !t.writes() {
			outcome = history.Failed // no write was sent
		}
		message := ""
		if err := workload.ErrorOf(d); err != nil {
			message = err.Error()
		}
		t.driver.run.Recorder.CompleteTxn(t.id, outcome, nil, message, now)
		return true
	}
	results := d.Result.Items
	if len(t.items) == 1 && !t.reading {
		results = []core.ItemResult{d.Result.ItemResult}
	}
	if t.reading {
		t.seen = results
		if items := t.afterReading(results); items != nil {
			t.commit(c, items)
			return false
		}
		t.commit(c, t.oneShot()) // read-only: the earlier reads were not atomic
		return false
	}
	ops := t.observed(results, d.Result.ConditionFailed)
	if len(ops) == 0 {
		t.driver.run.Recorder.CompleteTxn(t.id, history.Failed, nil, "a key that it had read was deleted", now)
		return true
	}
	t.driver.run.Recorder.CompleteTxn(t.id, history.OK, ops, "", now)
	return true
}

// Abandon implements workload.Call.
func (t *call) Abandon(c *workload.Client) { t.Complete(c, &core.Completion{Outcome: core.Unknown}) }

// afterReading returns the writes, with the condition that nothing that was read has changed. It
// returns nil if the transaction writes nothing.
func (t *call) afterReading(results []core.ItemResult) []core.Item {
	for i, key := range t.reads {
		t.tx.Read([]byte(key), &results[i])
	}
	for _, key := range t.Puts {
		t.tx.Put([]byte(key), []byte(t.value(key)), 0)
	}
	for _, key := range t.Deletes {
		t.tx.Erase([]byte(key))
	}
	for _, key := range t.Lists {
		list, _, _ := t.tx.Get([]byte(key))
		if len(list) > 0 {
			list = append(list, ',')
		}
		t.tx.Put([]byte(key), append(list, t.value(key)...), 0)
	}
	return t.tx.Items()
}

// observed returns what the transaction did, given the results of its last request. If a condition
// failed, the transaction only read the keys that had changed.
func (t *call) observed(results []core.ItemResult, failed bool) (ops []history.TxnOp) {
	if failed {
		for i := range results {
			if r := &results[i]; r.Found {
				ops = append(ops, t.driver.readOp(string(t.items[i].Key), r))
			}
		}
		return ops
	}
	ops = t.requested()
	for i := range ops {
		op := &ops[i]
		if op.Kind == history.Get && t.seen != nil && t.writes() {
			*op = t.driver.readOp(op.Key, &t.seen[i])
			continue
		}
		r := t.resultOf(op, results)
		switch op.Kind {
		case history.Get:
			*op = t.driver.readOp(op.Key, r)
		case history.Erase:
			if op.Found = r.Found; r.Found {
				op.Version = r.Version
			}
		default:
			op.Version = r.Version
		}
	}
	return ops
}

// resultOf finds the result of an operation. A read and a write of the same key are separate items.
func (t *call) resultOf(op *history.TxnOp, results []core.ItemResult) *core.ItemResult {
	i := slices.IndexFunc(t.items, func(it core.Item) bool {
		reads := it.Kind == core.Get || it.Kind == core.RequireVersion || it.Kind == core.RequireAbsent
		return string(it.Key) == op.Key && reads == (op.Kind == history.Get)
	})
	return &results[i]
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
