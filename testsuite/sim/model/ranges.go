package model

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// This file has the operation that checks a range, and the locks on ranges.

func checksRange(op *kvop.Op) bool { return op.Kind == kvop.CheckRange }

// onRange reports whether the key of an operation is only the start of a range.
func onRange(op *kvop.Op) bool { return checksRange(op) || deletesRange(op) }

// inRange reports whether an operation checks or deletes a range that covers a key.
func inRange(op *kvop.Op, key string) bool {
	return (checksRange(op) || deletesRange(op) && !kvop.IsReserved([]byte(key))) && key >= string(op.Key) && endsAfter(op, key)
}

func endsAfter(op *kvop.Op, key string) bool {
	return len(op.RangeArgs.To) == 0 || key < string(op.RangeArgs.To)
}

// overlap reports whether the ranges of two operations overlap.
func overlap(a, b *kvop.Op) bool { return endsAfter(a, string(b.Key)) && endsAfter(b, string(a.Key)) }

// rangeHolds reports whether the partition's keys in the range of an operation have the digest that
// the operation expects. kvpb.proto defines the digest.
func (p *partition) rangeHolds(op *kvop.Op) bool {
	var count, sum uint64
	for _, k := range p.keys {
		if s := k.states.now(); s.found && inRange(op, k.name) {
			count++
			sum += xxhash.Sum64(binary.LittleEndian.AppendUint64([]byte(k.name), s.version))
		}
	}
	return count == op.RangeArgs.Expect.Count && sum == op.RangeArgs.Expect.Sum
}

// lockedRange reports whether a prepared transaction other than except writes a key in the range of
// an operation.
func (p *partition) lockedRange(op *kvop.Op, except *execution) bool {
	for _, x := range p.prepared {
		if first := x.steps[0].op; x != except && deletesRange(first) && overlap(first, op) {
			return true
		}
		for key := range x.writes {
			if x != except && inRange(op, key) {
				return true
			}
		}
	}
	return false
}
