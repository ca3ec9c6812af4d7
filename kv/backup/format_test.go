package backup

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var anyTime = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// header returns the header of a backup of partitions 1 and 2.
func header(id, parent ID) *Header {
	return &Header{
		ID: id, Parent: parent, Time: anyTime, Cluster: 7, ClusterName: "test", Partitions: 2, Seed: 1 << 63, TTLs: true,
		Parts: []Part{{Partition: 1, Index: 100, Newest: 100}, {Partition: 2, Index: 90, Newest: 90}},
	}
}

func encode(t testing.TB, h *Header, entries ...Entry) []byte {
	t.Helper()
	var b bytes.Buffer
	w, err := newWriter(&b, h)
	require.NoError(t, err)
	for i := range entries {
		require.NoError(t, w.add(&entries[i]))
	}
	_, err = w.end()
	require.NoError(t, err)
	return b.Bytes()
}

// decode returns what is in a backup if it is whole.
func decode(data []byte) (*Header, []Entry, error) {
	r, err := newReader(bytes.NewReader(data))
	if err != nil {
		return nil, nil, err
	}
	var entries []Entry
	for {
		e, err := r.next()
		if err == io.EOF {
			return r.header, entries, nil
		}
		if err != nil {
			return nil, nil, err
		}
		entries = append(entries, e)
	}
}

var few = []Entry{
	{Partition: 1, Key: []byte("a"), Value: []byte("1"), Version: 3, TTL: time.Minute, Leased: true},
	{Partition: 1, Key: []byte("b"), Value: []byte{}, Version: 1},
	{Partition: 2, Key: []byte("a\xff"), Value: []byte("long"), Version: 90},
}

// What is written is read again, also in blocks of any size.
func TestBackupsReadAsWritten(t *testing.T) {
	big := slices.Clone(few)
	for i := range 2000 {
		big = append(big, Entry{Partition: 2, Key: fmt.Appendf(nil, "k%05d", i), Value: bytes.Repeat([]byte("v"), i), Version: uint64(i + 1)})
	}
	big = append(big, Entry{Partition: 2, Key: []byte("l"), Value: make([]byte, 1<<20), Version: 5})
	for _, entries := range [][]Entry{nil, few, big} {
		h, got, err := decode(encode(t, header(9, 0), entries...))
		require.NoError(t, err)
		require.Equal(t, header(9, 0), h)
		require.Equal(t, entries, got)
	}
	deleted := append(slices.Clone(few), Entry{Partition: 2, Key: []byte("gone")})
	_, got, err := decode(encode(t, header(9, 8), deleted...))
	require.NoError(t, err)
	require.True(t, got[3].Deleted())
}

// BAK-1: a backup that was cut off or changed anywhere is never taken for whole.
func TestDamageIsAlwaysFound(t *testing.T) {
	whole := encode(t, header(9, 0), few...)
	for n := range whole {
		_, _, err := decode(whole[:n])
		require.Error(t, err, "%d of %d bytes", n, len(whole))
		for _, flip := range []byte{0x01, 0x80, 0xff} {
			bad := slices.Clone(whole)
			bad[n] ^= flip
			_, _, err = decode(bad)
			require.Error(t, err, "byte %d ^ %x", n, flip)
		}
	}
	_, _, err := decode(append(slices.Clone(whole), 0))
	require.ErrorContains(t, err, fmt.Sprintf("unexpected data after the end record at byte %d", len(whole)))
	_, _, err = decode([]byte("{\"key\":\"a\"}"))
	require.ErrorIs(t, err, ErrNotBackup)
	_, _, err = decode(nil)
	require.ErrorIs(t, err, ErrNotBackup)
}

// Blocks that are intact, but in another order or of another backup, are damage, too.
func TestMovedRecordsAreDamage(t *testing.T) {
	entries := slices.Clone(few)
	one, two := encode(t, header(9, 0), entries...), encode(t, header(9, 0), entries[1:]...)
	_, end, found := bytes.Cut(one, []byte("long"))
	require.True(t, found)
	start, _, found := bytes.Cut(two, []byte("long"))
	require.True(t, found)
	_, _, err := decode(slices.Concat(start, []byte("long"), end))
	_, damaged := errors.AsType[*DamageError](err)
	require.True(t, damaged, err)
}

// A chain reads as the state after its last incremental backup.
func TestChainsReadAsTheNewestState(t *testing.T) {
	read := func(id ID, entries ...Entry) *reader {
		r, err := newReader(bytes.NewReader(encode(t, header(id, id-1), entries...)))
		require.NoError(t, err)
		return r
	}
	put := func(partition uint64, key string, version uint64) Entry {
		return Entry{Partition: partition, Key: []byte(key), Value: fmt.Append(nil, version), Version: version}
	}
	m := merge([]*reader{
		read(1, put(1, "a", 1), put(1, "b", 2), put(1, "c", 3), put(2, "a", 4)),
		read(2, put(1, "a", 5), Entry{Partition: 1, Key: []byte("b")}, put(2, "0", 6), Entry{Partition: 2, Key: []byte("a")}),
		read(3, put(1, "b", 7), Entry{Partition: 1, Key: []byte("c")}),
	})
	var got []string
	for {
		e, err := m.Next()
		if err == io.EOF {
			break
		}
		require.NoError(t, err)
		got = append(got, fmt.Sprintf("%d%s=%s", e.Partition, e.Key, e.Value))
	}
	require.Equal(t, []string{"1a=5", "1b=7", "20=6"}, got)
}

// No input makes the reader panic, and what it accepts it would also write.
func FuzzReader(f *testing.F) {
	f.Add(encode(f, header(9, 0), few...))
	f.Add(encode(f, header(9, 8), Entry{Partition: 1, Key: []byte("a")}))
	f.Add(encode(f, header(9, 8), Entry{Partition: 1, Key: []byte("a"), Version: 1, TTL: time.Second, ttlOnly: true}))
	f.Add([]byte(magic))
	f.Fuzz(func(t *testing.T, data []byte) {
		h, entries, err := decode(data)
		if err != nil {
			return
		}
		again, same, err := decode(encode(t, h, entries...))
		require.NoError(t, err)
		require.Equal(t, h, again)
		require.True(t, slices.EqualFunc(entries, same, func(a, b Entry) bool {
			return cmp.Or(order(&a, &b), bytes.Compare(a.Value, b.Value), cmp.Compare(a.Version, b.Version), cmp.Compare(a.TTL, b.TTL)) == 0
		}))
	})
}
