package storage_test

import (
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/storage"
)

func openPebble(t *testing.T, fs vfs.FS, dir string, opts storage.PebbleOptions) *storage.Pebble {
	e, err := storage.OpenPebble(dir, storage.Files(fs), opts)
	require.NoError(t, err)
	return e
}

// storeOnePair leaves a closed engine with k=v in dir.
func storeOnePair(t *testing.T, fs vfs.FS, dir string) {
	e := openPebble(t, fs, dir, storage.PebbleOptions{})
	apply(t, e, func(b env.Batch) { b.Set([]byte("k"), []byte("v")) })
	require.NoError(t, e.Flush())
	require.NoError(t, e.Close())
}

// removeMarker removes the file that names Pebble's current manifest.
func removeMarker(t *testing.T, fs vfs.FS) {
	names, err := fs.List(dataDir)
	require.NoError(t, err)
	for _, name := range names {
		if strings.HasPrefix(name, "marker.manifest") {
			require.NoError(t, fs.Remove(fs.PathJoin(dataDir, name)))
		}
	}
}

// Goal: a directory that is open elsewhere is rejected with a clear message, and
// can be opened once it is free. Method: open it twice.
func TestADirectoryInUseIsRefused(t *testing.T) {
	fs := vfs.NewMem()
	one := openPebble(t, fs, dataDir, storage.PebbleOptions{})
	_, err := storage.OpenPebble(dataDir, storage.Files(fs), storage.PebbleOptions{})
	require.ErrorContains(t, err, "in use by another process")
	require.ErrorContains(t, err, dataDir)
	require.NoError(t, one.Close())
	one = openPebble(t, fs, dataDir, storage.PebbleOptions{})
	require.NoError(t, one.Close())
}

// Goal: it works on real files. Method: write, flush, reopen in a temporary directory.
func TestPebbleOnRealFiles(t *testing.T) {
	dir := t.TempDir() + "/a/b"
	storeOnePair(t, vfs.Default, dir)
	e := openPebble(t, vfs.Default, dir, storage.PebbleOptions{})
	require.Equal(t, []string{"k=v"}, dump(t, e, "a", "z"))
	require.NoError(t, e.Close())
}

// Goal: data without a manifest's marker is not taken for an empty directory.
// Method: remove the markers of a database that has data.
func TestALostMarkerIsNotANewDatabase(t *testing.T) {
	fs := vfs.NewMem()
	storeOnePair(t, fs, dataDir)
	removeMarker(t, fs)
	_, err := storage.OpenPebble(dataDir, storage.Files(fs), storage.PebbleOptions{})
	require.ErrorContains(t, err, "no marker of a manifest")
}

// Goal: readers beside the writer always see whole batches (STO-1, STO-3). Method: batches
// that write one number under many keys, while readers compare them; run with -race.
func TestReadersSeeWholeBatches(t *testing.T) {
	e := openPebble(t, vfs.NewMem(), dataDir, storage.PebbleOptions{MemTableBytes: 64 << 10})
	keys := []string{"a", "b", "c", "d", "e"}
	var stop atomic.Bool
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for n := 0; n < 20 || !stop.Load(); n++ {
				s, err := e.Snapshot()
				if err != nil {
					panic(err)
				}
				first, _, _ := s.Get([]byte("a"))
				_ = s.Scan([]byte("a"), []byte("z"), func(_, v []byte) bool {
					if string(v) != string(first) {
						panic("half a batch is visible")
					}
					return true
				})
				if err := s.Close(); err != nil {
					panic(err)
				}
			}
		})
	}
	for n := range 500 {
		apply(t, e, func(b env.Batch) {
			for _, k := range keys {
				b.Set([]byte(k), []byte(strings.Repeat(string(rune('A'+n%26)), 100)))
			}
		})
	}
	stop.Store(true)
	readers.Wait()
	require.NoError(t, e.Close())
}

// Goal: a failed write of Pebble's manifest stops the engine: it is reported once
// and no flush claims success. Method: make writes to the manifest fail.
func TestAFailedManifestWriteIsReported(t *testing.T) {
	var on atomic.Bool
	reports := make(chan error, 10)
	fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if on.Load() && strings.Contains(op.Path, "MANIFEST") && op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
			return errDisk
		}
		return nil
	}))
	e := openPebble(t, fs, dataDir, storage.PebbleOptions{OnFailure: func(err error) { reports <- err }})
	apply(t, e, func(b env.Batch) { b.Set([]byte("k"), []byte("v")) })
	on.Store(true)
	require.ErrorContains(t, e.Flush(), errDisk.Error())
	require.ErrorContains(t, <-reports, errDisk.Error())
	require.ErrorContains(t, e.Apply(e.NewBatch()), errDisk.Error())
	require.ErrorContains(t, e.Flush(), errDisk.Error())
	require.Empty(t, reports)
}

// Goal: a disk that is full while the engine is opened ends in an error that says so, whichever
// write it meets, and neither in a panic nor in a wait without end. Method: let the disk have room
// for a few writes, then none, at the first and at a later start.
func TestOpeningOnAFullDiskIsAnError(t *testing.T) {
	for _, used := range []bool{false, true} {
		full := 0
		for room := int64(0); ; room++ {
			mem := vfs.NewMem()
			if used {
				storeOnePair(t, mem, dataDir)
			}
			var left atomic.Int64
			left.Store(room)
			fs := errorfs.Wrap(mem, errorfs.InjectorFunc(func(op errorfs.Op) error {
				if op.Kind != errorfs.OpFileWrite && op.Kind != errorfs.OpCreate || left.Add(-1) >= 0 {
					return nil
				}
				return syscall.ENOSPC
			}))
			e, err := storage.OpenPebble(dataDir, storage.Files(fs), storage.PebbleOptions{OnFailure: func(error) {}})
			if err == nil {
				_ = e.Close()
				break
			}
			full++
			require.ErrorIs(t, err, syscall.ENOSPC)
			require.False(t, isCorrupt(err), "%v", err)
		}
		require.Greater(t, full, 3)
	}
}
