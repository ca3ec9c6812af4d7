package inprocess

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
)

// OracleArchive requires that a directory of scheduled backups keeps the invariants of kv/backup.
const OracleArchive = "archive"

// archive is a directory into which two clusters are backed up for days. That takes too long with
// real nodes, so the clusters are maps.
type archive struct {
	// records draws the changes of keyspaces, and random all else.
	random, records *rand.Rand
	disk            *memfs.Disk
	files           env.FS
	// states has the keys of each backup that was committed and not pruned.
	states map[backup.ID]map[string]backup.Entry
}

// archived is a cluster with one partition.
type archived struct {
	id      backup.ID
	version uint64
	keys    map[string]backup.Entry
}

// archiveDir is the root of the archive's disk.
const archiveDir = "."

func newArchive(r *Run) *Activity {
	return &Activity{Check: func() {
		a := &archive{random: r.Stream("archive"), disk: memfs.NewDisk(r.Plan.Seed), states: map[backup.ID]map[string]backup.Entry{}}
		a.records = r.Stream("archive/keyspaces")
		a.files = storage.Files(a.disk.Mount())
		clusters := []*archived{{id: 1, keys: map[string]backup.Entry{}}, {id: 2, keys: map[string]backup.Entry{}}}
		for day := range 8 {
			if err := a.day(clusters[a.random.IntN(4)/3], day); err != nil {
				r.Report(verdict.Violationf(OracleArchive, "backups", "day %d: %v", day, err))
				return
			}
			r.Count("scheduled backups checked", 1)
		}
	}}
}

// day changes a cluster and backs it up. The clock may go backwards, and the power fails
// afterwards.
func (a *archive) day(c *archived, day int) error {
	s := a.random
	for range s.IntN(8) {
		key := fmt.Sprint("key", s.IntN(10))
		c.version++
		c.keys[key] = (backup.Entry{Key: []byte(key), Value: fmt.Append(nil, s.Uint64()), Version: c.version})
		if s.IntN(3) == 0 {
			delete(c.keys, key)
		}
	}
	a.changeKeyspace(c)
	dir, err := backup.ReadDirectory(a.files, archiveDir)
	if err != nil {
		return err
	}
	h := &backup.Header{
		Time: time.Now().UTC().AddDate(0, 0, day-s.IntN(3)), Cluster: c.id, TTLs: true,
		Parts: []backup.Part{{Index: c.version, Newest: c.version}},
	}
	dir.Order(h)
	h.ID = h.DerivedID()
	if err := a.save(dir, h, c); err != nil {
		return err
	}
	a.disk.PowerLoss()
	a.files = storage.Files(a.disk.Mount())
	if dir, err = backup.ReadDirectory(a.files, archiveDir); err != nil {
		return err
	}
	if err := a.check(dir, h); err != nil || s.IntN(3) > 0 {
		return err
	}
	return a.prune(dir, h, 1+s.IntN(2))
}

// changeKeyspace changes some records of a keyspace. They all have the same version, and their
// names sort after the other keys, as their partition does.
func (a *archive) changeKeyspace(c *archived) {
	s := a.records
	for range s.IntN(4) {
		key := fmt.Sprint("space\x00", s.IntN(4))
		c.version++
		c.keys[key] = backup.Entry{Partition: backup.KeyspaceBit, Key: []byte(key), Value: fmt.Append(nil, s.IntN(20)), Version: 1}
		if s.IntN(3) == 0 {
			delete(c.keys, key)
		}
	}
}

// save writes a full or an incremental backup. Some attempts are restarted or given up.
func (a *archive) save(dir *backup.Directory, h *backup.Header, c *archived) error {
	entries := func(yield func(backup.Entry, error) bool) {
		for _, key := range slices.Sorted(maps.Keys(c.keys)) {
			if !yield(c.keys[key], nil) {
				return
			}
		}
	}
	if chain, _ := dir.Parent(h); chain != nil && a.random.IntN(3) > 0 {
		old, err := backup.Open(a.files, chain)
		if err != nil {
			return err
		}
		defer old.Close()
		h.Parent, entries = old.Header.ID, backup.Changes(old, h, entries)
	} else if previous, _ := dir.Previous(h); previous != nil {
		h.Previous = previous.Header.ID
	}
	f, err := backup.Create(a.files, a.files.PathJoin(archiveDir, backup.Unfinished))
	if err == nil && a.random.IntN(4) == 0 {
		_, err = f.WriteString("an attempt that failed")
		err = errors.Join(err, f.Flush(), f.Restart())
	}
	if err == nil {
		_, err = backup.WriteBlocks(f, h, entries, 1+a.random.IntN(100))
	}
	if err != nil {
		return err
	}
	if a.random.IntN(8) == 0 {
		f.Discard()
		return nil
	}
	path, err := dir.Free(h.Time)
	if err != nil {
		return err
	}
	a.states[h.ID] = maps.Clone(c.keys)
	return f.Commit(path)
}

