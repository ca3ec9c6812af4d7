package model

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// This file has the operation that checks a range, and its locks.

func checksRange(op *kvop.Op) bool { return op.Kind == kvop.CheckRange }

// inRange reports whether an operation checks a range that contains a key.
func inRange(op *kvop.Op, key string) bool {
	return checksRange(op) && key >= string(op.Key) && (len(op.RangeArgs.To) == 0 || key < string(op.RangeArgs.To))
}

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
		for key := range x.writes {
			if x != except && inRange(op, key) {
				return true
			}
		}
	}
	return false
}
