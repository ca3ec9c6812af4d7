package backup

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/backup"
)

// BAK-7: the backups of two clusters in one directory do not continue, delete or hide each other.
func TestEachClusterHasItsOwnSeries(t *testing.T) {
	b, lost, empty := newBench(t, t.TempDir()), newModel(1), newModel(2)
	lost.put("a", "1")
	first := b.create(lost, createOptions{keep: 1})
	b.create(empty, createOptions{keep: 1})
	second := b.create(lost, createOptions{keep: 1})
	require.Equal(t, first.ID, second.Parent)
	newest := b.create(empty, createOptions{keep: 1, full: true})
	require.Len(t, newest.Removed, 1)
	require.FileExists(t, first.File)
	require.Contains(t, b.talk.String(), "--keep does not delete the backups of another cluster")

	for _, c := range []choice{{}, {at: "2100-01-01T00:00:00Z"}} {
		_, err := b.s.open(t.Context(), b.dir, c)
		require.Equal(t, exit.Usage, exit.Code(err))
		require.Regexp(t, `(?s)2 different clusters.*0000000000000001.* 1 key.*0000000000000002.* 0 keys.*--from-cluster`, exit.Text(err))
	}
	for c, want := range map[choice]written{
		{cluster: "0000000000000001"}: second, {cluster: "0000000000000002"}: newest, {at: filepath.Base(first.File)}: first,
		{at: first.Time.Format(time.RFC3339Nano)}: first, {origin: first.ID}: second,
	} {
		from, err := b.s.open(t.Context(), b.dir, c)
		require.NoError(t, err, c)
		require.Equal(t, want.ID, from.header().ID, c)
	}

	require.NoError(t, os.Remove(first.File))
	var out bytes.Buffer
	b.s.streams.Out, *b.s.format = &out, style.Text
	require.Equal(t, exit.Violation, exit.Code(b.s.check(t.Context(), b.dir)))
	require.Contains(t, out.String(), "0000000000000001: nothing can be restored")
	require.Contains(t, out.String(), "0000000000000002: can be restored")
}

// An incremental backup on a chain of an older version adds the TTLs and users that the chain
// lacks.
func TestAnOldChainIsContinuedWithTTLs(t *testing.T) {
	b, m := newBench(t, t.TempDir()), newModel(1)
	m.put("session", "s")
	m.expire("session", time.Hour, false)
	m.old = true
	require.Equal(t, []string{"TTLs", "users"}, b.create(m, createOptions{}).Lacks)
	m.old = false
	next := b.create(m, createOptions{})
	require.Equal(t, []any{false, uint64(0), []string(nil)}, []any{next.Full, next.Keys, next.Lacks})
	from, err := b.s.open(t.Context(), b.dir, choice{})
	require.NoError(t, err)
	var got []backup.Entry
	for e, err := range from.entries(t.Context(), false) {
		require.NoError(t, err)
		got = append(got, e)
	}
	require.Equal(t, []backup.Entry{{Partition: 2, Key: []byte("session"), Value: []byte("s"), Version: 1, TTL: time.Hour}}, got)
	m.old = true
	require.True(t, b.create(m, createOptions{}).Full, "the TTLs in the chain could not be kept up to date")
}
