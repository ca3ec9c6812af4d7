package storage_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
)

const largeValues = 200

var smallReserve = storage.PebbleOptions{Reserve: 4 << 20, NoWriteStalls: true}

func largeKey(n int) []byte { return fmt.Appendf(nil, "large/%03d", n) }

// filledEngine returns an engine that has most of its bytes in few of its keys.
func filledEngine(t *testing.T, disk *memfs.Disk) *storage.Pebble {
	e := openPebble(t, disk.Mount(), dataDir, smallReserve)
	random := rand.NewChaCha8([32]byte{1})
	for _, n := range rand.New(random).Perm(largeValues) {
		apply(t, e, func(b env.Batch) {
			value := make([]byte, 20<<10)
			_, _ = random.Read(value)
			b.Set(largeKey(n), value)
			for i := range 20 {
				b.Set(fmt.Appendf(nil, "small/%d/%d", n, i), nil)
			}
		})
		synctest.Wait()
	}
	require.NoError(t, e.Flush())
	synctest.Wait()
	return e
}

func deleteEverySecondKey(b env.Batch) {
	for n := 0; n < largeValues; n += 2 {
		b.Delete(largeKey(n))
	}
}

// STO-8.
func TestAnIdleEngineReturnsTheSpaceOfDeletedData(t *testing.T) {
	for name, deleteHalf := range map[string]func(env.Batch){
		"keys":      deleteEverySecondKey,
		"one range": func(b env.Batch) { b.DeleteRange(largeKey(50), largeKey(150)) },
		"ranges within tables": func(b env.Batch) {
			for n := 0; n < largeValues; n += 2 {
				b.DeleteRange(largeKey(n), largeKey(n+1))
			}
		},
	} {
		for _, restart := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				disk := memfs.NewDisk(1)
				e := filledEngine(t, disk)
				before := disk.Used()
				apply(t, e, deleteHalf)
				if restart {
					require.NoError(t, e.Flush())
					require.NoError(t, e.Close())
					e = openPebble(t, disk.Mount(), dataDir, smallReserve)
				}
				time.Sleep(time.Minute)
				require.NoError(t, e.Close())
				require.Less(t, disk.Used(), before*3/4, "%s, restart: %v", name, restart)
			})
		}
	}
}

// STO-8. Only some deletions are sampled, but many small ones must not hide a few large ones.
func TestSmallDeletionsDoNotHideLargeOnes(t *testing.T) {
	for _, short := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			disk := memfs.NewDisk(1)
			e := openPebble(t, disk.Mount(), dataDir, storage.PebbleOptions{NoWriteStalls: true})
			defer e.Close()
			e.SetShort(short)
			value := make([]byte, 2<<20)
			_, _ = rand.NewChaCha8([32]byte{1}).Read(value)
			apply(t, e, func(b env.Batch) { b.Set(largeKey(0), value) })
			require.NoError(t, e.Flush())
			time.Sleep(time.Minute)
			apply(t, e, func(b env.Batch) {
				for n := range 10_000 {
					b.Delete(fmt.Append(nil, "small/", n))
				}
			})
			if !short { // Only a node that is short of space looks at each deletion of a burst.
				time.Sleep(10 * time.Second)
			}
			apply(t, e, func(b env.Batch) {
				for n := 500; n >= 0; n-- {
					b.Delete(largeKey(n))
				}
			})
			time.Sleep(time.Minute)
			assert.Less(t, disk.Used(), int64(len(value)/2), "short: %v", short)
		})
	}
}

// STO-7.
func TestACompactionWaitsForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := memfs.NewDisk(1)
		e := filledEngine(t, disk)
		defer e.Close()
		before := disk.Used()
		disk.SetCapacity(before + 30<<10)
		apply(t, e, deleteEverySecondKey)
		time.Sleep(time.Minute)
		require.NoError(t, e.Flush())
		require.Greater(t, disk.Used(), before*3/4)

		disk.SetCapacity(2 * before)
		time.Sleep(time.Minute)
		require.Less(t, disk.Used(), before*3/4)
	})
}

// countedCreations counts the files that are created. It slows down a loop that creates too many,
// so that virtual time goes by.
type countedCreations struct {
	vfs.FS
	count *atomic.Int64
}

