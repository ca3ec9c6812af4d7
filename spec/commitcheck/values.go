package commitcheck

import (
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// An Entry of the specification is its partition followed by indexBits of its log index. An attempt
// is its term followed by countBits of its counter, which keeps the order of Attempt.Before.
const (
	indexBits = 40
	countBits = 32
	none      = interp.Value(0)
)

func entryValue(g raft.GroupID, index uint64) interp.Value {
	return interp.Value(uint64(g)<<indexBits | index)
}

func partitionOf(entry interp.Value) raft.GroupID { return raft.GroupID(entry >> indexBits) }

func indexOf(entry interp.Value) uint64 { return uint64(entry) & (1<<indexBits - 1) }

func attemptValue(a machine.Attempt) interp.Value { return interp.Value(a.Term<<countBits | a.Count) }

// keyValue is a 64-bit hash of a key and its partition. A collision could only make the
// specification see a conflict that does not exist.
func keyValue(g raft.GroupID, key []byte) interp.Value {
	return interp.Value(xxhash.Sum64(key) + uint64(g))
}

// transaction is a Txn of the specification.
type transaction struct {
	id    machine.TxnID
	value interp.Value
	// participants are the participants of the first request, in ascending order.
	participants []interp.Value
	// latest is the greatest attempt that was started.
	latest interp.Value
}

// String formats the transaction's id.
func (t *transaction) String() string {
	return fmt.Sprintf("transaction %d of session %d in partition %d", t.id.Seq, t.id.Session, t.id.Coordinator)
}

func (c *Checker) transaction(id machine.TxnID) *transaction {
	t := c.byID[id]
	if t == nil {
		t = &transaction{id: id, value: interp.Value(len(c.transactions))}
		c.transactions, c.byID[id] = append(c.transactions, t), t
	}
	return t
}

// part is the content of an entry that has prepared a part.
type part struct {
	machine.PreparedTxn
	entry interp.Value
	txn   *transaction
	// names are the keys that the part uses, each once, and keys their values in the same order.
	// written has the values of the keys that it writes.
	names         []string
	keys, written []interp.Value
	// ranges are the ranges that the part locks. It uses every key in them, but the interpreter
	// needs a finite set. covered therefore lists those keys in the ranges that any step has
	// concerned while the part was prepared. No other key can make a guard false.
	ranges  []machine.RangeLock
	covered []interp.Value
}

// cover records that a step concerns a key, if that key is in one of the part's ranges.
func (p *part) cover(name string, key interp.Value) {
	contains := func(r machine.RangeLock) bool { return inRange(r, name) }
	if slices.ContainsFunc(p.ranges, contains) && !p.uses(key) {
		p.covered = append(p.covered, key)
		if p.ranges[0].Exclusive { // the part has no other operation
			p.written = append(p.written, key)
		}
	}
}

func inRange(r machine.RangeLock, key string) bool {
	return r.From <= key && (key < r.To || r.To == "") && !(r.Exclusive && kvop.IsReserved([]byte(key)))
}

func boundsOf(r kvop.Range) machine.RangeLock {
	return machine.RangeLock{From: string(r.From), To: string(r.To)}
}

// lockOf returns the keys that an operation on a range uses.
func lockOf(op *kvop.Op) machine.RangeLock {
	bounds := boundsOf(op.Range())
	bounds.Exclusive = op.Kind == kvop.DeleteRange
	return bounds
}

// cover records that a step concerns a key of the partition, and returns its value.
func (p *partition) cover(name string) interp.Value {
	key := keyValue(p.id, []byte(name))
	for _, holder := range p.prepared {
		holder.cover(name, key)
	}
	return key
}

// witnesses returns the keys that the part names, and one key from the overlap of each of its
// ranges with bounds, if there is one. Other keys conflict with the part only if these do.
func (p *part) witnesses(bounds ...machine.RangeLock) []string {
	names := slices.Clip(p.names)
	for _, own := range p.ranges {
		for _, other := range bounds {
			names = append(names, max(own.From, other.From))
		}
	}
	return names
}

func (c *Checker) newPart(g raft.GroupID, index uint64, command *machine.Command) *part {
	id := machine.TxnID{Coordinator: command.Txn.Coordinator, Session: command.Session, Seq: command.Seq}
	p := &part{
		PreparedTxn: machine.PreparedTxn{Index: index, ID: id, Attempt: command.Txn.Attempt},
		entry:       entryValue(g, index), txn: c.transaction(id),
	}
	for i := range command.Ops {
		op := &command.Ops[i]
		if op.Kind.UsesRange() {
			p.ranges = append(p.ranges, lockOf(op))
			continue
		}
		key := keyValue(g, op.Key)
		if !p.uses(key) {
			p.names, p.keys = append(p.names, string(op.Key)), append(p.keys, key)
		}
		if changesKey(op) && !p.writes(key) {
			p.written = append(p.written, key)
		}
	}
	for _, other := range c.partition(g).prepared {
		for _, name := range slices.Concat(p.names, other.witnesses(p.ranges...)) {
			key := keyValue(g, []byte(name))
			p.cover(name, key)
			other.cover(name, key)
		}
	}
	c.parts[p.entry] = p
	return p
}

func (p *part) uses(key interp.Value) bool {
	return slices.Contains(p.keys, key) || slices.Contains(p.covered, key)
}

// usedKeys lists the keys for which uses is true.
func (p *part) usedKeys() []interp.Value { return append(slices.Clip(p.keys), p.covered...) }

func (p *part) writes(key interp.Value) bool { return slices.Contains(p.written, key) }

// writesIn reports whether the part writes a key in a range.
func (p *part) writesIn(r kvop.Range) bool {
	for i, name := range p.names {
		if p.writes(p.keys[i]) && r.Contains([]byte(name)) {
			return true
		}
	}
	return slices.ContainsFunc(p.ranges, func(l machine.RangeLock) bool {
		return l.Exclusive && r.Overlaps(kvop.Range{From: []byte(l.From), To: []byte(l.To)})
	})
}

func changesKey(op *kvop.Op) bool {
	return op.Kind == kvop.Put || op.Kind == kvop.LeasedPut || op.Kind == kvop.Delete || op.Kind == kvop.Increment
}

// readsKey reports whether the result of an operation depends on the value of its key.
func readsKey(op *kvop.Op) bool {
	return op.Cond != kvop.CondNone ||
		op.Kind == kvop.Get || op.Kind == kvop.Expire || op.Kind == kvop.Delete || op.Kind == kvop.Increment
}

// background implements the functions of the specification. An entry that has prepared no part
// belongs to a transaction without events, and uses no keys.
func (c *Checker) background() interp.Background {
	unknown := &part{txn: c.transaction(machine.TxnID{})}
	content := func(entry interp.Value) *part {
		if p := c.parts[entry]; p != nil {
			return p
		}
		return unknown
	}
	return interp.Background{
		Functions: map[string]interp.Function{
			"coordinatorPartition": func(x, _, _ interp.Value) interp.Value { return interp.Value(c.transactions[x].id.Coordinator) },
			"participant": func(x, p, _ interp.Value) interp.Value {
				return interp.Bool(slices.Contains(c.transactions[x].participants, p))
			},
			"none":        func(_, _, _ interp.Value) interp.Value { return none },
			"partitionOf": func(e, _, _ interp.Value) interp.Value { return interp.Value(partitionOf(e)) },
			"indexOf":     func(e, _, _ interp.Value) interp.Value { return interp.Value(indexOf(e)) },
			"txnOf":       func(e, _, _ interp.Value) interp.Value { return content(e).txn.value },
			"attemptOf":   func(e, _, _ interp.Value) interp.Value { return attemptValue(content(e).Attempt) },
			"uses":        func(e, k, _ interp.Value) interp.Value { return interp.Bool(content(e).uses(k)) },
			"writes":      func(e, k, _ interp.Value) interp.Value { return interp.Bool(content(e).writes(k)) },
			"termOf":      func(a, _, _ interp.Value) interp.Value { return a >> countBits },
		},
		Ranges: map[string]interp.Range{
			"participant": func(x, _, _ interp.Value) []interp.Value { return c.transactions[x].participants },
			"uses":        func(e, _, _ interp.Value) []interp.Value { return content(e).usedKeys() },
		},
	}
}
