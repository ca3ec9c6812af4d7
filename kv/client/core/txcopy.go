package core

import "github.com/holdfastdb/holdfast/kv/ordered"

// ReadSet is what an attempt of a transaction has read.
type ReadSet struct {
	Lists []ListSpec
	// Keys were read without their TTLs, and KeysWithTTL with them.
	Keys, KeysWithTTL [][]byte
}

// readSet returns the reads that will probably serve the next attempt. A list of keys, some of
// which were then read, gets its values, because the next attempt may read other keys of it.
func (t *Tx) readSet() *ReadSet {
	s := &ReadSet{}
	var read ordered.Keys
	for _, k := range t.keys {
		if k.ttlRead {
			s.KeysWithTTL = append(s.KeysWithTTL, k.key)
		} else {
			s.Keys = append(s.Keys, k.key)
			read.Set(string(k.key), true)
		}
	}
	for _, seen := range t.lists.seen.All() {
		spec := *seen.spec
		_, someRead := read.First(string(seen.keys.From), string(seen.keys.To))
		if spec.KeysOnly && spec.MaxBytes == 0 && someRead {
			spec.KeysOnly = false
		}
		s.Lists = append(s.Lists, spec)
	}
	return s
}

// stored returns a key as it was read by an attempt that has written nothing.
func (t *Tx) stored(key []byte, withTTL bool) (r ItemResult, known bool) {
	if k := t.byName[string(key)]; k != nil {
		r = ItemResult{Found: k.value != nil, Value: k.value, Version: k.read.ExpectVersion, TTL: k.ttl}
		return r, !withTTL || k.ttlRead || !r.Found
	}
	for _, s := range t.lists.seen.Containing(key) {
		switch pairs := s.source.within(rangeOfKey(key)); {
		case len(pairs) == 0:
			return r, true
		case s.source.hasValues && !withTTL:
			return ItemResult{Found: true, Value: pairs[0].Value, Version: pairs[0].Version}, true
		}
	}
	return r, false
}

// ToCopy returns the reads of the previous attempt if the current one should run on a copy of them
// (CORE-41), and otherwise nil. With TxnSpec.Copy, the caller calls it before each read of the
// function. It then repeats those reads in a transaction of their own, without TxnSpec.Copy, and
// passes the last attempt of that transaction to UseCopy if it succeeds.
func (r *TxnRun) ToCopy() *ReadSet {
	r.expect("ToCopy", TxnExecute, TxnResume)
	reads := r.turn.toCopy
	r.turn.toCopy = nil
	return reads
}

// UseCopy serves the attempt's reads from a consistent copy, as far as it has them.
func (r *TxnRun) UseCopy(from *Tx) {
	r.expect("UseCopy", TxnExecute, TxnResume)
	a := &r.attempt
	a.copy = from
	for _, s := range from.lists.seen.All() { // the rest of a fetched range was not validated
		a.tx.lists.add(&fetchedRange{keys: s.keys, pairs: s.source.within(s.keys), hasValues: s.source.hasValues})
	}
}

// readFromCopy reads a key from the attempt's copy, and reports whether that was possible.
func (a *txnAttempt) readFromCopy(key []byte, withTTL bool) bool {
	if a.copy == nil {
		return false
	}
	r, known := a.copy.stored(key, withTTL)
	switch {
	case known && withTTL:
		a.tx.ReadTTL(key, &r)
	case known:
		a.tx.Read(key, &r)
	}
	return known
}

// onlyUsedCopy reports whether the attempt's reads are consistent without a validation.
func (a *txnAttempt) onlyUsedCopy() bool {
	return a.copy != nil && !a.usedCluster && len(a.tx.required) == 0
}
