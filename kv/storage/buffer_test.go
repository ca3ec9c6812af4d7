package storage_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/storage"
)

// openSmall opens an engine whose buffer is full after 4 KiB.
func openSmall(t *testing.T, fs vfs.FS) *storage.Pebble {
	return openPebble(t, fs, dataDir, storage.PebbleOptions{MemTableBytes: 64 << 10})
}

// Goal: a get finds the newest write, wherever that is on its way from the buffer to Pebble.
// Method: several writers fill the buffer hundreds of times, each with keys of its own, and read
// back what they wrote or deleted a few batches before.
func TestGetsFindWritesThatAreHandedOver(t *testing.T) {
	e := openSmall(t, vfs.NewMem())
	var writers sync.WaitGroup
	var wrong atomic.Int64
	for writer := range 4 {
		writers.Go(func() {
			key := func(n int) string { return fmt.Sprint(writer, "/", n%23) }
			want := map[string]string{}
			for n := range 3000 {
				b := e.NewBatch()
				if n%5 == 0 {
					b.Delete([]byte(key(n)))
					delete(want, key(n))
				} else {
					want[key(n)] = strings.Repeat(fmt.Sprint(n), n%41)
					b.Set([]byte(key(n)), []byte(want[key(n)]))
				}
				applied := e.Apply(b)
				got, found, err := e.Get([]byte(key(n * n)))
				if value, exists := want[key(n*n)]; applied != nil || err != nil || found != exists || string(got) != value {
					wrong.Add(1)
				}
			}
		})
	}
	writers.Wait()
	require.Zero(t, wrong.Load())
	require.NoError(t, e.Close())
}

// Goal: keys that arrive in long ascending runs, which the buffer does not sort, are all stored.
// Method: write the runs in descending order, as the parallel requests of a restore may.
func TestAscendingRunsAreStored(t *testing.T) {
	const runs, length = 20, 100
	e := openPebble(t, vfs.NewMem(), dataDir, storage.PebbleOptions{})
	for run := runs - 1; run >= 0; run-- {
		apply(t, e, func(b env.Batch) {
			for i := range length {
				b.Set(fmt.Appendf(nil, "%04d", run*length+i), []byte("v"))
			}
		})
	}
	n := 0
	require.NoError(t, e.Scan([]byte("0"), []byte("9"), func(key, _ []byte) bool {
		require.Equal(t, fmt.Sprintf("%04d", n), string(key))
		n++
		return true
	}))
	require.Equal(t, runs*length, n)
	require.NoError(t, e.Close())
}

// Goal: batches that were gathered survive a crash as a prefix, each whole, also among batches that
// pass the buffer (STO-1, STO-2). Method: only full memtables are flushed; each batch adds a key
// and counts, and crashes come all the time.
func TestGatheredBatchesSurviveAsAPrefix(t *testing.T) {
	const batches = 4000
	fs := vfs.NewCrashableMem()
	e := openSmall(t, fs)
	key := func(n int) string { return fmt.Sprintf("k%04d", n*7919%batches) }
	value := func(n int) string {
		if n%97 == 0 {
			return strings.Repeat("too large", 200)
		}
		return strings.Repeat("small", 30)
	}
	survived := 0
	for n := 1; n <= batches; n++ {
		apply(t, e, func(b env.Batch) {
			b.Set([]byte(key(n)), []byte(value(n)))
			b.Set([]byte("zcount"), binary.BigEndian.AppendUint16(nil, uint16(n)))
		})
		if n%250 != 0 {
			continue
		}
		left := openSmall(t, crash(fs, uint64(n)))
		want := map[string]string{}
		survived = stateNumber(t, left)
		for i := 1; i <= survived; i++ {
			want[key(i)], want["zcount"] = value(i), string(binary.BigEndian.AppendUint16(nil, uint16(i)))
		}
		requireState(t, want, left)
		require.NoError(t, left.Close())
	}
	require.Greater(t, survived, batches/2, "writes wait when four memtables are full")
	require.NoError(t, e.Close())
}
