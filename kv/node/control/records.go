package control

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
)

// recordsRead reads all records of the metadata group.
type recordsRead struct {
	driver *Driver
	term   uint64
	pairs  []placement.Pair
	err    error
}

// Read implements replica.Reader.
func (q *recordsRead) Read(m *machine.Machine) (size int) {
	var after []byte
	limits := &q.driver.cfg.Limits
	for more := true; more; {
		var page []machine.Pair
		if page, more, q.err = m.Scan(nil, after, 1024, limits.PageBytes); q.err != nil {
			return size
		}
		limits.Observer.If(limit.RecordPageBytes, more)
		for _, p := range page {
			size += len(p.Key) + len(p.Value)
			q.pairs = append(q.pairs, placement.Pair{Key: p.Key, Value: p.Value, Version: p.Version})
			after = p.Key
		}
	}
	return size
}

// ReadDone implements replica.Reader.
func (q *recordsRead) ReadDone(index uint64) {
	d := q.driver
	d.busy = false
	if !d.activeIn(q.term) {
		return
	}
	if q.err != nil {
		d.run.ReadFailed(fmt.Errorf("reading the records of the metadata group: %w", q.err))
		d.reread(q.term)
		return
	}
	records, err := placement.Decode(q.pairs, index)
	if err != nil {
		d.run.Fail(&recordsError{err})
		return
	}
	d.records, d.nextStep = &records, 0
	if records.Bootstrapped() {
		d.onRecords(d.host.Now(), &records)
	}
}

// ReadDropped implements replica.Reader.
func (q *recordsRead) ReadDropped(replica.Drop) { q.driver.reread(q.term) }

// reread ends an operation that began in the given term, and schedules a read of the records.
func (d *Driver) reread(term uint64) {
	d.busy = false
	if d.activeIn(term) {
		d.stale = true
	}
}

// recordsError means that this program cannot decode the records of the metadata group.
type recordsError struct{ err error }

func (e *recordsError) Error() string {
	return "invalid records in the metadata group: " + e.err.Error() +
		"; the node stops serving: start the version of the program that wrote them"
}

func (e *recordsError) Unwrap() error { return e.err }

// write proposes a change of the records. It calls onConflict if they have changed since they were
// read.
func (d *Driver) write(meta *replica.Replica, txn *placement.Txn, onConflict func()) {
	d.busy = true
	cmd := machine.Command{Kind: machine.CmdApply, Time: d.host.WallNow(), Ops: txn.MachineOps()}
	d.replicas.Use(meta).Write(machine.AppendCommand(nil, &cmd), &recordsWrite{driver: d, term: d.term, notes: txn.Notes, onConflict: onConflict})
}

// recordsWrite waits for the outcome of a write of the records.
type recordsWrite struct {
	driver     *Driver
	term       uint64
	notes      []string
	onConflict func()
}

// Written implements replica.Writer.
func (q *recordsWrite) Written(res *machine.Result) {
	if res.Status == machine.StatusOK {
		q.driver.announce(q.notes...)
	} else if q.driver.activeIn(q.term) {
		q.onConflict()
	}
	q.driver.reread(q.term)
}

// WriteDropped implements replica.Writer. The next read of the records reveals the outcome.
func (q *recordsWrite) WriteDropped(why replica.Drop) {
	if why == replica.Unknown {
		for _, note := range q.notes {
			q.driver.announce(note + " (unconfirmed: the write was interrupted)")
		}
	}
	q.driver.reread(q.term)
}