// check requires that the directory has exactly the committed backups, with their contents.
func (a *archive) check(dir *backup.Directory, last *backup.Header) error {
	if len(dir.Files) != len(a.states) || len(dir.Bad) > 0 {
		return fmt.Errorf("the directory has %d backups instead of %d, and the bad files %v", len(dir.Files), len(a.states), dir.Bad)
	}
	for _, series := range dir.Series() {
		newest := series.Newest()
		if newest.Header.Cluster == last.Cluster && a.states[last.ID] != nil && newest.Header.ID != last.ID {
			return fmt.Errorf("%s is the newest backup of its cluster, although another one was made later", newest.Name())
		}
		f := series[a.random.IntN(len(series))]
		if !series[len(series)-1:].Produced(f.Header.ID) {
			return fmt.Errorf("the ID of %s does not lead to its cluster", f.Name())
		}
		if err := errors.Join(a.replay(dir, f, newest), a.damage(f)); err != nil {
			return fmt.Errorf("%s: %w", f.Name(), err)
		}
	}
	return nil
}

// replay restores a backup into a map, and updates it to a later backup as `restore --update` does.
func (a *archive) replay(dir *backup.Directory, origin, last *backup.File) error {
	state := map[string]backup.Entry{}
	apply := func(id backup.ID, deletions bool, chains ...[]*backup.File) error {
		for i, files := range chains {
			if i > 0 {
				older, errOlder := backup.Open(a.files, chains[i-1])
				newer, errNewer := backup.Open(a.files, files)
				if err := errors.Join(errOlder, errNewer); err != nil {
					return err
				}
				if err := errors.Join(applyEntries(state, backup.Removed(older, newer)), older.Close(), newer.Close()); err != nil {
					return err
				}
			}
			chain, err := backup.Open(a.files, files)
			if err != nil {
				return err
			}
			chain.Deletions = deletions
			if err := errors.Join(applyEntries(state, chain.All()), chain.Close()); err != nil {
				return err
			}
		}
		if !maps.EqualFunc(state, a.states[id], func(x, y backup.Entry) bool { return x.Version == y.Version && bytes.Equal(x.Value, y.Value) }) {
			return fmt.Errorf("backup %v yields %v instead of %v", id, state, a.states[id])
		}
		return nil
	}
	chain, err := dir.Chain(origin)
	if err != nil {
		return err
	}
	if err := apply(origin.Header.ID, false, chain); err != nil {
		return err
	}
	return apply(last.Header.ID, true, dir.History(origin.Header.ID, last)...)
}

func applyEntries(state map[string]backup.Entry, entries func(func(backup.Entry, error) bool)) error {
	for e, err := range entries {
		if err != nil {
			return err
		}
		state[string(e.Key)] = (backup.Entry{Value: slices.Clone(e.Value), Version: e.Version})
		if e.Deleted() {
			delete(state, string(e.Key))
		}
	}
	return nil
}

// damage requires that a backup is intact, and that a damaged copy of it is rejected (BAK-1).
func (a *archive) damage(f *backup.File) error {
	if is, err := backup.IsBackup(a.files, f.Path); !is {
		return errors.Join(backup.ErrNotBackup, err)
	}
	file, err := a.files.Open(f.Path)
	if err != nil {
		return err
	}
	data, err := io.ReadAll(file)
	if err := errors.Join(err, file.Close(), backup.Verify(a.files, f.Path)); err != nil {
		return err
	}
	at, how := a.random.IntN(len(data)), "a flipped bit"
	switch a.random.IntN(4) {
	case 0:
		data, how = data[:at], "a cut"
	case 1:
		data, how = slices.Insert(data, at+1, data[at]), "a repeated byte"
	default:
		data[at] ^= 1 << a.random.IntN(8)
	}
	if _, err := backup.Scan(bytes.NewReader(data), f.Path); err == nil {
		return fmt.Errorf("a copy with %s at offset %d is accepted", how, at)
	}
	return nil
}

// prune requires that exactly the backups before the cluster's newest full backups are deleted
// (BAK-7).
func (a *archive) prune(dir *backup.Directory, h *backup.Header, keep int) error {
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
	if err == nil && !slices.Equal(gone, want) {
		err = fmt.Errorf("keeping %d full backups deleted %q instead of %q", keep, gone, want)
	}
	return errors.Join(err, a.files.SyncDir(archiveDir))
}
