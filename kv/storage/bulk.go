package storage

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfastdb/holdfast/kv/env"
)

var (
	_ env.BulkReader = (*Pebble)(nil)
	_ env.BulkReader = (*pebbleSnapshot)(nil)
)

// GetEach implements env.BulkReader.
func (p *Pebble) GetEach(keys [][]byte, fn func(i int, value []byte)) error {
	if err := p.drain(); err != nil {
		return err
	}
	return getEach(p.db, keys, fn)
}

// GetEach implements env.BulkReader.
func (s *pebbleSnapshot) GetEach(keys [][]byte, fn func(i int, value []byte)) error {
	if s.s == nil {
		return errSnapshotClosed
	}
	return getEach(s.s, keys, fn)
}

// getEach uses one iterator, which keeps the index and the last block of each file at hand, whereas
// Get opens them again for each key. Like Get, a prefix seek skips files by their filters.
func getEach(r pebble.Reader, keys [][]byte, fn func(i int, value []byte)) error {
	it, err := r.NewIter(nil)
	if err == nil {
		err = errors.Join(seekEach(it, keys, fn), it.Close())
	}
	if err != nil {
		return fmt.Errorf("storage: read %d keys: %w", len(keys), readError(err))
	}
	return nil
}

func seekEach(it *pebble.Iterator, keys [][]byte, fn func(i int, value []byte)) error {
	for i, key := range keys {
		if !seekKey(it, key) {
			if err := it.Error(); err != nil {
				return err
			}
			continue
		}
		value, err := it.ValueAndErr()
		if err != nil {
			return err
		}
		fn(i, value)
	}
	return nil
}

// seekKey reports whether a key exists. With Pebble's default comparer, the prefix of a key is the
// whole key.
func seekKey(it *pebble.Iterator, key []byte) bool {
	if len(key) == 0 {
		// Pebble does not expect a seek for the empty key: as a prefix it matches any key, and the
		// checks that the race detector enables read its first byte.
		return it.First() && len(it.Key()) == 0
	}
	return it.SeekPrefixGE(key)
}
