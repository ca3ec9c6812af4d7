package disk

import (
	"bytes"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// memoryFile is a file in memory that counts the bytes read from it.
type memoryFile struct {
	data []byte
	read int
}

func (f *memoryFile) size() int64 { return int64(len(f.data)) }

func (f *memoryFile) ReadAt(p []byte, at int64) (int, error) {
	n := copy(p, f.data[min(at, f.size()):])
	f.read += n
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (f *memoryFile) WriteAt(p []byte, at int64) (int, error) {
	_ = f.Truncate(max(f.size(), at+int64(len(p))))
	return copy(f.data[at:], p), nil
}

func (f *memoryFile) Truncate(size int64) error {
	f.data = append(f.data[:min(size, f.size())], make([]byte, max(0, size-f.size()))...)
	return nil
}

// randomChange returns a write or a truncation, often at the edge of a block, and its execution.
func randomChange(random *rand.Rand, f *memoryFile) (change, func()) {
	number := func() int64 {
		if random.IntN(2) == 0 {
			return max(0, random.Int64N(4)*blockSize+random.Int64N(3)-1)
		}
		return random.Int64N(3 * blockSize)
	}
	offset := number()
	if random.IntN(4) == 0 {
		return change{offset: offset, length: toEnd, shrinks: true}, func() { _ = f.Truncate(offset) }
	}
	data := bytes.Repeat([]byte{byte(1 + random.IntN(255))}, int(1+number()))
	return change{offset: offset, length: int64(len(data))}, func() { _, _ = f.WriteAt(data, offset) }
}

func difference(a, b []byte) (n int64) {
	for i := range max(len(a), len(b)) {
		if i >= len(a) || i >= len(b) || a[i] != b[i] {
			n++
		}
	}
	return n
}

// ROLLBACK-1, ROLLBACK-2: the undo log agrees with a model that copies the whole file at each sync.
func TestUndoLogAgreesWithFullCopies(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 1))
		f, u := &memoryFile{}, newUndoLog(0)
		var durable []byte
		for step := range 40 {
			switch random.IntN(8) {
			case 0, 1:
				u, durable = newUndoLog(f.size()), slices.Clone(f.data)
			case 2:
				want := difference(f.data, durable)
				lost, err := u.restore(f, f.size())
				require.NoError(t, err)
				require.True(t, bytes.Equal(durable, f.data), "seed %d, step %d", seed, step)
				require.Equal(t, want, lost, "seed %d, step %d", seed, step)
				u = newUndoLog(f.size())
			default:
				c, execute := randomChange(random, f)
				require.True(t, u.save(f, f.size(), c, maxMemory))
				if random.IntN(10) > 0 { // Otherwise the call fails.
					execute()
				}
			}
		}
	}
}

// ROLLBACK-1: if the log misses changes, as when a sync overtakes them, the file may keep more. But
// its size and each of its bytes must be from some time since the sync.
func TestUnseenChangesNeverCostSyncedData(t *testing.T) {
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 2))
		f := &memoryFile{data: bytes.Repeat([]byte{255}, random.IntN(4*blockSize))}
		u, states := newUndoLog(f.size()), [][]byte{slices.Clone(f.data)}
		for range 6 {
			c, execute := randomChange(random, f)
			if random.IntN(2) == 0 {
				require.True(t, u.save(f, f.size(), c, maxMemory))
			}
			execute()
			states = append(states, slices.Clone(f.data))
		}
		_, err := u.restore(f, f.size())
		require.NoError(t, err)
		require.True(t, slices.ContainsFunc(states, func(s []byte) bool { return len(s) == len(f.data) }), "seed %d", seed)
		for i, b := range f.data {
			if !slices.ContainsFunc(states, func(s []byte) bool { return i < len(s) && s[i] == b }) {
				t.Fatalf("seed %d: byte %d is %d, which it never was since the sync", seed, i, b)
			}
		}
	}
}

func TestOnlyOverwrittenBlocksAreCopied(t *testing.T) {
	f := &memoryFile{data: make([]byte, 100*blockSize)}
	u := newUndoLog(f.size())
	require.True(t, u.save(f, f.size(), change{offset: f.size(), length: 1 << 20}, maxMemory))
	require.Zero(t, f.read, "an append")
	for range 2 {
		require.True(t, u.save(f, f.size(), change{offset: 7*blockSize - 1, length: 2}, maxMemory))
	}
	require.Equal(t, 2*blockSize, f.read)
	require.False(t, u.save(f, f.size(), change{length: toEnd}, 10*blockSize), "the limit is exceeded")
	require.LessOrEqual(t, u.memory(), int64(10*blockSize))
}
