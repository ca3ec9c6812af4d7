package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfastdb/holdfast/kv/env"
)

// ReadPebble opens the durable state of a Pebble engine that is not open, for reading; it changes
// no file. An error that matches fs.ErrNotExist but not env.ErrCorrupt means that there is no
// engine.
func ReadPebble(dir string, files env.FS) (env.Snapshot, error) {
	p, err := openReadOnly(dir, files)
	if err != nil {
		return nil, err
	}
	return pebbleReadOnly{p}, nil
}

// pebbleReadOnly is an engine that was opened for reading. Its state does not change, so it can
// serve as a snapshot.
type pebbleReadOnly struct{ *Pebble }

// ScanBack implements env.Snapshot.
func (r pebbleReadOnly) ScanBack(lo, hi []byte, fn func(key, value []byte) bool) error {
	return r.scanNewest(lo, hi, true, fn)
}

func openReadOnly(dir string, files env.FS) (*Pebble, error) {
	p := newPebble(dir, PebbleOptions{readOnly: true})
	if err := p.openExisting(pebbleFS(files)); err != nil {
		return nil, fmt.Errorf("storage: read %s: %w", dir, err)
	}
	p.ready.Store(true)
	return p, nil
}

func (p *Pebble) openExisting(files vfs.FS) error {
	if _, err := files.Stat(p.dir); err != nil {
		return err
	}
	desc, err := pebble.Peek(p.dir, files)
	if err != nil {
		return readError(err)
	}
	if !desc.Exists {
		if err := checkNoTables(files, p.dir); err != nil {
			return err
		}
		return fmt.Errorf("there is no data: %w", fs.ErrNotExist)
	}
	lock, err := pebble.LockDirectory(p.dir, files)
	if err != nil {
		return fmt.Errorf("the data directory is in use by another process, or cannot be locked; stop the node first: %w", err)
	}
	p.lock = lock
	if err := p.openDB(files); err != nil {
		return errors.Join(err, lock.Close())
	}
	return nil
}

// VerifyPebble reads everything in a Pebble engine's directory and checks it: the checksum of each
// block of each table, the order of keys within tables, and that newer levels hold newer writes. It
// changes no file. It returns an error that wraps env.ErrCorrupt for the first damage it finds. It
// cannot detect a truncated manifest (STO-4).
func VerifyPebble(dir string, files env.FS) error {
	p, err := openReadOnly(dir, files)
	if err != nil {
		return err
	}
	if err := errors.Join(p.verify(pebbleFS(files)), p.Close()); err != nil {
		return fmt.Errorf("storage: verify %s: %w", dir, readError(err))
	}
	return nil
}

func (p *Pebble) verify(files vfs.FS) error {
	tables, err := p.tables()
	if err != nil {
		return err
	}
	for i := range tables {
		if err := p.verifyTable(files, &tables[i]); err != nil {
			return err
		}
	}
	if err := p.db.CheckLevels(nil); err != nil {
		return fmt.Errorf("check the order of keys: %w", err)
	}
	return p.failure()
}

// verifyTable checks the checksum of each block of a table's file.
func (p *Pebble) verifyTable(files vfs.FS, t *pebble.SSTableInfo) error {
	o := p.options(files)
	o.EnsureDefaults()
	name := files.PathJoin(p.dir, fmt.Sprintf("%06d.sst", uint64(t.BackingSSTNum)))
	if err := verifyBlocks(files, name, o.MakeReaderOptions()); err != nil {
		return fmt.Errorf("table %s: %w", name, err)
	}
	return nil
}

func verifyBlocks(files vfs.FS, name string, o sstable.ReaderOptions) error {
	f, err := files.Open(name)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	r, err := sstable.NewReader(context.Background(), readable, o)
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	return errors.Join(r.ValidateBlockChecksums(), r.Close())
}
