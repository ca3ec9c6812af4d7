package txn

import (
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
)

// problem is a history stored in flat arrays. Transactions are in call order, and reads and writes
// are in the order of their transactions. Each is identified by its index in its array.
type problem struct {
	h      *history.History
	txns   []txn
	reads  []read
	writes []write
	items  []item
	keys   []string
	ids    map[string]int32 // maps a key to its index in keys
	// own holds the latest write of each key so far, which shows whether the current transaction
	// wrote the key. highest is the highest version that the same transaction reported for its
	// writes of the key.
	own     []int32
	highest []uint64
	// lastRead is the last read of each key so far, or -1.
	lastRead []int32
	// sorted holds the key ids in key order, for scans. It is nil if the history has no scans.
	sorted []int32
	// offset is the difference between versions and log positions (see history.Offset).
	offset  uint64
	options Options
	// findings are the anomalies that need no cycle, by the weakest level that forbids them.
	findings [levels][]Finding
	// weakest is the weakest level for which the problem was built: readUncommitted, or else
	// readCommitted.
	weakest level
	// ambiguous lists the keys whose reads had to be ignored at read uncommitted, because both
	// committed and uncommitted transactions appended the same element.
	ambiguous []int32
}

// txn is a transaction, or a single operation.
type txn struct {
	call, ret int64
	// source is the position in History.Transactions, or ^position in History.Operations.
	source  int32
	reads   int32 // index of the first read; the reads end at the next transaction's first read
	writes  int32
	outcome history.Outcome
	// part is set if the transaction is known to have committed.
	part bool
}

// read is what a transaction saw of a key, before it wrote the key itself.
type read struct {
	txn, key int32
	// item is the index of the item that was found, or absent or something.
	item int32
	// from is the index of the write that the read saw, or initially or open.
	from int32
}

const (
	absent    int32 = -1 // as an item: the key was missing
	something int32 = -2 // as an item: the key existed, with an unknown value

	initially int32 = -1 // as a write: the key was never written
	open      int32 = -2 // as a write: it is not known which write was seen
)

// item is a value that was found, or only a version.
type item struct {
	value    string
	list     []string
	version  uint64
	anything bool // the value is not known
}

type write struct {
	txn, key int32
	kind     history.Kind // Put, Erase or Append
	// listed is set if the appended element is in the longest list that was read.
	listed bool
	// blind is set for a delete that may have found nothing to remove, if the transaction has
	// done nothing else to the key.
	blind bool
	// next is the transaction's next write of the key, or -1.
	next    int32
	value   string
	version uint64
}

func newProblem(h *history.History, o Options, weakest level) *problem {
	p := &problem{h: h, ids: make(map[string]int32), options: o, weakest: weakest}
	scans := p.reserve()
	ops := make([]*history.Operation, len(h.Operations))
	for i := range ops {
		ops[i] = &h.Operations[i]
	}
	p.offset = history.Offset(ops)
	if scans {
		p.sortKeys()
	}
	for i, j := 0, 0; i < len(ops) || j < len(h.Transactions); {
		if j == len(h.Transactions) || i < len(ops) && ops[i].Call < h.Transactions[j].Call {
			p.begin(ops[i].Call, ops[i].Return, ops[i].Outcome, ^int32(i))
			p.single(ops[i])
			i++
			continue
		}
		t := &h.Transactions[j]
		p.begin(t.Call, t.Return, t.Outcome, int32(j))
		for k := range t.Ops {
			p.operation(&t.Ops[k], t.Outcome)
		}
		j++
	}
	return p
}

// reserve preallocates the arrays for the whole history, except for the reads of scans, and
// reports whether there are scans.
func (p *problem) reserve() (scans bool) {
	reads, writes := len(p.h.Operations), len(p.h.Operations)
	for i := range p.h.Transactions {
		for j := range p.h.Transactions[i].Ops {
			switch p.h.Transactions[i].Ops[j].Kind {
			case history.Scan:
				scans = true
			case history.Get:
				reads++
			default:
				writes++
			}
		}
	}
	p.txns = make([]txn, 0, len(p.h.Operations)+len(p.h.Transactions))
	p.reads, p.writes, p.items = make([]read, 0, reads), make([]write, 0, writes), make([]item, 0, reads)
	return scans
}

// sortKeys prepares for scans, which read all keys that are written.
func (p *problem) sortKeys() {
	for i := range p.h.Operations {
		if op := &p.h.Operations[i]; op.Kind != history.Get {
			p.id(op.Key)
		}
	}
	for i := range p.h.Transactions {
		for j := range p.h.Transactions[i].Ops {
			if op := &p.h.Transactions[i].Ops[j]; op.Kind != history.Get && op.Kind != history.Scan {
				p.id(op.Key)
			}
		}
	}
	p.sorted = make([]int32, len(p.keys))
	for i := range p.sorted {
		p.sorted[i] = int32(i)
	}
	slices.SortFunc(p.sorted, func(a, b int32) int { return strings.Compare(p.keys[a], p.keys[b]) })
}