func (f countedCreations) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if f.count.Add(1) > 1000 {
		time.Sleep(time.Second)
	}
	return f.FS.Create(name, category)
}

func TestAFailedEngineDoesNotSpin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := memfs.NewDisk(1)
		var created atomic.Int64
		e := openPebble(t, countedCreations{disk.Mount(), &created}, dataDir, smallReserve)
		defer e.Close()
		apply(t, e, func(b env.Batch) { b.Set(largeKey(0), make([]byte, 20<<10)) })
		disk.SetCapacity(1) // Not even the deletion of obsolete files makes room.
		require.ErrorIs(t, e.Flush(), syscall.ENOSPC)
		time.Sleep(time.Second)
		require.Less(t, created.Load(), int64(200))
	})
}

// STO-8. A snapshot keeps an iterator between its scans, which must not keep replaced tables.
func TestAnIdleSnapshotKeepsNoReplacedTables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := memfs.NewDisk(1)
		e := filledEngine(t, disk)
		defer e.Close()
		before := disk.Used()
		apply(t, e, deleteEverySecondKey)
		snapshot, err := e.Snapshot()
		require.NoError(t, err)
		defer snapshot.Close()
		for disk.Used() > before*3/4 {
			require.NoError(t, snapshot.Scan(largeKey(0), largeKey(2), func(_, _ []byte) bool { return true }))
			time.Sleep(70 * time.Millisecond)
			require.Less(t, disk.Used(), before+before/8)
		}
	})
}

// STO-9. The bad sector may be in any block, including those that only Pebble's statistics read.
func TestADamagedEngineKeepsWorkingAndDoesNotSpin(t *testing.T) {
	noticed := 0
	for seed := range uint64(60) {
		synctest.Test(t, func(t *testing.T) {
			disk := memfs.NewDisk(seed)
			write := func(e *storage.Pebble) {
				apply(t, e, func(b env.Batch) { b.Set([]byte("a"), nil); b.Set([]byte("z"), nil) })
				require.NoError(t, e.Flush())
			}
			e := openPebble(t, disk.Mount(), dataDir, smallReserve)
			write(e)
			require.NoError(t, e.Close())
			spoil := []func(string, func(string) bool, bool) string{disk.FlipBit, disk.BadSector}[seed%2]
			require.NotEmpty(t, spoil(dataDir, func(name string) bool { return strings.HasSuffix(name, ".sst") }, false))

			var reports atomic.Int64
			options := smallReserve
			options.OnFailure = func(err error) { t.Error(err) }
			options.OnDamage = func(error) {
				if reports.Add(1) > 50 {
					panic("the engine spins")
				}
			}
			e = openPebble(t, disk.Mount(), dataDir, options)
			defer e.Close()
			for range 20 {
				write(e)
			}
			time.Sleep(10 * time.Second)
			if reports.Load() > 0 {
				noticed++
				require.True(t, isCorrupt(e.Scrub(storage.Files(disk.Mount()))))
			}
		})
	}
	require.Greater(t, noticed, 30)
}

// STO-9.
func TestABadBlockIsNotReadAgainAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := memfs.NewDisk(1)
		e := openPebble(t, disk.Mount(), dataDir, smallReserve)
		value := make([]byte, 4<<10)
		_, _ = rand.NewChaCha8([32]byte{1}).Read(value)
		apply(t, e, func(b env.Batch) { b.Set([]byte("k"), value) })
		require.NoError(t, e.Flush())
		defer e.Close()
		synctest.Wait()
		disk.FlipBit(dataDir, func(name string) bool { return strings.HasSuffix(name, ".sst") }, false)
		var reads atomic.Int64
		disk.AddHook(func(memfs.Op, string) error { reads.Add(1); return nil })
		readsOfAGet := func() int64 {
			_, _, err := e.Get([]byte("k"))
			require.True(t, isCorrupt(err), "%v", err)
			return reads.Swap(0)
		}
		require.NotZero(t, readsOfAGet())
		require.Zero(t, readsOfAGet())
		time.Sleep(time.Hour)
		require.NotZero(t, readsOfAGet())
	})
}
