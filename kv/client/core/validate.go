package core

import (
	"bytes"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

const (
	// maxBatchBytes limits the size of a batch: its keys, values and expected values, plus
	// itemOverhead for each item. A node accepts messages of up to dial.MaxRequestBytes (64 MiB),
	// of which 4 MiB are left for the envelope. A larger message would break the stream, along with
	// every other request on it, and would do so again at each retry.
	maxBatchBytes = 60 << 20
	// itemOverhead is the size that an item is assumed to take in a message besides its byte
	// strings.
	itemOverhead = 64
	// maxPage is the maximum of Op.Limit.
	maxPage = 1 << 20
	// maxWatchKeys is the maximum number of keys that a node lets one watch have in a partition.
	maxWatchKeys = 1024
)

// validator checks operations before they are sent, against the limits that servers apply too. Its
// methods return a message that explains why an operation is invalid, or "" if it is valid.
type validator struct {
	limits                      kvop.Limits
	maxBatch, maxPart, maxItems int
}

func newValidator(cfg *Config) validator {
	return validator{kvop.Limits{MaxKey: cfg.MaxKey, MaxValue: cfg.MaxValue}, cfg.MaxBatch, cfg.maxPart(), cfg.MaxItems}
}

func (v *validator) check(o *Op) string {
	if o.Stale && o.Follower {
		return "a read cannot be both stale and linearizable"
	}
	switch o.Kind {
	case Batch:
		return v.checkBatch(o)
	case MultiGet, MultiPut:
		return v.checkMulti(o)
	case Scan:
		return v.checkScan(o)
	case List:
		return v.checkList(o.List)
	case DeleteRange:
		return v.checkRangeDelete(o)
	case Watch:
		return v.checkWatch(o)
	case KeyspaceWrite, KeyspaceRead:
		return v.checkKeyspace(o)
	}
	return v.checkItem(o.Kind, o.Key, o.Value, o.ExpectVersion, o.ExpectValue)
}

// itemBytes is the approximate size of an item in a message.
func itemBytes(it *Item) int {
	return itemOverhead + len(it.Key) + len(it.Value) + len(it.ExpectValue)
}

func (v *validator) checkBatch(o *Op) string {
	if message := v.checkBatchLength(o); message != "" {
		return message
	}
	size := 0
	for i := range o.Items {
		it := &o.Items[i]
		size += itemBytes(it)
		if it.Kind == Batch {
			return fmt.Sprintf("item %d: a batch cannot contain a batch", i)
		}
		if message := v.checkBatchItem(it); message != "" {
			return fmt.Sprintf("item %d: %s", i, message)
		}
	}
	if size > maxBatchBytes {
		return fmt.Sprintf("the batch has %d bytes, including %d for each item, and the limit is %d: split it", size, itemOverhead, maxBatchBytes)
	}
	return ""
}

// checkBatchLength checks the number of items, of which gets and conditions have a higher limit.
func (v *validator) checkBatchLength(o *Op) string {
	var count kvop.OpCount
	for i := range o.Items {
		count.Add(o.Items[i].Kind.traits().op)
	}
	most := min(kvop.GetFactor*v.maxBatch, kvop.MaxOps)
	switch n := count.Total; {
	case n > v.maxPart && (o.Stale || o.NoSession) && o.isRead(): // it cannot fall back on key locks
		return fmt.Sprintf("a batch must have 1 to %d items if it is a stale read or a read without a session, got %d", v.maxPart, n)
	case n == 0 || n > v.maxBatch && count.Writes == n:
		return fmt.Sprintf("a batch must have 1 to %d items, got %d", v.maxBatch, n)
	case count.Writes > v.maxBatch:
		return fmt.Sprintf("a batch may have %d writes and ranges, got %d", v.maxBatch, count.Writes)
	case n > most:
		return fmt.Sprintf("a batch may have %d reads, conditions and writes in total, got %d", most, n)
	}
	return ""
}

func (v *validator) checkMulti(o *Op) string {
	if len(o.Items) == 0 || len(o.Items) > v.maxItems {
		return fmt.Sprintf("a %s must have 1 to %d items, got %d", o.Kind, v.maxItems, len(o.Items))
	}
	seen := make(map[string]int, len(o.Items))
	for i := range o.Items {
		it := &o.Items[i]
		if message := v.checkBatchItem(it); message != "" {
			return fmt.Sprintf("item %d: %s", i, message)
		}
		if o.Kind == MultiGet {
			if it.Kind != Get && it.Kind != RequireRange { // a range ends its reservation this way
				return fmt.Sprintf("item %d: a multi-get cannot contain a %s", i, it.Kind)
			}
			continue
		}
		if it.Kind != Put && it.Kind != Delete {
			return fmt.Sprintf("item %d: a multi-put cannot contain a %s: send it separately or in a batch", i, it.Kind)
		}
		if earlier, duplicate := seen[string(it.Key)]; duplicate {
			return fmt.Sprintf("items %d and %d have the same key, but the items of a multi-put have no order", earlier, i)
		}
		seen[string(it.Key)] = i
	}
	return ""
}

func (v *validator) checkBatchItem(it *Item) string {
	if it.listed == nil {
		return v.checkItem(it.Kind, it.Key, it.Value, it.ExpectVersion, it.ExpectValue)
	}
	if err := it.keyRange().Check(v.limits); err != nil {
		return err.Error()
	}
	return ""
}

func (v *validator) checkItem(kind Kind, key, value []byte, expectVersion uint64, expectValue []byte) string {
	if !kind.allowedInBatch() {
		return fmt.Sprintf("unknown operation kind %d", uint8(kind))
	}
	if kind == RequireRange {
		return "only a transaction that has listed a range can check it"
	}
	op := kvop.Op{Key: key, Value: value, Cond: kind.traits().cond, CondVersion: expectVersion, CondValue: expectValue}
	if err := op.CheckKeyAndValue(v.limits); err != nil {
		return err.Error()
	}
	return ""
}

func (v *validator) checkScan(o *Op) string {
	switch {
	case len(o.Prefix) > v.limits.MaxKey:
		return fmt.Sprintf("the prefix has %d bytes, the limit of keys is %d", len(o.Prefix), v.limits.MaxKey)
	case o.Limit < 0 || o.Limit > maxPage:
		return fmt.Sprintf("the limit of a page must be 0 to %d, got %d", maxPage, o.Limit)
	case len(o.Cursor) == 0:
		return ""
	}
	p, err := readCursor(o.Cursor)
	switch {
	case err != nil:
		return err.Error()
	case !bytes.Equal(p.prefix, o.Prefix):
		return fmt.Sprintf("the cursor belongs to a scan of the prefix %q, not %q", p.prefix, o.Prefix)
	}
	return ""
}

func (v *validator) checkWatch(o *Op) string {
	switch w := o.Watch; {
	case w == nil:
		return "a watch has no WatchOp"
	case len(w.Keys) > maxWatchKeys:
		return fmt.Sprintf("a watch has %d keys in a partition, the limit is %d", len(w.Keys), maxWatchKeys)
	}
	return ""
}
