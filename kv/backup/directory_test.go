package backup_test

import (
	"bytes"
	"fmt"
	"io"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
)

// Two clusters are backed up into one directory for eight days, with power losses and clocks that
// go backwards. Every chain and every update must yield its state, a damaged copy must be rejected
// (BAK-1), and pruning must delete exactly the old backups of its own cluster (BAK-7).
func TestScheduledBackupsKeepTheirInvariants(t *testing.T) {
	for seed := range testsize.Pick[uint64](100, 500, 10_000) {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			disk := memfs.NewDisk(seed)
			a := &archive{
				t:      t,
				random: rand.New(rand.NewPCG(seed, 0)),
				disk:   disk,
				files:  storage.Files(disk.Mount()),
				states: map[backup.ID]state{},
			}
			frequent := &cluster{id: 1, keys: state{}}
			rare := &cluster{id: 2, keys: state{}}
			for day := range 8 {
				c := frequent
				if a.random.IntN(4) == 0 {
					c = rare
				}
				c.change(a.random)
				a.backUp(c, day)
			}
		})
	}
}

// state has the entries of a cluster or a backup, by key.
type state map[string]backup.Entry

// cluster is a model of a cluster with one partition and one keyspace.
type cluster struct {
	id      backup.ID
	version uint64
	keys    state
}

// change writes and deletes some keys, and some records of the keyspace.
func (c *cluster) change(random *rand.Rand) {
	putOrDelete := func(e backup.Entry) {
		c.version++
		c.keys[string(e.Key)] = e
		if random.IntN(3) == 0 {
			delete(c.keys, string(e.Key))
		}
	}
	for range random.IntN(8) {
		key := fmt.Append(nil, "key", random.IntN(10))
		putOrDelete(backup.Entry{Key: key, Value: fmt.Append(nil, random.Uint64()), Version: c.version + 1})
	}
	// All records have the same version. Their names sort after the keys, as their partition does.
	for range random.IntN(4) {
		key := fmt.Append(nil, "space\x00", random.IntN(4))
		putOrDelete(backup.Entry{Partition: backup.KeyspaceBit, Key: key, Value: fmt.Append(nil, random.IntN(20)), Version: 1})
	}
}

// archive is a directory of scheduled backups.
type archive struct {
	t      *testing.T
	random *rand.Rand
	disk   *memfs.Disk
	files  env.FS
	// states has the keys of each backup that was committed and not pruned.
	states map[backup.ID]state
}

// archiveDir is the root of the archive's disk.
const archiveDir = "."

// backUp makes the backup of a day, and checks the directory after a power loss. The clock is up to
// two days late.
func (a *archive) backUp(c *cluster, day int) {
	h := &backup.Header{
		Time:    time.Date(2026, 1, 10+day-a.random.IntN(3), 0, 0, 0, 0, time.UTC),
		Cluster: c.id,
		TTLs:    true,
		Parts:   []backup.Part{{Index: c.version, Newest: c.version}},
	}
	dir := a.read()
	dir.Order(h)
	h.ID = h.DerivedID()
	a.save(dir, h, c)

	a.disk.PowerLoss()
	a.files = storage.Files(a.disk.Mount())
	dir = a.read()
	a.check(dir, h)
	if a.random.IntN(3) == 0 {
		a.prune(dir, h, 1+a.random.IntN(2))
	}
}

func (a *archive) read() *backup.Directory {
	dir, err := backup.ReadDirectory(a.files, archiveDir)
	require.NoError(a.t, err)
	return dir
}

func (a *archive) open(files []*backup.File) *backup.Chain {
	chain, err := backup.Open(a.files, files)
	require.NoError(a.t, err)
	return chain
}

// save writes a full or an incremental backup. Some attempts are restarted or given up.
func (a *archive) save(dir *backup.Directory, h *backup.Header, c *cluster) {
	entries := func(yield func(backup.Entry, error) bool) {
		for _, key := range slices.Sorted(maps.Keys(c.keys)) {
			if !yield(c.keys[key], nil) {
				return
			}
		}
	}
	if chain, _ := dir.Parent(h); chain != nil && a.random.IntN(3) > 0 {
		old := a.open(chain)
		defer old.Close()
		h.Parent = old.Header.ID
		entries = backup.Changes(old, h, entries)
	} else if previous, _ := dir.Previous(h); previous != nil {
		h.Previous = previous.Header.ID
	}

	f, err := backup.Create(a.files, a.files.PathJoin(archiveDir, backup.Unfinished))
	require.NoError(a.t, err)
	if a.random.IntN(4) == 0 {
		_, err = f.WriteString("an attempt that failed")
		require.NoError(a.t, err)
		require.NoError(a.t, f.Flush())
		require.NoError(a.t, f.Restart())
	}
	_, err = backup.WriteBlocks(f, h, entries, 1+a.random.IntN(100))
	require.NoError(a.t, err)
	if a.random.IntN(8) == 0 {
		f.Discard()
		return
	}
	path, err := dir.Free(h.Time)
	require.NoError(a.t, err)
	require.NoError(a.t, f.Commit(path))
	a.states[h.ID] = maps.Clone(c.keys)
}