func (p *problem) id(key string) int32 {
	id, known := p.ids[key]
	if !known {
		id = int32(len(p.keys))
		p.ids[key] = id
		p.keys, p.own = append(p.keys, key), append(p.own, -1)
		p.highest, p.lastRead = append(p.highest, 0), append(p.lastRead, -1)
	}
	return id
}

func (p *problem) begin(call, ret int64, outcome history.Outcome, source int32) {
	p.txns = append(p.txns, txn{
		call: call, ret: ret, outcome: outcome, source: source, part: outcome == history.OK,
		reads: int32(len(p.reads)), writes: int32(len(p.writes)),
	})
}

// ownWrite returns the current transaction's last write of the key, or -1.
func (p *problem) ownWrite(key int32) int32 {
	if w := p.own[key]; w >= p.txns[len(p.txns)-1].writes {
		return w
	}
	return -1
}

func (p *problem) write(kind history.Kind, key int32, value string, version uint64) {
	w := int32(len(p.writes))
	if before := p.ownWrite(key); before >= 0 {
		p.writes[before].next = w
		if reported := p.highest[key]; version != 0 && version < reported {
			t := int32(len(p.txns) - 1)
			p.report(Finding{Anomaly: WrongVersion, Key: p.keys[key], Transactions: p.names(t)},
				"%s wrote %s with version %d, and then with version %d", p.name(t), quote(p.keys[key]), reported, version)
		}
	}
	if p.own[key] < p.txns[len(p.txns)-1].writes {
		p.highest[key] = 0
	}
	p.own[key], p.highest[key] = w, max(p.highest[key], version)
	p.writes = append(p.writes, write{txn: int32(len(p.txns) - 1), key: key, kind: kind, next: -1, value: value, version: version})
}

// see records that the current transaction read a key. If the transaction wrote the key earlier,
// the read must agree with that write.
func (p *problem) see(key, what int32) {
	if w := p.ownWrite(key); w >= 0 {
		if what = p.beforeOwn(w, what); what == open {
			return
		}
	}
	t := int32(len(p.txns) - 1)
	if before := p.lastRead[key]; before >= p.txns[t].reads && !p.compatible(p.reads[before].item, what) {
		p.reportFrom(snapshotIsolation, Finding{Anomaly: Internal, Key: p.keys[key], Transactions: p.names(t)},
			"%s read %s, and then %s, without writing it in between", p.name(t), p.keyAs(key, p.reads[before].item), p.keyAs(key, what))
	}
	p.lastRead[key] = int32(len(p.reads))
	p.reads = append(p.reads, read{txn: t, key: key, item: what, from: open})
}

// compatible reports whether two reads may have seen the same state of a key.
func (p *problem) compatible(a, b int32) bool {
	if a < 0 || b < 0 {
		return (a == absent) == (b == absent)
	}
	x, y := &p.items[a], &p.items[b]
	return x.value == y.value && slices.Equal(x.list, y.list) && (x.version == y.version || x.version == 0 || y.version == 0)
}

// fitsInitial reports whether a read of a key that is not a list may have seen its initial state.
func (p *problem) fitsInitial(what int32) bool {
	initial := p.options.Initial
	if what < 0 || initial == nil {
		return (what == absent) == (initial == nil)
	}
	it := &p.items[what]
	return it.anything || it.value == *initial
}

func (p *problem) found(it item) int32 {
	p.items = append(p.items, it)
	return int32(len(p.items) - 1)
}

// beforeOwn compares a read with the preceding write of the same transaction. If the key is a
// list, it returns the part of the list that other transactions wrote. Otherwise nothing is left
// to explain, and it returns open.
func (p *problem) beforeOwn(w, what int32) int32 {
	own, rest := &p.writes[w], open
	good := what == something
	if own.kind == history.Erase {
		good = what == absent
	} else if what >= 0 {
		it := &p.items[what]
		good = it.version == 0 || own.version == 0 || it.version == own.version
		if good && own.version == 0 {
			own.version = it.version
			p.highest[own.key] = max(p.highest[own.key], it.version)
		}
		if own.kind == history.Put {
			good = good && (it.anything || it.value == own.value && len(it.list) == 0)
		} else if others, ok := p.withoutOwn(own, it.list); !ok {
			good = false
		} else if len(others) > 0 {
			rest = p.found(item{list: others})
		} else {
			rest = absent
		}
	}
	if !good {
		t := int32(len(p.txns) - 1)
		p.report(Finding{Anomaly: Internal, Key: p.keys[own.key], Transactions: p.names(t)},
			"%s read %s, but had written it before as %s", p.name(t), p.keyAs(own.key, what), describeWrite(own))
		return open
	}
	return rest
}

