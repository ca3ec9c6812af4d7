package txn

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
)

// writers describes the transactions that wrote one value to one key.
type writers struct {
	// first is the first write, and several is set if another transaction wrote the value too.
	first   int32
	several bool
	// committed and uncommitted count the writes by whether their transaction was acknowledged.
	committed, uncommitted int
}

// dirtyReads checks the reads of one key at read uncommitted.
type dirtyReads struct {
	*resolver
	byValue map[string]writers
	// deletes are the writers of any delete, and puts are the writers of any value.
	deletes, puts writers
}

// dropUncommitted reduces a problem to what read uncommitted constrains, which is the order of the
// committed writes. A read may return any value that another transaction wrote. Once that is
// checked, the reads are dropped, except for the committed elements of lists. A transaction with
// an unknown outcome is treated as failed, since that constrains the order least.
func dropUncommitted(p *problem) {
	d := dirtyReads{resolver: newResolver(p)}
	keep := make([]bool, len(p.reads))
	for key := range int32(len(p.keys)) {
		appends, others := d.kinds(key)
		d.collect(key)
		for _, i := range d.readsOf.of(key) {
			switch {
			case appends && others:
				keep[i] = true // so that the key is found to be mixed again
			case appends:
				keep[i] = d.filterList(i)
			default:
				d.checkValue(i)
			}
		}
	}
	kept := p.reads[:0]
	for t := range int32(len(p.txns)) {
		x, from, to := &p.txns[t], p.txns[t].reads, p.readsEnd(t)
		x.reads = int32(len(kept))
		for i := from; i < to; i++ {
			if keep[i] {
				kept = append(kept, p.reads[i])
			}
		}
		if x.outcome == history.Unknown {
			x.outcome = history.Failed
		}
	}
	p.reads = kept
}

func (d *dirtyReads) collect(key int32) {
	d.byValue, d.deletes, d.puts = map[string]writers{}, writers{}, writers{}
	for _, w := range d.writesOf.of(key) {
		if x := &d.writes[w]; x.kind == history.Erase {
			d.deletes = d.with(d.deletes, w)
		} else {
			d.puts, d.byValue[x.value] = d.with(d.puts, w), d.with(d.byValue[x.value], w)
		}
	}
}

// with adds a write to a description of writers.
func (d *dirtyReads) with(ws writers, w int32) writers {
	if ws.none() {
		ws.first = w
	}
	ws.several = ws.several || d.writes[ws.first].txn != d.writes[w].txn
	if d.txnOf(w).outcome == history.OK {
		ws.committed++
	} else {
		ws.uncommitted++
	}
	return ws
}

func (ws writers) none() bool { return ws.committed+ws.uncommitted == 0 }

// checkValue checks a read of a key that is not a list.
func (d *dirtyReads) checkValue(i int32) {
	switch it := d.itemOf(i); {
	case d.fitsInitial(d.reads[i].item):
	case d.reads[i].item == absent:
		d.checkWritten(i, d.deletes)
	case it == nil || it.anything:
		d.checkWritten(i, d.puts)
	default:
		d.checkWritten(i, d.byValue[it.value])
	}
}

// checkWritten reports whether a transaction other than the reader is among the writers.
func (d *dirtyReads) checkWritten(i int32, ws writers) bool {
	switch {
	case ws.none():
		d.reportRead(i, NeverWritten, open, "which was never written")
	case !ws.several && d.writes[ws.first].txn == d.reads[i].txn:
		d.reportRead(i, Internal, open, "which it wrote only later")
	default:
		return true
	}
	return false
}

// filterList removes the uncommitted elements from a read of a list, and reports whether the rest
// says anything about the order of the committed writes.
func (d *dirtyReads) filterList(i int32) bool {
	it := d.itemOf(i)
	if it == nil {
		return false
	}
	var dropped map[string]int
	for _, e := range it.list {
		switch ws := d.byValue[e]; {
		case !d.checkWritten(i, ws):
			return false
		case ws.uncommitted == 0:
		case ws.committed > 0:
			d.ambiguous = append(d.ambiguous, d.reads[i].key)
			return false
		default:
			if dropped == nil {
				dropped = map[string]int{}
			}
			dropped[e]++
			if dropped[e] > ws.uncommitted {
				d.reportRead(i, Duplicate, ws.first, "which has %s more often than it was appended", quote(e))
				return false
			}
		}
	}
	if dropped != nil {
		it.list = slices.DeleteFunc(slices.Clone(it.list), func(e string) bool { return dropped[e] > 0 })
	}
	return len(it.list) > 0
}
