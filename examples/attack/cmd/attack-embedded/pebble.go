package main

import "github.com/cockroachdb/pebble/v2"

type pebbleStore struct {
	db    *pebble.DB
	write *pebble.WriteOptions
}

func openPebble(dir string, sync bool) (store, error) {
	db, err := pebble.Open(dir, &pebble.Options{
		FormatMajorVersion:  pebble.FormatNewest,
		MemTableSize:        32 << 10,
		MaxManifestFileSize: 4 << 10,
	})
	return pebbleStore{db, &pebble.WriteOptions{Sync: sync}}, err
}

func (s pebbleStore) Put(key, value []byte) error {
	return s.db.Set(key, value, s.write)
}

func (s pebbleStore) Scan(prefix []byte, visit func([]byte)) error {
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: prefix, UpperBound: after(prefix)})
	if err != nil {
		return err
	}
	for it.First(); it.Valid(); it.Next() {
		visit(it.Value())
	}
	return it.Close()
}
