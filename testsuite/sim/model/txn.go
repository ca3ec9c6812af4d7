package model

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// Txn is an interactive transaction as the application sees it. Its operations must not be recorded
// separately if they write.
type Txn struct {
	Span
	// Reads, Requires and Writes are what the last attempt read from the cluster, required and
	// wrote. Every attempt must have the same Writes, and one that is not overwritten must be
	// unique, because the application does not learn the log index.
	Reads            []Read
	Requires, Writes []core.Item
	// Lists are the lists of the last attempt, which came before its writes.
	Lists []List
	// ReadBacks may have an element for each of Writes.
	ReadBacks []ReadBack
	Outcome   core.Outcome
	// Aborted is set if the transaction returned the function's own error, and ConditionFailed if
	// it reported that one of Requires does not hold. Its reads must be consistent in both cases.
	Aborted, ConditionFailed bool
}

// Read is a value that a transaction has read.
type Read struct {
	Key string
	// Value is nil if the key was absent.
	Value []byte
	// Expires, if not nil, says whether the key had a TTL.
	Expires *bool
}

// ReadBack is what a transaction reports for a key just after it has written the key.
type ReadBack struct {
	// Value is nil if the key is absent.
	Value                []byte
	TTL                  time.Duration
	ValueKnown, TTLKnown bool
}

// RecordTxn records an interactive transaction.
func (m *Model) RecordTxn(t Txn) { m.txns = append(m.txns, t) }

// writes returns the operations that commit the transaction.
func (t *Txn) writes() (ops []kvop.Op) {
	for i := range t.Writes {
		ops = buffer(ops, &t.Writes[i])
	}
	return ops
}

// buffer appends a write to the buffered writes of a transaction. A put or a delete replaces the
// earlier writes of its key. If the put preserves the TTL, it gets the TTL that those writes left.
func buffer(ops []kvop.Op, write *core.Item) []kvop.Op {
	op := opOf(write)
	if op.Kind == kvop.Increment {
		return append(ops, op)
	}
	sameKey := func(earlier kvop.Op) bool { return string(earlier.Key) == string(op.Key) }
	for _, earlier := range ops {
		if write.KeepTTL && sameKey(earlier) {
			op = opOf(&core.Item{Kind: core.Put, Key: write.Key, Value: write.Value, TTL: earlier.TTL, KeepTTL: earlier.Expiry})
		}
	}
	return append(slices.DeleteFunc(ops, sameKey), op)
}

// checkReadBacks requires that a transaction sees its own writes. It cannot see a sum, and it knows
// a preserved TTL only if it has read that TTL.
func (t *Txn) checkReadBacks() *verdict.Violation {
	var ops []kvop.Op
	for i, r := range t.ReadBacks {
		ops = buffer(ops, &t.Writes[i])
		op := &ops[len(ops)-1]
		valueOK := !r.ValueKnown
		if op.Kind != kvop.Increment {
			valueOK = r.ValueKnown && (r.Value == nil) == (op.Kind == kvop.Delete) && string(r.Value) == string(op.Value)
		}
		if !valueOK || !op.Expiry && (!r.TTLKnown || r.TTL != op.TTL) {
			return violationf("txn/own-write", "the transaction of %v read back %q (known: %t) with a TTL of %v (known: %t), but its writes amount to %s",
				t.Span, r.Value, r.ValueKnown, r.TTL, r.TTLKnown, effectOf(op))
		}
	}
	return nil
}

func (m *Model) checkTxns() *verdict.Violation {
	for i := range m.txns {
		t := &m.txns[i]
		if v := t.checkReadBacks(); v != nil {
			return v
		}
		if t.Outcome != core.OK && !t.Aborted && !t.ConditionFailed {
			continue
		}
		m.counts.Responses++
		if v := m.checkTxn(t); v != nil {
			return v
		}
	}
	return nil
}

func (m *Model) checkTxn(t *Txn) *verdict.Violation {
	var reads, required []observation
	for _, r := range t.Reads {
		reads = append(reads, observation{m.key(r.Key), func(s state) bool {
			return s.found == (r.Value != nil) && (!s.found || s.value == string(r.Value)) && (r.Expires == nil || *r.Expires == s.expires())
		}})
	}
	for i := range t.Lists {
		if v := m.checkList(&t.Lists[i], t.Span); v != nil {
			return v
		}
		shown, _ := m.claims(&t.Lists[i])
		reads = append(reads, shown...)
	}
	for i := range t.Requires {
		op := opOf(&t.Requires[i])
		required = append(required, observation{m.key(string(op.Key)), func(s state) bool { return holds(&op, s) }})
	}
	var ok bool
	switch {
	case t.ConditionFailed:
		ok = slices.ContainsFunc(required, func(o observation) bool {
			broken := observation{o.key, func(s state) bool { return !o.matches(s) }}
			return m.together(append(slices.Clip(reads), broken), t.interval())
		})
	case t.Aborted:
		ok = m.together(reads, t.interval())
	case len(t.Writes) == 0:
		ok = m.together(append(reads, required...), t.interval())
	default:
		return m.checkCommitted(t, append(reads, required...))
	}
	if !ok {
		return violationf("txn/not-atomic", "the transaction of %v wrote nothing, but its reads and conditions were never true together", t.Span)
	}
	return nil
}

// checkCommitted requires that the writes of a transaction were executed during its call, at a
// point at which everything that it had observed was still true.
func (m *Model) checkCommitted(t *Txn, observations []observation) *verdict.Violation {
	parts := m.claimWrites(t.writes())
	if parts == nil {
		return violationf("txn/not-executed", "the transaction of %v committed, but no command executed %s", t.Span, describeOps(t.writes()))
	}
	at := parts[0].position
	when := m.commitTime(at).intersect(t.interval())
	if when.empty() {
		return violationf("real-time/write", "the transaction of %v was executed by entry %d, which cannot have been committed during the call",
			t.Span, at.index).On(at.partition, 0)
	}
	before := map[string]state{}
	for _, x := range parts {
		x.call = &t.Span
		for _, s := range x.steps {
			if !checksRange(s.op) {
				before[string(s.op.Key)] = s.before
			}
		}
	}
	for _, o := range observations {
		if s, named := before[o.key.name]; named && !o.matches(s) || !named && len(m.possible(o, when)) == 0 {
			return violationf("txn/stale-read", "the transaction of %v committed with entry %d, but what it read or required of a key was not true then: %s",
				t.Span, at.index, m.statesDuring(o.key, when)).On(at.partition, 0)
		}
	}
	return nil
}

// claimWrites returns the parts of the command that has exactly these writes, whatever its
// conditions.
func (m *Model) claimWrites(writes []kvop.Op) []*execution {
	describeWrite := func(op *kvop.Op) string {
		if op.Kind == kvop.Get || checksRange(op) {
			return ""
		}
		return effectOf(op)
	}
	for _, p := range m.sortedPartitions() {
		for _, x := range p.executions {
			if !x.succeeded() || x.call != nil || x.command.Kind == machine.CmdPrepare ||
				!slices.Contains(m.cfg.Keys, string(x.steps[0].op.Key)) {
				continue
			}
			parts := m.parts(x)
			if steps, unmatched := match(writes, parts, describeWrite); unmatched == 0 && !slices.Contains(steps, nil) {
				for _, s := range steps {
					s.claimed = true
				}
				return parts
			}
		}
	}
	return nil
}
