package keyspace

import (
	"bytes"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// withValue returns a version of a key with its value.
func (k *space) withValue(key []byte, h head) (*etcdpb.KeyValue, error) {
	at := h.at.key()
	record, _, err := k.get(at)
	if err != nil {
		return nil, err
	}
	c, err := decodeChange(at, record)
	if err == nil && !bytes.Equal(c.key, key) {
		err = damaged(at)
	}
	return h.keyValue(key, c.value), err
}

// eachValue calls fn with the value of each existing version, and its position in versions. The
// calls are in any order, and a value is only valid during its call. It must be called between
// batches. keep says whether the values are likely to be read again.
func (k *space) eachValue(versions []keyHead, keep bool, fn func(i int, value []byte)) error {
	var missing []int
	var key [changeKeyLen]byte
	var i int
	var passed bool
	pass := func(record []byte) { passed = passValue(&versions[i], record, func(value []byte) { fn(i, value) }) }
	for i = range versions {
		if !versions[i].exists() {
			continue
		}
		passed = false
		k.cache.lend(versions[i].at.appendKey(key[:0]), pass)
		if !passed {
			missing = append(missing, i)
		}
	}
	return k.readValues(versions, missing, keep, fn)
}

// readValues is eachValue for the versions at the given positions, which it reads from the engine
// in the order in which they are stored.
func (k *space) readValues(versions []keyHead, positions []int, keep bool, fn func(i int, value []byte)) error {
	slices.SortFunc(positions, func(a, b int) int { return versions[a].at.compare(versions[b].at) })
	keys := make([][]byte, len(positions))
	all := make([]byte, 0, len(positions)*(len(k.prefix)+changeKeyLen))
	for n, i := range positions {
		start := len(all)
		all = versions[i].at.appendKey(append(all, k.prefix...))
		keys[n] = all[start:]
	}
	// intact is the number of versions before the first one that is missing or damaged.
	intact := 0
	err := env.GetEach(k.engine, keys, func(n int, record []byte) {
		i := positions[n]
		if n != intact || !passValue(&versions[i], record, func(value []byte) { fn(i, value) }) {
			return
		}
		intact++
		if keep {
			k.cache.set(keys[n][len(k.prefix):], record)
		}
	})
	if err == nil && intact < len(positions) {
		return damaged(versions[positions[intact]].at.key())
	}
	return err
}

// passValue calls fn with the value in the record of a change, and reports whether that is the
// change which has written the version.
func passValue(version *keyHead, record []byte, fn func(value []byte)) bool {
	c, ok := parseChange(record)
	if !ok || c.head.at != version.at || c.head.size != version.size || !bytes.Equal(c.key, version.key) {
		return false
	}
	fn(c.value)
	return true
}
