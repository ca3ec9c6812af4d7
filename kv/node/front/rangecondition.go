package front

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/hashing"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// A CHECK_RANGE names a range and one digest for each partition. A state machine only knows its own
// keys, so its kvop.CheckRange has a single digest.

func isRangeCheck(op *kvpb.Op) bool { return op.GetKind() == kvpb.OpKind_CHECK_RANGE }

func usesRange(op *kvpb.Op) bool {
	kind, _ := kvop.KindOf(op.GetKind())
	return kind.UsesRange()
}

// rangePartitions returns the first and the last partition that can have keys of a range. They are
// equal if the whole range has one key tag.
func rangePartitions(c *placement.Cluster, r kvop.Range) (first, last uint64) {
	prefix := r.CommonPrefix()
	if _, tagged := hashing.Tag(prefix); tagged && c.KeyTags {
		only := uint64(c.Partition(prefix))
		return only, only
	}
	return 1, uint64(c.Partitions)
}

// checkDigestsWithin returns an error if a CHECK_RANGE expects keys in a partition that it does not
// check. Ignoring such a digest would silently weaken the condition.
func checkDigestsWithin(op *kvpb.Op, first, last uint64) error {
	for _, d := range op.RangeDigests {
		if p := d.GetPartition(); p < first || p > last {
			return fmt.Errorf("the check of %v has a digest for partition %d, but it only covers partitions %d to %d",
				kvop.WireRange(op), p, first, last)
		}
	}
	return nil
}

// checkRangeRoute returns an error unless a request for one partition can execute an operation on
// a range.
func checkRangeRoute(c *placement.Cluster, partition uint64, req *kvpb.Request, op *kvpb.Op) error {
	first, last := rangePartitions(c, kvop.WireRange(op))
	if partition < first || partition > last || first != last && req.Kind != kvpb.RequestKind_READ {
		return reasonf(kvpb.Reason_KEY_IN_OTHER_PARTITION, "partition %d does not have %v: use a request of kind TXN",
			partition, kvop.WireRange(op))
	}
	return checkDigestsWithin(op, partition, partition)
}

var errUnshardedDigests = errors.New("an unsharded cluster has one digest for each range")

// checkUnshardedRanges returns an error if a CHECK_RANGE has digests for several partitions.
func checkUnshardedRanges(req *kvpb.Request) error {
	if slices.ContainsFunc(req.Ops, func(op *kvpb.Op) bool { return isRangeCheck(op) && len(op.RangeDigests) > 1 }) {
		return errUnshardedDigests
	}
	return nil
}

// checkRangeKeys returns an error if valid operations expect too many keys in their ranges.
func checkRangeKeys(ops []*kvpb.Op) error {
	var keys uint64
	for _, op := range ops {
		for i := 0; i < len(op.RangeDigests) && isRangeCheck(op); i++ {
			keys += op.RangeDigests[i].Count
		}
	}
	if keys > kvop.MaxRangeKeys {
		return kvop.TooManyRangeKeys(keys)
	}
	return nil
}

// readBlocked reports whether a prepared transaction may have changed a key that an operation of a
// READ uses.
func readBlocked(m *machine.Machine, op *kvpb.Op) bool {
	if isRangeCheck(op) {
		return m.RangeBlocked(kvop.WireRange(op))
	}
	return m.ReadBlocked(op.Key)
}

// respondToRangeRead responds to a READ and reports true if one of its ranges has changed or is too
// large.
func (q *request) respondToRangeRead(index uint64) bool {
	switch {
	case q.err == machine.ErrRangeTooLarge:
		q.rejectInvalid(q.err)
	case q.err == nil && slices.ContainsFunc(q.values, func(r machine.OpResult) bool { return r.CondFailed }):
		q.respond(&kvpb.Response{Code: kvpb.Code_CONDITION_FAILED, Index: index, Results: wireResults(make([]machine.OpResult, len(q.values)))})
	default:
		return false
	}
	return true
}
