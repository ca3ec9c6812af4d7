package wal

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Goal: a log keeps the store number it was created with, whatever number it is opened with later,
// also after its first segments are deleted; none is created without (WAL-6). Method: create,
// prune, open and inspect with other numbers.
func TestStoreNumberIsForEver(t *testing.T) {
	o := testOptions(newDisk())
	o.Store = 0
	require.PanicsWithValue(t, "wal: cannot create a log in data/wal without a store number", func() { _, _, _ = Open(o) })
	o.Store = 77
	l, r := mustOpen(t, o)
	require.True(t, r.Fresh)
	require.Equal(t, uint64(77), r.Store)
	for _, other := range []uint64{78, 0} {
		require.NoError(t, l.rotate())
		require.NoError(t, l.Prune())
		require.NoError(t, l.Close())
		o.Store = other
		l, r = mustOpen(t, o)
		model{}.check(t, l, r)
		require.Equal(t, uint64(77), r.Store)
		require.Equal(t, uint64(77), l.options.Store)
	}
	found, err := Verify(o.FS, o.Dir)
	require.NoError(t, err)
	require.Equal(t, uint64(77), found.Store)
	require.Greater(t, found.Floor, uint64(2))
}

// Goal: an interrupted creation is repeated with the number given then (WAL-3).
// Method: leave each beginning of a header of another store.
func TestInterruptedCreationTakesTheNewStoreNumber(t *testing.T) {
	header := (&segmentHeader{version: formatVersion, cluster: 7, node: 3, number: 1, frame: 1, store: 0x1122334455667788}).encode()
	for n := range segmentHdrSize {
		o := testOptions(newDisk())
		onlySegment(t, &o, header[:n])
		_, r := mustOpen(t, o)
		require.True(t, r.Fresh)
		require.Equal(t, o.Store, r.Store)
		_, r = mustOpen(t, o)
		require.Equal(t, o.Store, r.Store)
	}
}

// Goal: segments and frames of another log of the same node are rejected (WAL-6). Method: two logs
// with the same history and different store numbers; mix their segments, and a segment's frames.
func TestSegmentsOfAnotherStoreAreRefused(t *testing.T) {
	write := func(store uint64) (Options, map[string][]byte) {
		o := testOptions(newDisk())
		o.Store = store
		l, _ := mustOpen(t, o)
		fill(t, l, model{}, 1, 12)
		return o, readDir(t, o.FS, o.Dir)
	}
	o, ours := write(1)
	_, theirs := write(2)
	require.Len(t, ours, 3)
	for path, data := range theirs {
		writeFile(t, o.FS, path, data)
		_, _, err := Open(o)
		var corrupt *CorruptError
		require.ErrorAs(t, err, &corrupt)
		copy(data, ours[path][:segmentHdrSize])
		writeFile(t, o.FS, path, data)
		if l, r, err := Open(o); err == nil {
			require.Positive(t, r.TornBytes, "no frame of theirs is valid")
			require.NoError(t, l.Close())
		} else {
			require.ErrorAs(t, err, &corrupt)
		}
		for path, data := range ours {
			writeFile(t, o.FS, path, data)
		}
	}
}

// Goal: the number of the newest durable frame only grows, across restarts and pruning: it shows a
// node that its log is an old copy. Method: fill, prune and open again.
func TestDurableNeverGoesBack(t *testing.T) {
	o, l := newLog(t)
	require.Zero(t, l.Durable())
	m, before := model{}, uint64(0)
	for range 3 {
		m = fill(t, l, m, 1, 2)
		require.Greater(t, l.Durable(), before)
		require.NoError(t, l.rotate())
		require.NoError(t, l.Prune())
		before = l.Durable()
		require.NoError(t, l.Close())
		reopened, r := mustOpen(t, o)
		l = reopened
		require.Greater(t, l.Durable(), before, "the closing mark is a frame")
		m.check(t, l, r)
	}
}
