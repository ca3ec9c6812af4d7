package kvop

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// MaxRangeKeys is the most keys that the CheckRange operations of one request may expect in total.
// Every replica scans these keys when it applies the request.
const MaxRangeKeys = 100_000

// Digest summarizes a set of keys and their versions. A key never has the same version twice
// (MACH-3), so equal digests mean equal keys and values, unless 64-bit hashes collide. The zero
// value describes the empty set.
//
// Comparing only the count and the highest version would not be enough: a prepared transaction
// writes with the version of its CmdPrepare, which may be lower than versions that a list has seen.
type Digest struct {
	Count uint64
	// Sum is the sum of the hashes of the keys, and so does not depend on their order.
	Sum uint64
}

// Add adds a key to the set. The hash is part of the wire interface (kvpb.RangeDigest).
func (d *Digest) Add(key []byte, version uint64) {
	var h xxhash.Digest
	var suffix [8]byte
	binary.LittleEndian.PutUint64(suffix[:], version)
	h.Reset()
	_, _ = h.Write(key) // never fails
	_, _ = h.Write(suffix[:])
	d.Count++
	d.Sum += h.Sum64()
}

// RangeArgs are the arguments of CheckRange and DeleteRange other than Op.Key, at which the range
// begins.
type RangeArgs struct {
	// To is the end of the range, as in Range.
	To []byte
	// Expect describes the keys that the range of a CheckRange must have in the partition.
	Expect Digest
	// FewerThan makes a DeleteRange fail unless it deletes fewer keys than this in the partition.
	FewerThan uint64
}

// Range returns the range of a CheckRange or a DeleteRange.
func (op *Op) Range() Range { return Range{From: op.Key, To: op.RangeArgs.To} }

// WireRange returns the range of a CHECK_RANGE or a DELETE_RANGE.
func WireRange(w *kvpb.Op) Range { return Range{From: w.Key, To: w.RangeEnd} }

// RangePart returns the part of a valid CHECK_RANGE that applies to one partition.
func RangePart(w *kvpb.Op, partition uint64) Op {
	op := Op{Kind: CheckRange, Key: w.Key, RangeArgs: &RangeArgs{To: w.RangeEnd}}
	at, found := slices.BinarySearchFunc(w.RangeDigests, partition, func(d *kvpb.RangeDigest, p uint64) int { return cmp.Compare(d.Partition, p) })
	if found {
		op.RangeArgs.Expect = Digest{w.RangeDigests[at].Count, w.RangeDigests[at].Sum}
	}
	return op
}

// rangeArgsOf returns the arguments of a CHECK_RANGE for a single partition, which has at most one
// digest.
func rangeArgsOf(w *kvpb.Op) *RangeArgs {
	args := &RangeArgs{To: w.RangeEnd}
	if len(w.RangeDigests) > 0 {
		args.Expect = Digest{w.RangeDigests[0].GetCount(), w.RangeDigests[0].GetSum()}
	}
	return args
}

var (
	errEmptyRange    = errors.New("the range is empty: it must end after its first key")
	errRangeArgs     = errors.New("a range check or range delete cannot have a value, a condition, a TTL or a lease")
	errDeleteDigests = errors.New("a range delete cannot have digests")
	errRangeDigests  = errors.New("the digests of a range must be in ascending order of their partitions")
)

// checkRange is Check for an operation on a range, whose key may be empty.
func (op *Op) checkRange(limits Limits) error {
	switch r := op.Range(); {
	case op.Cond != CondNone || len(op.Value) > 0 || op.TTL != 0 || op.Lease != 0:
		return errRangeArgs
	case r.Empty():
		return errEmptyRange
	case op.RangeArgs.Expect.Count > MaxRangeKeys:
		return TooManyRangeKeys(op.RangeArgs.Expect.Count)
	case op.RangeArgs.FewerThan > MaxDeletedKeys+1:
		return errors.New(TooManyDeletedKeys(MaxDeletedKeys))
	default:
		return r.Check(limits)
	}
}

// checkDigests validates the list of digests of a CHECK_RANGE.
func checkDigests(digests []*kvpb.RangeDigest) error {
	for i, d := range digests {
		switch {
		case d == nil || i > 0 && d.Partition <= digests[i-1].Partition:
			return errRangeDigests
		case d.Count > MaxRangeKeys:
			return TooManyRangeKeys(d.Count)
		}
	}
	return nil
}

// TooManyRangeKeys returns the error for a transaction whose ranges exceed MaxRangeKeys.
func TooManyRangeKeys(count uint64) error {
	return fmt.Errorf("the ranges of the transaction have %d keys, the limit is %d: list fewer keys in each transaction", count, MaxRangeKeys)
}
