package main

import (
	"github.com/syndtr/goleveldb/leveldb"
	"github.com/syndtr/goleveldb/leveldb/opt"
	"github.com/syndtr/goleveldb/leveldb/util"
)

type levelStore struct {
	db    *leveldb.DB
	write *opt.WriteOptions
}

func openLevelDB(dir string, sync bool) (store, error) {
	db, err := leveldb.OpenFile(dir, &opt.Options{WriteBuffer: 16 << 10})
	return levelStore{db, &opt.WriteOptions{Sync: sync}}, err
}

func (s levelStore) Put(key, value []byte) error {
	return s.db.Put(key, value, s.write)
}

func (s levelStore) Scan(prefix []byte, visit func([]byte)) error {
	it := s.db.NewIterator(util.BytesPrefix(prefix), nil)
	defer it.Release()
	for it.Next() {
		visit(it.Value())
	}
	return it.Error()
}
