package model

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// RangeDelete is a call that deletes a range atomically. If one is recorded, all must be.
type RangeDelete struct {
	Span
	Range   kvop.Range
	Outcome core.Outcome
	// Result is the response if Outcome is OK.
	Result core.Result
	// Limit is the most keys that the nodes delete at once.
	Limit int
}

// RecordRangeDelete records a range delete.
func (m *Model) RecordRangeDelete(d RangeDelete) { m.rangeDeletes = append(m.rangeDeletes, d) }

// String describes the call.
func (d *RangeDelete) String() string { return fmt.Sprintf("%v, which deletes %v,", d.Span, d.Range) }

func deletesRange(op *kvop.Op) bool { return op.Kind == kvop.DeleteRange }

// runRangeDelete evaluates a range delete, and reports whether it is within its limits.
func (p *partition) runRangeDelete(x *execution, s *step) bool {
	keyBytes, scanned := 0, 0
	for _, k := range p.keys {
		now := k.states.now()
		if !now.found || k.name < string(s.op.Key) || !endsAfter(s.op, k.name) {
			continue
		}
		scanned += len(k.name) + len(now.value)
		if inRange(s.op, k.name) {
			keyBytes += len(k.name)
			x.writes[k.name] = state{version: x.index + p.base, writer: x}
		}
	}
	s.changed = true
	if cfg := &p.model.cfg; cfg.DeletedKeyBytes > 0 && (keyBytes > cfg.DeletedKeyBytes || scanned > cfg.DeleteScanBytes) {
		return false
	}
	return uint64(len(x.writes)) < s.op.RangeArgs.FewerThan
}

// lockedForDelete reports whether a prepared transaction other than except uses a key that a range
// delete covers, or a range that overlaps it.
func (p *partition) lockedForDelete(op *kvop.Op, except *execution) bool {
	return slices.ContainsFunc(p.prepared, func(x *execution) bool {
		return x != except && slices.ContainsFunc(x.steps, func(s step) bool {
			return onRange(s.op) && overlap(s.op, op) || !onRange(s.op) && inRange(op, string(s.op.Key))
		})
	})
}

// executes reports whether x is the entry that decides a delete of the call's range.
func (d *RangeDelete) executes(x *execution) bool {
	op := x.steps[0].op
	return x.command.Kind != machine.CmdPrepare && deletesRange(op) && !x.aborted &&
		bytes.Equal(op.Key, d.Range.From) && bytes.Equal(op.RangeArgs.To, d.Range.To)
}

// checkRangeDeletes checks MODEL-9, and MODEL-2 for range deletes.
func (m *Model) checkRangeDeletes() *verdict.Violation {
	var unknown []*RangeDelete
	for i := range m.rangeDeletes {
		switch d := &m.rangeDeletes[i]; {
		case d.Outcome == core.Unknown:
			unknown = append(unknown, d)
		case d.Outcome == core.OK:
			m.counts.Responses++
			if v := m.checkRangeDelete(d); v != nil {
				return v
			}
		}
	}
	for _, p := range m.sortedPartitions() {
		for _, x := range p.executions {
			if len(m.rangeDeletes) == 0 || x.call != nil || !x.succeeded() || x.command.Kind == machine.CmdPrepare || !deletesRange(x.steps[0].op) {
				continue
			}
			i := slices.IndexFunc(unknown, func(d *RangeDelete) bool { return d.executes(x) })
			if i < 0 {
				return violationf("range-delete/unrequested", "entry %d deleted a range, but no call accounts for that", x.index).On(p.id, 0)
			}
			unknown = slices.Delete(unknown, i, i+1)
		}
	}
	return nil
}

func (m *Model) checkRangeDelete(d *RangeDelete) *verdict.Violation {
	at := position{max(d.Result.Partition, 1), d.Result.Index}
	x := m.partition(at.partition).executionAt(at.index)
	switch {
	case x == nil || x.call != nil || !d.executes(x) || x.failed != d.Result.ConditionFailed:
		return violationf("range-delete/not-executed", "%v was acknowledged with entry %d, which did something else", d, at.index)
	case m.commitTime(at).intersect(d.interval()).empty():
		return violationf("real-time/write", "%v was executed by entry %d, which cannot have been committed during the call", d, at.index)
	}
	x.call = &d.Span
	parts, deleted, everFound := m.parts(x), 0, 0
	for _, part := range parts {
		deleted += len(part.writes)
	}
	for _, k := range m.keysWithPrefix("") {
		if !inRange(x.steps[0].op, k.name) {
			continue
		}
		everFound++
		if !x.failed && !slices.ContainsFunc(parts, func(part *execution) bool { return part.partition == k.partition.id }) {
			return violationf("range-delete/partition", "%v left out partition %d, which has key %q", d, k.partition.id, k.name)
		}
	}
	switch {
	case x.failed && everFound <= d.Limit:
		return violationf("range-delete/limit", "%v was refused, but its range never had more than %d keys", d, d.Limit)
	case !x.failed && deleted > d.Limit:
		return violationf("range-delete/limit", "%v deleted %d keys, but the limit is %d", d, deleted, d.Limit)
	case !x.failed && deleted != d.Result.Count:
		return violationf("range-delete/count", "%v reports %d keys, but the model expects %d", d, d.Result.Count, deleted)
	}
	return nil
}
