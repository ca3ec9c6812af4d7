package wal

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
)

// written is a log of the given number of segments, with a commit in each.
func written(t testing.TB, fs env.FS, segments int, closed bool) (o Options, last *segment, m model) {
	o, m = testOptions(fs), model{}
	l, _ := mustOpen(t, o)
	for i := uint64(0); i == 0 || l.active.number < uint64(segments); i++ {
		p := persist(1, 2, i, entries(i+1, 1, 1, 100))
		commit(t, l, 1, p)
		m = m.with(1, p)
	}
	if closed {
		require.NoError(t, l.Close())
	}
	return o, l.active, m
}

func requireDamage(t testing.TB, o Options, path, reason string) {
	t.Helper()
	exists, err := Exists(o.FS, o.Dir)
	require.NoError(t, err)
	require.True(t, exists)
	before, err := o.FS.List(o.Dir)
	require.NoError(t, err)
	_, verifyErr := Verify(o.FS, o.Dir)
	_, _, openErr := Open(o)
	for _, err := range []error{verifyErr, openErr} {
		var corrupt *CorruptError
		require.ErrorAs(t, err, &corrupt)
		require.Equal(t, path, corrupt.File)
		require.Contains(t, corrupt.Reason, reason)
	}
	after, err := o.FS.List(o.Dir)
	require.NoError(t, err)
	require.ElementsMatch(t, before, after, "nothing is changed")
}

// Goal: a log without its newest segment is damaged, not shorter (WAL-12). Method: logs of one
// segment and of several, closed and not, also after the segments before were deleted.
func TestMissingNewestSegmentIsDamage(t *testing.T) {
	for _, segments := range []int{1, 2, 3} {
		for _, closed := range []bool{false, true} {
			o, last, _ := written(t, newDisk(), segments, closed)
			require.NoError(t, o.FS.Remove(last.path))
			requireDamage(t, o, last.path, "the segment is missing")
		}
	}
	o, _, _ := written(t, newDisk(), 2, true)
	l, _ := mustOpen(t, o)
	commit(t, l, 1, &raft.Persist{State: l.groups[1].state.hard, Mark: markAt(l.groups[1].state.last, 1)})
	require.NoError(t, l.Prune())
	require.NoError(t, l.Close())
	path := l.active.path
	require.NoError(t, o.FS.Remove(path))
	requireDamage(t, o, path, "the segment is missing")
}

// Goal: a newest segment that was cut short is damaged, wherever it was cut (WAL-12). Method: cut
// the file at every byte but in the zeros after the frames.
func TestNewestSegmentCutShortIsDamage(t *testing.T) {
	for _, segments := range []int{1, 2} {
		o, last, _ := written(t, newDisk(), segments, false)
		data, err := readSegment(o.FS, last.path, nil)
		require.NoError(t, err)
		for n := range last.end + 1 {
			writeFile(t, o.FS, last.path, data[:n])
			_, err := Verify(o.FS, o.Dir)
			var corrupt *CorruptError
			require.ErrorAs(t, err, &corrupt, "%d of %d bytes", n, len(data))
		}
		writeFile(t, o.FS, last.path, append(data[:segmentHdrSize:segmentHdrSize], make([]byte, len(data)-segmentHdrSize)...))
		if segments > 1 {
			requireDamage(t, o, last.path, "content is gone")
		}
	}
}

// Goal: an intact segment is not mistaken for one that was cut short, because zeros follow its
// frames however large they are (WAL-12). Method: commit frames up to several times growBytes into
// a segment of the default size, and lose the power.
func TestLargeFramesAreFollowedByZeros(t *testing.T) {
	for _, size := range []int{256 << 10, growBytes + 1} {
		disk := newDisk()
		o := testOptions(disk)
		o.SegmentBytes = DefaultSegmentBytes
		l, _ := mustOpen(t, o)
		last := uint64(2*growBytes/size + 1)
		for i := range last {
			commit(t, l, 1, persist(1, 0, 0, []raft.Entry{{Index: i + 1, Term: 1, Data: make([]byte, size)}}))
		}
		disk.PowerLoss()
		_, found := mustOpen(t, o)
		require.Equal(t, last, found.Groups[0].Restored.LastIndex)
	}
}

// Goal: a log of a program that left no note, or an older one, opens, and has the right note from
// then on. Method: take the note away, and put one of an older segment in its place.
func TestLogWithoutANoteOpens(t *testing.T) {
	for _, older := range []string{"", note{1, 1024}.name()} {
		o, last, m := written(t, newDisk(), 3, false)
		right := note{3, uint64(o.SegmentBytes)}.name()
		require.NoError(t, o.FS.Remove(o.FS.PathJoin(o.Dir, right)))
		if older != "" {
			writeFile(t, o.FS, o.FS.PathJoin(o.Dir, older), nil)
		}
		_, err := Verify(o.FS, o.Dir)
		require.NoError(t, err)
		requireModel(t, o, m)
		names, err := o.FS.List(o.Dir)
		require.NoError(t, err)
		require.Contains(t, names, right)
		require.Len(t, names, 4)
		require.NoError(t, o.FS.Remove(last.path))
		requireDamage(t, o, last.path, "the segment is missing")
	}
}

// Goal: no crash makes a sound log look as if its newest segment were missing or cut short, and no
// acknowledged commit is in a segment that may go missing (WAL-12). Method: a power loss before
// each disk operation while segments are begun; then remove the newest segment with a commit.
func TestNoteIsThereBeforeTheFirstCommit(t *testing.T) {
	for op := range 200 {
		disk := netsim.NewDisk(uint64(op), netsim.DiskConfig{Torn: 0.3, Prefix: 0.2})
		o, _, m := written(t, disk, 1, false)
		disk.Kill()
		l, _ := mustOpen(t, o)
		disk.CrashAfterOps(op)
		var holder string // the segment with the newest commit
		var err error
		for i := m[1].last() + 1; err == nil; i++ {
			if err = l.Commit(batchOf(1, persist(1, 2, 0, entries(i, 1, 1, 100)))); err == nil {
				holder = l.active.path
			}
		}
		disk.PowerLoss()
		_, err = Verify(o.FS, o.Dir)
		require.NoError(t, err)
		if holder != "" {
			require.NoError(t, disk.Remove(holder))
			_, err = Verify(o.FS, o.Dir)
			var corrupt *CorruptError
			require.ErrorAs(t, err, &corrupt, "crash after %d operations", op)
		}
	}
}
