package checker

// First sets the initial value of a key. By default a key does not exist. Call First before any
// client uses the key.
//
// The value is recorded as a write. Below consistency.StrictSerializable, transactions may be
// ordered before that write, so a read that misses the initial value is not a violation there.
func (h *History) First(key string, value any) {
	c := h.begin(nil, &operation{kind: kindFirst, object: key}, value)
	_ = c.end(c.op.result, nil)
}

// Put writes the value of a key. Writing nil deletes the key.
func (h *History) Put(key string, value any) *Write {
	return &Write{h.begin(nil, &operation{kind: kindPut, object: key}, value)}
}

// Delete removes a key, if it exists.
func (h *History) Delete(key string) *Write {
	return &Write{h.begin(nil, &operation{kind: kindDelete, object: key})}
}

// Get reads the value of a key.
func (h *History) Get(key string) *Read {
	return &Read{h.begin(nil, &operation{kind: kindGet, object: key})}
}

// CompareAndSet writes value if the key's current value is old. A nil old means that the key must
// not exist. If the condition did not hold, the check only verifies that the value was not written,
// since many stores also reject a compare-and-set under contention.
//
// Writing nil deletes the key. If the outcome of such a delete is unknown, the check allows it to
// take effect whatever the key's value is. A history with such deletes is checked like one with
// transactions, which takes longer if values repeat.
func (h *History) CompareAndSet(key string, old, value any) *Attempt {
	return &Attempt{h.begin(nil, &operation{kind: kindSwap, object: key}, value, old)}
}
