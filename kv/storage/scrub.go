package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfastdb/holdfast/kv/env"
)

// Scrub verifies the manifest, and the tables that exist when it is called. It returns an error
// that wraps env.ErrCorrupt for the first damage that it finds, which does not stop the engine. It
// reads through files, which must show the engine's files, and bypasses the engine's cache. It must
// return before Close is called.
func (p *Pebble) Scrub(files env.FS) error {
	if err := p.failure(); err != nil {
		return err
	}
	if err := p.verifyManifest(pebbleFS(files)); err != nil {
		return fmt.Errorf("storage: %w", readError(err))
	}
	tables, err := p.tables()
	if err != nil {
		return fmt.Errorf("storage: list the tables of %s: %w", p.dir, err)
	}
	for i := range tables {
		err := p.verifyTable(pebbleFS(files), &tables[i])
		if errors.Is(err, fs.ErrNotExist) && !p.hasTable(&tables[i]) {
			continue // A compaction has replaced it, and has checked what it kept.
		}
		if err != nil {
			return fmt.Errorf("storage: %w", readError(err))
		}
	}
	return nil
}

// hasTable reports whether the engine is known to still use a table's file.
func (p *Pebble) hasTable(t *pebble.SSTableInfo) bool {
	tables, _ := p.tables()
	return slices.ContainsFunc(tables, func(x pebble.SSTableInfo) bool { return x.BackingSSTNum == t.BackingSSTNum })
}
