package core

import "fmt"

const (
	// maxBatchBytes bounds a batch: keys, values, expectations and itemOverhead for each item. A
	// node accepts messages of up to dial.MaxRequestBytes, 64 MiB. A larger one breaks the stream,
	// with every other request on it, again at each retry. 4 MiB are left for the envelope.
	maxBatchBytes = 60 << 20
	// itemOverhead is the least that an item takes in a message besides its bytes.
	itemOverhead = 64
)

// validate is what is wrong with an operation, "" if nothing is. Servers check the same.
func (c *Core) validate(o *Op) string {
	if o.Stale && o.Follower {
		return "a read cannot be both stale and linearizable"
	}
	switch o.Kind {
	case Batch:
		return c.validateBatch(o)
	case MultiGet, MultiPut:
		return c.validateMulti(o)
	case Scan:
		return c.checkScan(o)
	case Watch:
		return c.checkWatch(o)
	}
	return c.validateItem(o.Kind, o.Key, o.Value, o.ExpectVersion, o.ExpectValue)
}

// itemBytes is the approximate size of an item in a message.
func itemBytes(it *Item) int {
	return itemOverhead + len(it.Key) + len(it.Value) + len(it.ExpectValue)
}

func (c *Core) validateBatch(o *Op) string {
	if len(o.Items) == 0 || len(o.Items) > c.cfg.MaxBatch {
		return fmt.Sprintf("a batch must have 1 to %d items, got %d", c.cfg.MaxBatch, len(o.Items))
	}
	size := 0
	for i := range o.Items {
		it := &o.Items[i]
		size += itemBytes(it)
		if it.Kind == Batch {
			return fmt.Sprintf("item %d: a batch cannot contain a batch", i)
		}
		if message := c.validateItem(it.Kind, it.Key, it.Value, it.ExpectVersion, it.ExpectValue); message != "" {
			return fmt.Sprintf("item %d: %s", i, message)
		}
	}
	if size > maxBatchBytes {
		return fmt.Sprintf("the batch has %d bytes, including %d for each item, and the limit is %d: split it", size, itemOverhead, maxBatchBytes)
	}
	return ""
}

func (c *Core) validateMulti(o *Op) string {
	if len(o.Items) == 0 || len(o.Items) > c.cfg.MaxItems {
		return fmt.Sprintf("a %s must have 1 to %d items, got %d", o.Kind, c.cfg.MaxItems, len(o.Items))
	}
	seen := make(map[string]int, len(o.Items))
	for i := range o.Items {
		it := &o.Items[i]
		if message := c.validateItem(it.Kind, it.Key, it.Value, it.ExpectVersion, it.ExpectValue); message != "" {
			return fmt.Sprintf("item %d: %s", i, message)
		}
		if o.Kind == MultiGet {
			if it.Kind != Get {
				return fmt.Sprintf("item %d: a multi-get cannot contain a %s", i, it.Kind)
			}
			continue
		}
		if it.Kind != Put && it.Kind != Delete {
			return fmt.Sprintf("item %d: a multi-put cannot contain a %s: send it separately or in a batch", i, it.Kind)
		}
		if before, twice := seen[string(it.Key)]; twice {
			return fmt.Sprintf("items %d and %d have the same key, but the items of a multi-put have no order", before, i)
		}
		seen[string(it.Key)] = i
	}
	return ""
}

func (c *Core) validateItem(kind Kind, key, value []byte, expectVersion uint64, expectValue []byte) string {
	switch {
	case kind < Put || kind > Expire || kind > PutIfAbsent && kind < Increment:
		return fmt.Sprintf("unknown operation kind %d", uint8(kind))
	case len(key) == 0:
		return "the key is empty"
	case len(key) > c.cfg.MaxKey:
		return fmt.Sprintf("the key has %d bytes, the limit is %d", len(key), c.cfg.MaxKey)
	case len(value) > c.cfg.MaxValue:
		return fmt.Sprintf("the value has %d bytes, the limit is %d: split it over several keys", len(value), c.cfg.MaxValue)
	case len(expectValue) > c.cfg.MaxValue:
		return fmt.Sprintf("the expected value has %d bytes, the limit is %d", len(expectValue), c.cfg.MaxValue)
	case (kind == CASVersion || kind == RequireVersion) && expectVersion == 0:
		return "the expected version must be at least 1; to require a missing key, use put-if-absent"
	}
	return ""
}
