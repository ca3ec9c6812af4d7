package storage

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// STO-6: while a flush hangs in the sync of the manifest, the engine serves until its memtables are
// full. That counts as a write stall.
func TestOnlyFullMemTablesWaitForTheManifest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const memTable, writes = 4 * paceBytes, 24
		var hung atomic.Bool
		repaired := make(chan struct{})
		fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if hung.Load() && op.Kind == errorfs.OpFileSync && strings.Contains(op.Path, "MANIFEST") {
				<-repaired
			}
			return nil
		}))
		p, err := OpenPebble("engine", Files(fs), PebbleOptions{MemTableBytes: memTable})
		require.NoError(t, err)
		write := func(size int) {
			b := p.NewBatch()
			b.Set([]byte("k"), make([]byte, size))
			assert.NoError(t, p.Apply(b))
		}
		write(1)
		hung.Store(true)
		go func() { assert.NoError(t, p.Flush()) }()
		synctest.Wait()

		var served atomic.Int32
		done := make(chan struct{})
		go func() {
			defer close(done)
			for range writes {
				write(paceBytes)
				s, err := p.Snapshot()
				assert.NoError(t, err)
				assert.NoError(t, s.Close())
				_, err = p.Size([]byte("a"), []byte("z"))
				assert.NoError(t, err)
				assert.NoError(t, p.Scan([]byte("a"), []byte("z"), func(_, _ []byte) bool { return true }))
				served.Add(1)
			}
		}()
		synctest.Wait()
		assert.Greater(t, int(served.Load()), 2*memTable/paceBytes)
		assert.EqualValues(t, 1, p.WriteStalls())
		close(repaired)
		<-done
		synctest.Wait()
		require.NoError(t, p.Close())
	})
}
