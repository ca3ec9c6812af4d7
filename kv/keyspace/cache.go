package keyspace

import "github.com/holdfastdb/holdfast/kv/env"

// recordCache keeps the records of a keyspace that are looked up by their keys (ETCD-13). Every
// replica reads the head of each key that it writes and the record of each lease that it renews,
// and ranges read the changes that hold the values. The zero value caches nothing.
type recordCache struct {
	cache env.RowCache
	rows  env.RowView
	// onlyChanges is set in the cache of a frozen keyspace.
	onlyChanges bool
}

func newRecordCache(cache env.RowCache) recordCache {
	c := recordCache{cache: cache}
	c.clear()
	return c
}

// clear forgets all records. Frozen copies keep theirs.
func (c *recordCache) clear() {
	if c.cache != nil {
		c.rows = c.cache.View()
	}
}

// frozen returns the cache for a copy of the keyspace that later commands must not affect. It
// shares the changes, which are never overwritten.
func (c *recordCache) frozen() recordCache { return recordCache{rows: c.rows, onlyChanges: true} }

func (c *recordCache) holds(record []byte) bool {
	kind := string(record[:1])
	return c.rows != nil && (kind == kindChange || !c.onlyChanges && (kind == kindHead || kind == kindLease))
}

// get returns a copy of a record's value.
func (c *recordCache) get(record []byte) (value []byte, found bool) {
	if c.holds(record) {
		_, value, found = c.rows.Get(record)
	}
	return value, found
}

// lend calls fn with a record's value, if it is cached.
func (c *recordCache) lend(record []byte, fn func(value []byte)) {
	if c.holds(record) {
		c.rows.Lend(record, fn)
	}
}

// set notes the value of a record, or its deletion if value is nil.
func (c *recordCache) set(record, value []byte) {
	switch {
	case !c.holds(record):
	case value == nil:
		c.rows.Delete(record)
	default:
		c.rows.Set(record, 0, value)
	}
}

// evict drops a change whose value has been replaced, so that the cache grows with the keys and not
// with their history.
func (c *recordCache) evict(at position) {
	if c.rows != nil {
		c.rows.Delete(at.appendKey(nil))
	}
}
