package wal

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

// Goal: Scrub finds any change of a durable byte, in old segments and in the newest frame of the
// active one, and does not stop the log.
func TestScrubFindsEachDamagedByte(t *testing.T) {
	o, l := newLog(t)
	m := fill(t, l, model{}, 1, 12)
	require.Greater(t, len(segments(t, o)), 1)
	require.NoError(t, l.Scrub(o.FS))
	for _, n := range segments(t, o) {
		path := o.FS.PathJoin(o.Dir, segmentName(n))
		data, err := env.ReadFile(o.FS, path)
		require.NoError(t, err)
		f, err := o.FS.OpenReadWrite(path)
		require.NoError(t, err)
		for at := int64(0); at < lastNonZero(data); at += 7 {
			require.NoError(t, writeAt(f, []byte{data[at] ^ 4}, at))
			var damage *CorruptError
			require.ErrorAs(t, l.Scrub(o.FS), &damage, "segment %d, offset %d", n, at)
			require.NoError(t, writeAt(f, data[at:at+1], at))
		}
		require.NoError(t, f.Close())
	}
	fill(t, l, m, 1, 1)
	require.NoError(t, l.Scrub(o.FS))

	require.NoError(t, o.FS.Remove(o.FS.PathJoin(o.Dir, segmentName(2))))
	var damage *CorruptError
	require.ErrorAs(t, l.Scrub(o.FS), &damage)
}

// beforeOpen calls a function before each Open.
type beforeOpen struct {
	env.FS
	call func()
}

func (b beforeOpen) Open(name string) (env.File, error) {
	b.call()
	return b.FS.Open(name)
}

func TestScrubTakesNoDeletedSegmentForDamage(t *testing.T) {
	for pruneAt := 1; pruneAt <= 3; pruneAt++ {
		o, l := newLog(t)
		m := fill(t, l, model{}, 1, 30)
		opened := 0
		require.NoError(t, l.Scrub(beforeOpen{o.FS, func() {
			opened++
			m = fill(t, l, m, 1, 1)
			if opened == pruneAt {
				m = mark(t, l, m, 1, m[1].last()-40)
				require.NoError(t, l.Prune())
			}
		}}))
		require.Greater(t, segments(t, o)[0], uint64(3))
	}
}
