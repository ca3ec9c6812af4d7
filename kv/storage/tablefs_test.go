package storage

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"
)

func noise(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

// Goal: a buffer changes nothing of what is read. Method: compare with the file itself, in order,
// backward, with gaps, and beyond the end.
func TestTableIsReadAsItIs(t *testing.T) {
	const size = 5*tableReadBytes + 17
	files := tableFS{vfs.NewMem(), new(atomic.Int64), new(badBlocks)}
	w, err := files.Create("1.sst", "")
	require.NoError(t, err)
	_, err = w.Write(noise(size))
	require.NoError(t, err)
	require.NoError(t, w.Close())
	plain, err := files.FS.Open("1.sst")
	require.NoError(t, err)
	rng := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		buffered, err := files.Open("1.sst", vfs.SequentialReadsOption)
		require.NoError(t, err)
		for offset := int64(0); offset < size+100; {
			length := 1 + rng.IntN(2*tableReadBytes>>rng.IntN(8))
			want, got := make([]byte, length), make([]byte, length)
			n, wantErr := plain.ReadAt(want, offset)
			m, err := buffered.ReadAt(got, offset)
			require.Equal(t, wantErr, err)
			require.Equal(t, want[:n], got[:m])
			offset += int64(length)
			if rng.IntN(8) == 0 {
				offset = rng.Int64N(size)
			}
		}
		require.NoError(t, buffered.Close())
	}
}

// Goal: STO-2, a sync covers what is in the buffer, and fails if that cannot be written.
func TestSyncOfATableCoversItsBuffer(t *testing.T) {
	for name, finish := range map[string]func(vfs.File) error{
		"Sync": vfs.File.Sync, "SyncData": vfs.File.SyncData, "Close": vfs.File.Close,
		"SyncTo": func(f vfs.File) error { _, err := f.SyncTo(100); return err },
	} {
		for _, failure := range []error{nil, errorfs.ErrInjected} {
			var ops []errorfs.OpKind
			files := tableFS{FS: errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
				ops = append(ops, op.Kind)
				if op.Kind == errorfs.OpFileWrite {
					return failure
				}
				return nil
			}))}
			w, err := files.Create("1.sst", "")
			require.NoError(t, err)
			_, err = w.Write(noise(100))
			require.NoError(t, err)
			ops = nil
			require.ErrorIs(t, finish(w), failure, name)
			require.Equal(t, errorfs.OpFileWrite, ops[0], name)
		}
	}
}

// Goal: compactions make few system calls, and what they read does not count as the load of
// requests. Both depend on how Pebble opens its files.
func TestCompactionsUseLargePiecesAndAreNotCounted(t *testing.T) {
	const keys, valueSize = 2000, 1000
	var calls, random atomic.Int64
	files := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if isTable(op.Path) && (op.Kind == errorfs.OpFileWrite || op.Kind == errorfs.OpFileReadAt) {
			calls.Add(1)
		}
		return nil
	}))
	p, err := OpenPebble("engine", Files(files), PebbleOptions{RandomReads: &random})
	require.NoError(t, err)
	defer func() { require.NoError(t, p.Close()) }()
	key, values := func(i int) []byte { return fmt.Appendf(nil, "k%04d", i) }, noise(keys*valueSize)
	for range 2 {
		b := p.NewBatch()
		for i := range keys {
			b.Set(key(i), values[i*valueSize:][:valueSize])
		}
		require.NoError(t, p.Apply(b))
		require.NoError(t, p.Flush())
	}
	require.NoError(t, p.db.Compact(t.Context(), key(0), key(keys), false))
	const moved = 5 * keys * valueSize // written twice, read twice, written again
	require.Less(t, calls.Load(), int64(moved/(48<<10)))
	require.Less(t, random.Load(), int64(keys*valueSize/20))

	for i := range keys {
		value, _, err := p.Get(key(i))
		require.NoError(t, err)
		require.Equal(t, values[i*valueSize:][:valueSize], value)
	}
	require.Greater(t, random.Load(), int64(keys*valueSize))
}
