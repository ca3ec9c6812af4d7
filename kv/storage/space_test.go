package storage_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/storage"
)

// Goal: the disk space of deleted ranges is given back soon after the flush, with nothing written
// after it, also where tables hold parts of several ranges. Method: groups of keys of different
// sizes; delete them one by one, and wait for the tables to go.
func TestSpaceOfDeletedRangesIsGivenBack(t *testing.T) {
	for _, size := range []int{2_000, 200_000} {
		dir := t.TempDir()
		e := openPebble(t, vfs.Default, dir, storage.PebbleOptions{ReclaimDelay: 100 * time.Millisecond})
		random := rand.NewChaCha8([32]byte{1})
		const groups = 4
		for n := range 40 {
			apply(t, e, func(b env.Batch) {
				for g := range groups {
					value := make([]byte, size)
					_, _ = random.Read(value)
					b.Set(fmt.Appendf(nil, "%d/%03d", g, n), value)
				}
			})
			if n%10 == 9 {
				require.NoError(t, e.Flush())
			}
		}
		before := tableBytes(t, dir)
		require.Greater(t, before, int64(groups*40*size*9/10))
		for g := range groups {
			apply(t, e, func(b env.Batch) { b.DeleteRange(fmt.Appendf(nil, "%d", g), fmt.Appendf(nil, "%d", g+1)) })
			e.Reclaim(fmt.Appendf(nil, "%d", g), fmt.Appendf(nil, "%d", g+1))
		}
		for tableBytes(t, dir) > before/10 { // the test's own time limit is the only one
			time.Sleep(10 * time.Millisecond)
		}
		e.Reclaim([]byte("a"), []byte("b"))
		require.NoError(t, e.Close(), "what is under way does not hold it up")
		e.Reclaim([]byte("a"), []byte("b"))
	}
}

func tableBytes(t *testing.T, dir string) (sum int64) {
	tables, err := filepath.Glob(filepath.Join(dir, "*.sst"))
	require.NoError(t, err)
	for _, table := range tables {
		if info, err := os.Stat(table); err == nil {
			sum += info.Size()
		}
	}
	return sum
}
