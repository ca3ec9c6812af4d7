package disk

import (
	"bytes"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/crash"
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

func (f *memoryFile) Data(r span) spans { return spans{r} }

// randomSpan returns a span that often begins or ends at the edge of a block.
func randomSpan(random *rand.Rand) span {
	number := func() int64 {
		if random.IntN(2) == 0 {
			return max(0, random.Int64N(4)*blockSize+random.Int64N(3)-1)
		}
		return random.Int64N(3 * blockSize)
	}
	return spanAt(number(), 1+number())
}

// randomChange returns what a write or a truncation may destroy, and its execution.
func randomChange(random *rand.Rand, f *memoryFile) (span, func()) {
	r := randomSpan(random)
	if random.IntN(4) == 0 {
		return from(r.From), func() { _ = f.Truncate(r.From) }
	}
	data := bytes.Repeat([]byte{byte(1 + random.IntN(254))}, int(r.To-r.From))
	return r, func() { _, _ = f.WriteAt(data, r.From) }
}

func padded(data []byte, size int) []byte {
	return append(slices.Clone(data[:min(size, len(data))]), make([]byte, max(0, size-len(data)))...)
}

// ROLLBACK-1, ROLLBACK-2, ROLLBACK-9: the undo log agrees with a model that has a full copy of the
// disk, and knows for each byte whether it is dirty.
func TestUndoLogAgreesWithFullCopies(t *testing.T) {
	const largest = 8 * blockSize
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 1))
		f, u := &memoryFile{}, newUndoLog(0)
		var durable []byte
		dirty, lowest := make([]bool, largest), 0
		for step := range 40 {
			switch kind := random.IntN(12); kind {
			case 0, 1, 2:
				r := []span{everything, everything, pages(randomSpan(random))}[kind]
				u.sync(f.size(), r)
				durable, lowest = padded(durable[:lowest], len(f.data)), len(f.data)
				for i := r.From; i < min(r.To, f.size()); i++ {
					if dirty[i] {
						durable[i], dirty[i] = f.data[i], false
					}
				}
			case 3:
				u.drop(f.size())
				clear(dirty)
			case 4:
				style, newest := dataStyles[random.IntN(len(dataStyles))], padded(durable[:lowest], len(f.data))
				for i := range newest {
					if dirty[i] {
						newest[i] = f.data[i]
					}
				}
				before := slices.Clone(f.data)
				done, err := u.tear(f, f.size(), style, random)
				require.NoError(t, err)
				require.True(t, done.bytes > 0 || bytes.Equal(before, f.data), "seed %d, step %d", seed, step)
				if style == (crash.Style{}) {
					require.True(t, bytes.Equal(durable, f.data), "seed %d, step %d", seed, step)
				}
				old := durable
				if done.untruncated {
					newest = append(newest[:lowest], durable[lowest:]...)
				} else {
					old = durable[:lowest]
				}
				require.GreaterOrEqual(t, len(f.data), len(old), "seed %d, step %d", seed, step)
				old, newest = padded(old, len(f.data)), padded(newest, len(f.data))
				for at := 0; at < len(f.data); at += crash.SectorSize {
					sector := func(b []byte) string { return string(b[at:min(at+crash.SectorSize, len(b))]) }
					require.True(t, sector(f.data) == sector(old) || sector(f.data) == sector(newest), "seed %d, step %d, offset %d: %+v", seed, step, at, done)
				}
				u, durable, lowest = newUndoLog(f.size()), slices.Clone(f.data), len(f.data)
				clear(dirty)
			default:
				r, execute := randomChange(random, f)
				require.NoError(t, u.save(f, f.size(), r, maxMemory))
				if random.IntN(10) == 0 { // The call fails.
					continue
				}
				execute()
				lowest = min(lowest, len(f.data))
				if r.To != toEnd {
					u.write(r)
				}
				if r.To != toEnd {
					r = pages(r)
				}
				for i := r.From; i < min(r.To, largest); i++ {
					dirty[i] = r.To != toEnd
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
			r, execute := randomChange(random, f)
			if random.IntN(2) == 0 {
				require.NoError(t, u.save(f, f.size(), r, maxMemory))
			}
			execute()
			states = append(states, slices.Clone(f.data))
		}
		_, err := u.tear(f, f.size(), crash.Style{}, random)
		require.NoError(t, err)
		require.True(t, slices.ContainsFunc(states, func(s []byte) bool { return len(s) == len(f.data) }), "seed %d", seed)
		for i, b := range f.data {
			// A byte behind a truncation that survives reads as zero.
			if !slices.ContainsFunc(states, func(s []byte) bool { return i < len(s) && s[i] == b || i >= len(s) && b == 0 }) {
				t.Fatalf("seed %d: byte %d is %d, which it never was since the sync", seed, i, b)
			}
		}
	}
}

func TestOnlyOverwrittenBlocksAreCopied(t *testing.T) {
	f := &memoryFile{data: bytes.Repeat([]byte{1}, 100*blockSize)}
	u := newUndoLog(f.size())
	require.NoError(t, u.save(f, f.size(), spanAt(f.size(), 1<<20), maxMemory))
	require.Zero(t, f.read, "an append")
	for range 2 {
		require.NoError(t, u.save(f, f.size(), spanAt(7*blockSize-1, 2), maxMemory))
	}
	require.Equal(t, 2*blockSize, f.read)
	require.ErrorIs(t, u.save(f, f.size(), everything, 10*blockSize), errTooMuch)
	require.LessOrEqual(t, u.memory(), int64(11*blockSize))
}
