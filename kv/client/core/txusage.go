package core

// TxUsage is the size of an attempt so far.
type TxUsage struct {
	// Keys is the number of distinct keys that the attempt has read or written, apart from those
	// that it has only listed.
	Keys int
	// Writes is the number of its buffered writes.
	Writes int
	// Bytes is the size of the keys and values that it holds, including the listed ones.
	Bytes int
}

// Usage returns the size of the attempt.
func (t *Tx) Usage() TxUsage {
	u := t.usage
	u.Bytes += t.lists.bytes
	return u
}

// update replaces the value and the buffered writes of a key.
func (t *Tx) update(k *txKey, value []byte, writes []Item) {
	t.usage.Bytes += len(value) - len(k.value)
	t.usage.Writes += len(writes) - len(k.writes)
	if t.written != nil {
		t.written.remove(k)
		defer t.written.add(k)
	}
	k.value = value
	k.writes = writes
}