// check requires that the directory has exactly the committed backups, with their contents.
func (a *archive) check(dir *backup.Directory, last *backup.Header) {
	require.Empty(a.t, dir.Bad)
	require.Len(a.t, dir.Files, len(a.states))
	_, committed := a.states[last.ID]
	for _, series := range dir.Series() {
		newest := series.Newest()
		if committed && newest.Header.Cluster == last.Cluster {
			require.Equal(a.t, last.ID, newest.Header.ID, "%s counts as the newest backup, although another one was made later", newest.Name())
		}
		f := series[a.random.IntN(len(series))]
		require.True(a.t, series[len(series)-1:].Produced(f.Header.ID), "the ID of %s does not lead to its cluster", f.Name())
		a.restoreAndUpdate(dir, f, newest)
		a.damage(f)
	}
}

// restoreAndUpdate restores a backup into a map, and updates it to a later backup as
// `restore --update` does.
func (a *archive) restoreAndUpdate(dir *backup.Directory, origin, last *backup.File) {
	restored := state{}
	apply := func(entries iter.Seq2[backup.Entry, error]) {
		for e, err := range entries {
			require.NoError(a.t, err)
			restored[string(e.Key)] = backup.Entry{Value: slices.Clone(e.Value), Version: e.Version}
			if e.Deleted() {
				delete(restored, string(e.Key))
			}
		}
	}
	requireStateOf := func(f *backup.File) {
		same := func(x, y backup.Entry) bool { return x.Version == y.Version && bytes.Equal(x.Value, y.Value) }
		want := a.states[f.Header.ID]
		require.True(a.t, maps.EqualFunc(restored, want, same), "%s yields %v instead of %v", f.Name(), restored, want)
	}

	files, err := dir.Chain(origin)
	require.NoError(a.t, err)
	chain := a.open(files)
	apply(chain.All())
	require.NoError(a.t, chain.Close())
	requireStateOf(origin)

	history := dir.History(origin.Header.ID, last)
	for i, files := range history {
		if i > 0 {
			older := a.open(history[i-1])
			newer := a.open(files)
			apply(backup.Removed(older, newer))
			require.NoError(a.t, older.Close())
			require.NoError(a.t, newer.Close())
		}
		chain := a.open(files)
		chain.Deletions = true
		apply(chain.All())
		require.NoError(a.t, chain.Close())
	}
	requireStateOf(last)
}

// damage requires that a backup is intact, and that a damaged copy of it is rejected.
func (a *archive) damage(f *backup.File) {
	isBackup, err := backup.IsBackup(a.files, f.Path)
	require.NoError(a.t, err)
	require.True(a.t, isBackup, f.Name())
	require.NoError(a.t, backup.Verify(a.files, f.Path))

	file, err := a.files.Open(f.Path)
	require.NoError(a.t, err)
	data, err := io.ReadAll(file)
	require.NoError(a.t, err)
	require.NoError(a.t, file.Close())

	at := a.random.IntN(len(data))
	var how string
	switch a.random.IntN(4) {
	case 0:
		how = "a cut"
		data = data[:at]
	case 1:
		how = "a repeated byte"
		data = slices.Insert(data, at+1, data[at])
	default:
		how = "a flipped bit"
		data[at] ^= 1 << a.random.IntN(8)
	}
	_, err = backup.Scan(bytes.NewReader(data), f.Path)
	require.Error(a.t, err, "a copy of %s with %s at offset %d is accepted", f.Name(), how, at)
}

// prune requires that exactly the backups before the cluster's newest full backups are deleted.
func (a *archive) prune(dir *backup.Directory, h *backup.Header, keep int) {
	var want []string
	full := 0
	for _, f := range slices.Backward(dir.Files) {
		switch {
		case f.Header.Cluster != h.Cluster:
		case full == keep:
			want = append(want, f.Name())
			delete(a.states, f.Header.ID)
		case f.Header.Full():
			full++
		}
	}
	gone, err := dir.Prune(h, keep)
	require.NoError(a.t, err)
	require.True(a.t, slices.Equal(gone, want), "keeping %d full backups deleted %q instead of %q", keep, gone, want)
	require.NoError(a.t, a.files.SyncDir(archiveDir))
}
