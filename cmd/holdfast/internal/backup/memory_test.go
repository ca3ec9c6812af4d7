package backup

import (
	"context"
	"encoding/binary"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/race"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client"
)

// endless is a snapshot of one partition that exists only page by page.
type endless struct {
	modelSnapshot
	pages, page int
	// look is called before each page.
	look func()
}

const (
	pagePairs  = 1000
	valueBytes = 1000
)

func (e *endless) Parts() []client.SnapshotPart { return []client.SnapshotPart{{Partition: 1}} }

func (e *endless) Page(context.Context, client.SnapshotPage) (pairs []client.Pair, more bool, err error) {
	e.look()
	for i := range pagePairs {
		key := binary.BigEndian.AppendUint64(nil, uint64(e.page*pagePairs+i))
		pairs = append(pairs, client.Pair{Key: key, Value: make([]byte, valueBytes), Version: 1})
	}
	e.page++
	return pairs, e.page < e.pages, nil
}

// BAK-2: memory does not grow with the data. Method: write and read 100 MB, and look at the
// memory in use after each tenth.
func TestMemoryIsBounded(t *testing.T) {
	pages := 100
	if race.Enabled {
		pages = 10
	}
	n := 0
	look := func() {
		n++
		if n%(pages/10) != 0 {
			return
		}
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		require.Less(t, m.HeapAlloc, uint64(32<<20))
	}
	b := newBench(t, t.TempDir())
	w := &creation{say: b.s.streams.Talk, live: b.s.streams.Live(), take: func(context.Context) (snapshot, *backup.Header, error) {
		return &endless{pages: pages, look: look}, &backup.Header{ID: 1, Cluster: 1, Partitions: 1, Parts: []backup.Part{{Partition: 1, Index: 1, Newest: 1}}}, nil
	}}
	done, err := b.s.createIn(t.Context(), w, &createOptions{}, b.dir)
	require.NoError(t, err)

	from, err := openDirectory(b.dir, choice{at: filepath.Base(done.File)})
	require.NoError(t, err)
	pairs := 0
	for _, err := range from.entries(t.Context(), false) {
		require.NoError(t, err)
		if pairs%pagePairs == 0 {
			look()
		}
		pairs++
	}
	require.Equal(t, pages*pagePairs, pairs)
}
