package main

import "github.com/dgraph-io/badger/v4"

type badgerStore struct{ db *badger.DB }

func openBadger(dir string, sync bool) (store, error) {
	db, err := badger.Open(badger.DefaultOptions(dir).
		WithSyncWrites(sync).
		WithMemTableSize(64 << 10).
		WithValueThreshold(1 << 10). // The default does not fit into so small a memtable.
		WithValueLogFileSize(1 << 20))
	return badgerStore{db}, err
}

func (s badgerStore) Put(key, value []byte) error {
	return s.db.Update(func(tx *badger.Txn) error { return tx.Set(key, value) })
}

func (s badgerStore) Scan(prefix []byte, visit func([]byte)) error {
	return s.db.View(func(tx *badger.Txn) error {
		it := tx.NewIterator(badger.IteratorOptions{Prefix: prefix})
		defer it.Close()
		for it.Rewind(); it.Valid(); it.Next() {
			value, err := it.Item().ValueCopy(nil)
			if err != nil {
				return err
			}
			visit(value)
		}
		return nil
	})
}
