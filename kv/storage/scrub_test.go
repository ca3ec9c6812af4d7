package storage_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
)

// Goal: a scrub finds a flipped bit in the manifest, where the next start would silently lose data,
// and takes neither a flush nor a new manifest for damage. Method: scrubs run beside flushes, with
// a reserve that makes the manifests small.
func TestScrubVerifiesTheManifest(t *testing.T) {
	for seed := range uint64(5) {
		disk := memfs.NewDisk(seed)
		files := storage.Files(disk.Mount())
		e := openPebble(t, disk.Mount(), dataDir, storage.PebbleOptions{Reserve: 64 << 10, MemTableBytes: 1 << 20})
		for n := range 40 {
			apply(t, e, func(b env.Batch) { b.Set(largeKey(n), nil) })
			flushed := make(chan error)
			go func() { flushed <- e.Flush() }()
			require.NoError(t, e.Scrub(files))
			require.NoError(t, <-flushed)
		}
		require.NoError(t, e.Close())

		e = openPebble(t, disk.Mount(), dataDir, storage.PebbleOptions{})
		if seed%2 == 0 { // Otherwise the engine keeps the manifest that it has found.
			apply(t, e, func(b env.Batch) { b.Set(largeKey(0), nil) })
			require.NoError(t, e.Flush())
		}
		require.NoError(t, e.Scrub(files))
		names, err := files.List(dataDir)
		require.NoError(t, err)
		var newest string
		for _, name := range names {
			if strings.HasPrefix(name, "MANIFEST-") {
				newest = max(newest, name)
			}
		}
		require.NotEmpty(t, disk.FlipBit(dataDir, func(name string) bool { return strings.HasSuffix(name, newest) }, false))
		require.ErrorIs(t, e.Scrub(files), env.ErrCorrupt)
		require.NoError(t, e.Close())
	}
}