// withoutOwn cuts off the elements that the current transaction has appended.
func (p *problem) withoutOwn(last *write, list []string) (rest []string, ok bool) {
	var own []string
	for w := p.txns[last.txn].writes; int(w) < len(p.writes); w++ {
		if p.writes[w].key == last.key && p.writes[w].kind == history.Append {
			own = append(own, p.writes[w].value)
		}
	}
	at := len(list) - len(own)
	if at < 0 || !slices.Equal(list[at:], own) {
		return nil, false
	}
	return list[:at], true
}

// operation adds an operation of a transaction.
func (p *problem) operation(op *history.TxnOp, outcome history.Outcome) {
	if op.Kind == history.Scan {
		if outcome == history.OK {
			p.scan(op)
		}
		return
	}
	key := p.id(op.Key)
	acknowledged := outcome == history.OK
	switch {
	case op.Kind == history.Get && acknowledged && op.Found:
		p.see(key, p.found(item{value: op.Value, list: op.List, version: op.Version}))
	case op.Kind == history.Get && acknowledged, op.Kind == history.Erase && !op.Writes(outcome):
		p.see(key, absent)
	case op.Kind == history.Erase && op.Found:
		p.see(key, something)
	}
	if op.Writes(outcome) {
		before := p.ownWrite(key)
		p.write(op.Kind, key, op.Value, op.Version)
		p.writes[p.own[key]].blind = op.Kind == history.Erase && !op.Found && (before < 0 || p.writes[before].blind)
	}
}

// scan adds a read of each key with the prefix.
func (p *problem) scan(op *history.TxnOp) {
	pairs := make(map[int32]bool, len(op.Pairs))
	for i := range op.Pairs {
		pair := &op.Pairs[i]
		key := p.id(pair.Key)
		pairs[key] = true
		p.see(key, p.found(item{value: pair.Value, list: pair.List, version: pair.Version}))
	}
	from, _ := slices.BinarySearchFunc(p.sorted, op.Key, func(k int32, prefix string) int { return strings.Compare(p.keys[k], prefix) })
	for _, key := range p.sorted[from:] {
		if !strings.HasPrefix(p.keys[key], op.Key) || len(p.reads) > p.options.MaxReads {
			break
		}
		if !pairs[key] {
			p.see(key, absent)
		}
	}
}

// single adds a single operation. The condition of a conditional write is a read.
func (p *problem) single(op *history.Operation) {
	r, acknowledged := &op.Result, op.Outcome == history.OK
	if op.Kind == history.Get && (op.Stale || !acknowledged) {
		return
	}
	version := r.Version
	if version == 0 && r.Index > 0 && acknowledged {
		version = r.Index + p.offset // deletes report only their place in the log
	}
	key := p.id(op.Key)
	refused := acknowledged && op.Kind.Conditional() && !r.Swapped
	switch {
	case (op.Kind == history.Get || refused) && r.Found:
		p.see(key, p.found(item{value: r.Value, version: r.Version}))
	case op.Kind == history.Get, refused, op.Kind == history.PutIfAbsent, op.Kind == history.Erase && acknowledged && !r.Found && !r.FoundUnknown:
		p.see(key, absent)
	case op.Kind == history.CASValue:
		p.see(key, p.found(item{value: op.ExpectValue}))
	case op.Kind == history.CASVersion:
		p.see(key, p.found(item{anything: true, version: op.ExpectVersion}))
	case op.Kind == history.Erase && r.Found:
		p.see(key, something)
	}
	switch {
	case op.Kind == history.Erase && (!acknowledged || r.Found || r.FoundUnknown):
		p.write(history.Erase, key, "", version)
	case op.Kind.CarriesValue() && !refused:
		p.write(history.Put, key, op.Value, version)
	}
}

// readsEnd and writesEnd return the index after a transaction's last read and last write.
func (p *problem) readsEnd(t int32) int32 {
	if int(t)+1 < len(p.txns) {
		return p.txns[t+1].reads
	}
	return int32(len(p.reads))
}

func (p *problem) writesEnd(t int32) int32 {
	if int(t)+1 < len(p.txns) {
		return p.txns[t+1].writes
	}
	return int32(len(p.writes))
}

func (p *problem) txnOf(w int32) *txn { return &p.txns[p.writes[w].txn] }

// final returns the last write of the same key by the same transaction, which is the only one that
// other transactions may see.
func (p *problem) final(w int32) int32 {
	for p.writes[w].next >= 0 {
		w = p.writes[w].next
	}
	return w
}
