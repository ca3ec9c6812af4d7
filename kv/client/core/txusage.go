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

// Usage returns the size of the attempt. It takes time in proportion to the number of keys.
func (t *Tx) Usage() TxUsage {
	u := TxUsage{Keys: len(t.keys)}
	for _, k := range t.keys {
		u.Writes += len(k.writes)
		u.Bytes += len(k.key) + len(k.value)
	}
	for _, f := range t.lists.fetched {
		for i := range f.pairs {
			u.Bytes += len(f.pairs[i].Key) + len(f.pairs[i].Value)
		}
	}
	return u
}
