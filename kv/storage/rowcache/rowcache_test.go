package rowcache

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/kv/env"
)

type known struct {
	version uint64
	value   string
}

// Goal: the cache may forget, but never returns anything but the newest row of a view (ROW-1).
// Method: random calls of several views over memories from nothing to more than the rows need,
// against a map for each.
func TestEveryHitIsTheNewestRow(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		c := New(make([]byte, rapid.SampledFrom([]int{0, 100, 700, 4 << 10, 3 * leastShard}).Draw(t, "memory")))
		views, models := make([]env.RowView, 3), make([]map[string]known, 3)
		begin := func(i int) { views[i], models[i] = c.View(), map[string]known{} }
		for i := range views {
			begin(i)
		}
		r := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		for version := range uint64(2000) {
			i, key := r.IntN(len(views)), fmt.Sprint("k", r.IntN(40))
			want, exists := models[i][key]
			switch n := r.IntN(100); {
			case n < 15:
				views[i].Lend([]byte(key), func(value []byte) {
					require.True(t, exists)
					require.Equal(t, want.value, string(value))
				})
			case n < 45:
				if v, value, found := views[i].Get([]byte(key)); found {
					require.True(t, exists)
					require.Equal(t, want, known{v, string(value)})
					if len(value) > 0 {
						value[0]++ // the caller's copy
					}
				}
			case n < 85:
				value := make([]byte, r.IntN(1+r.IntN(200)))
				for j := range value {
					value[j] = byte(version)
				}
				views[i].Set([]byte(key), version, value)
				models[i][key] = known{version, string(value)}
				clear(value) // the cache has a copy
			case n < 99:
				views[i].Delete([]byte(key))
				delete(models[i], key)
			default:
				begin(i)
			}
		}
	})
}

// Goal: memory is worth its size: rows stay as long as there is room for them, whatever their
// number of writes, and a large value does not push them out. Method: fill half of the memory,
// write it over many times, and count what is found.
func TestRowsStayWhileThereIsRoom(t *testing.T) {
	const rows, size = 10_000, 100
	c := New(make([]byte, 2*rows*(headBytes+size+8)))
	v := c.View()
	key := func(i int) []byte { return fmt.Appendf(nil, "%08d", i) }
	for round := range 20 {
		for i := range rows {
			v.Set(key(i), uint64(round), make([]byte, size-round))
		}
	}
	v.Set([]byte("large"), 1, make([]byte, rows*size/4))
	_, _, found := v.Get([]byte("large"))
	require.False(t, found)
	missing := 0
	for i := range rows {
		if !v.Lend(key(i), func([]byte) {}) {
			missing++
		}
	}
	require.Less(t, missing, rows/100)
}

// writtenBytes returns the size of the pages that are not all zeros.
func writtenBytes(memory []byte) (n int) {
	var zeros [4 << 10]byte
	for page := range slices.Chunk(memory, len(zeros)) {
		if !bytes.Equal(page, zeros[:len(page)]) {
			n += len(page)
		}
	}
	return n
}

// Goal: a large cache takes only as much memory as its rows need, however long it is used (ROW-2).
// Method: keep the same number of rows while keys come and go and their values change in size, as
// those of a queue do, and count the pages that were written to.
func TestWrittenMemoryFollowsTheRows(t *testing.T) {
	const rows, largest = 5000, 400
	memory := make([]byte, 64<<20)
	v := New(memory).View()
	r := rand.New(rand.NewPCG(1, 0))
	key := func(i int) []byte { return fmt.Appendf(nil, "%08d", i) }
	value := bytes.Repeat([]byte{1}, largest)
	for i := range 30 * rows {
		v.Set(key(i), 1, value[:r.IntN(largest)])
		v.Set(key(i-r.IntN(min(i+1, rows))), 2, value[:r.IntN(largest)])
		v.Delete(key(i - rows))
	}
	require.Less(t, writtenBytes(memory), 2*rows*(headBytes+largest))
	missing := 0
	for i := 29 * rows; i < 30*rows; i++ {
		if _, _, found := v.Get(key(i)); !found {
			missing++
		}
	}
	require.Less(t, missing, rows/100)
}

func TestRowsOfOneSizeClassTakeTheSameSpace(t *testing.T) {
	spaces := map[int]int{}
	for size := headBytes; size < 1<<30; size += 1 + size/500 {
		class, space := sizeClass(size)
		require.True(t, class < classes && space%align == 0 && space >= size && space <= size+size/16+align, "size %d", size)
		again, _ := sizeClass(space)
		require.Equal(t, class, again)
		require.Equal(t, cmp.Or(spaces[class], space), space)
		spaces[class] = space
	}
}

// Goal: state machines on several lanes share a cache. Method: each writes and reads its own rows
// at the same time (for the race detector), in a memory that is too small for all.
func TestViewsAreIndependent(t *testing.T) {
	c := New(make([]byte, 2*leastShard))
	var lanes sync.WaitGroup
	for lane := range 8 {
		lanes.Go(func() {
			v := c.View()
			for i := range 20_000 {
				key := fmt.Appendf(nil, "%d", i%500)
				v.Set(key, uint64(i), fmt.Appendf(nil, "%d of %d", i, lane))
				if version, value, found := v.Get(key); found &&
					(version != uint64(i) || string(value) != fmt.Sprintf("%d of %d", i, lane)) {
					t.Errorf("lane %d found %q, version %d, at %d", lane, value, version, i)
					return
				}
			}
		})
	}
	lanes.Wait()
}
