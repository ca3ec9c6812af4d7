package main

import (
	"database/sql"
	"path/filepath"

	_ "github.com/mattn/go-sqlite3" // SQLite's own C code.
)

type sqliteStore struct{ db *sql.DB }

// sqliteWith takes the values of the pragmas journal_mode and synchronous.
func sqliteWith(journal, synchronous string) func(string, bool) (store, error) {
	return func(dir string, sync bool) (store, error) {
		level := synchronous
		if !sync {
			level = "OFF"
		}
		db, err := sql.Open("sqlite3", filepath.Join(dir, "sqlite.db")+"?_journal_mode="+journal+"&_synchronous="+level)
		if err != nil {
			return nil, err
		}
		db.SetMaxOpenConns(1)
		_, err = db.Exec(`PRAGMA wal_autocheckpoint = 50;
			CREATE TABLE IF NOT EXISTS sets (key BLOB PRIMARY KEY, value BLOB)`)
		return sqliteStore{db}, err
	}
}

func (s sqliteStore) Put(key, value []byte) error {
	_, err := s.db.Exec(`INSERT INTO sets VALUES (?, ?)`, key, value)
	return err
}

func (s sqliteStore) Scan(prefix []byte, visit func([]byte)) error {
	rows, err := s.db.Query(`SELECT value FROM sets WHERE key >= ? AND key < ?`, prefix, after(prefix))
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var value []byte
		if err := rows.Scan(&value); err != nil {
			return err
		}
		visit(value)
	}
	return rows.Err()
}
