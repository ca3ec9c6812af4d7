package workload

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
)

// backupDir is the directory with the backups on their disk.
const backupDir = "backups"

// backups writes snapshots to a disk of its own, with the code of `holdfast backup create`. The
// power of that machine fails now and then.
type backups struct {
	all    *Clients
	random *rand.Rand
	disk   *netsim.Disk
	// complete are the backups that were reported as such, by path.
	complete map[string]backup.ID
	// parts are those of each backup's snapshot.
	parts map[backup.ID][]core.SnapshotPart
	// scanned holds the entries of each backup's snapshot, from which its TTLs are checked.
	scanned map[backup.ID][]backup.Entry
}

func newBackups(c *Clients) *backups {
	b := &backups{
		all: c, random: netsim.NewStream(c.plan.Seed, "backups"), disk: netsim.NewDisk(netsim.Derive(c.plan.Seed, "backups"), netsim.DefaultConfig().Disk),
		complete: map[string]backup.ID{}, parts: map[backup.ID][]core.SnapshotPart{}, scanned: map[backup.ID][]backup.Entry{},
	}
	b.disk.MkdirDurable(backupDir)
	return b
}

// pendingBackup is a backup that is being made.
type pendingBackup struct {
	*backups
	header  *backup.Header
	dir     *backup.Directory
	chain   []*backup.File
	entries []backup.Entry
}

// begin begins a backup of a snapshot that was taken.
func (b *backups) begin(s *snapshot) *pendingBackup {
	t := s.table
	p := &pendingBackup{backups: b, dir: b.read(), header: &backup.Header{
		ID: backup.ID(b.random.Uint64() | 1), Time: time.Unix(0, int64(b.all.world.Now())).UTC(), Cluster: backup.ID(t.ClusterId),
		Partitions: t.Partitions, Seed: backup.ID(t.Seed), KeyTags: t.KeyTags, TTLs: true,
	}}
	for i := range s.parts {
		x := &s.parts[i]
		p.header.Parts = append(p.header.Parts, backup.Part{Partition: x.Partition, Index: x.Index, Newest: x.Newest})
	}
	b.parts[p.header.ID] = s.parts
	p.dir.Order(p.header)
	if p.chain, _ = p.dir.Parent(p.header); b.random.IntN(8) == 0 {
		p.chain = nil
	}
	if p.chain != nil {
		p.header.Parent = p.chain[len(p.chain)-1].Header.ID
	}
	return p
}

// since is what values are needed of each partition.
func (p *pendingBackup) since() map[uint64]uint64 {
	since := map[uint64]uint64{}
	if p.chain != nil {
		for _, part := range p.chain[len(p.chain)-1].Header.Parts {
			since[part.Partition] = part.Newest
		}
	}
	return since
}

// add adds the pairs of a partition; p may be nil.
func (p *pendingBackup) add(part *core.SnapshotPart, pairs []*kvpb.Pair) {
	if p == nil {
		return
	}
	for _, x := range pairs {
		p.entries = append(p.entries, backup.Entry{
			Partition: part.Partition, Key: x.Key, Value: x.Value, Version: x.Version, TTL: time.Duration(x.TtlMs) * time.Millisecond, Leased: x.Leased,
		})
	}
}

// maxOperations is more than one backup changes its disk.
const maxOperations = 8

// write writes the backup, and reports whether it is complete; p may be nil.
func (p *pendingBackup) write() bool {
	if p == nil {
		return true
	}
	if p.random.IntN(3) == 0 {
		p.disk.CrashAfterOps(p.random.IntN(maxOperations))
	}
	p.scanned[p.header.ID] = p.entries
	path, err := p.save()
	crashed := errors.Is(err, netsim.ErrCrashed)
	switch {
	case err == nil:
		p.complete[path] = p.header.ID
		p.all.Snapshots.BackupWritten(p.chain == nil)
	case !crashed:
		p.all.Snapshots.BackupWrong("a backup cannot be written: " + err.Error())
	}
	if crashed || p.random.IntN(4) == 0 {
		p.disk.PowerLoss()
	}
	p.disk.CrashAfterOps(-1)
	p.check()
	return err == nil
}

func (p *pendingBackup) save() (path string, err error) {
	f, err := backup.Create(p.disk, p.disk.PathJoin(backupDir, backup.Unfinished))
	if err != nil {
		return "", err
	}
	entries := func(yield func(backup.Entry, error) bool) {
		for _, e := range p.entries {
			if !yield(e, nil) {
				return
			}
		}
	}
	if p.chain == nil {
		_, err = backup.Write(f, p.header, entries)
	} else {
		old, broken := backup.Open(p.disk, p.chain)
		if broken != nil {
			return "", broken
		}
		_, err = backup.Write(f, p.header, backup.Changes(old, p.header, entries))
		err = errors.Join(err, old.Close())
	}
	if err == nil {
		path, err = p.dir.Free(p.header.Time)
	}
	if err == nil {
		err = f.Commit(path)
	}
	return path, err
}

// read reads the directory as the next command would.
func (b *backups) read() *backup.Directory {
	d, err := backup.ReadDirectory(b.disk, backupDir)
	if err != nil {
		panic("workload: reading the directory of backups: " + err.Error())
	}
	return d
}

// check requires that all complete backups are there, and nothing that only looks like one
// (BAK-1).
func (b *backups) check() {
	d := b.read()
	for _, path := range slices.Sorted(maps.Keys(d.Bad)) {
		b.all.Snapshots.BackupWrong(fmt.Sprintf("%s looks like a backup, but is none: %v", path, d.Bad[path]))
	}
	found := map[string]backup.ID{}
	for _, f := range d.Files {
		found[f.Path] = f.Header.ID
		if err := backup.Verify(b.disk, f.Path); err != nil {
			b.all.Snapshots.BackupWrong(fmt.Sprintf("%s is not whole: %v", f.Path, err))
		}
	}
	for _, path := range slices.Sorted(maps.Keys(b.complete)) {
		if found[path] != b.complete[path] {
			b.all.Snapshots.BackupWrong(fmt.Sprintf("%s was complete, and is lost", path))
		}
	}
}

// Backup reads all backups, and returns one to restore; nil if there is none.
func (c *Clients) Backup() *Backup {
	if c.snapshots == nil || c.snapshots.backups == nil {
		return nil
	}
	b := c.snapshots.backups
	d := b.read()
	var chosen *Backup
	pick := b.random.IntN(max(len(d.Files), 1))
	for i, f := range d.Files {
		entries, err := b.entries(d, f)
		if err != nil {
			c.Snapshots.BackupWrong(fmt.Sprintf("%s cannot be restored: %v", f.Path, err))
			return nil
		}
		c.Snapshots.BackupRead(b.parts[f.Header.ID], entries)
		b.checkTTLs(f, entries)
		if i != pick {
			continue
		}
		chosen = &Backup{ID: uint64(f.Header.ID), Base: f.Header.Newest() + 1 + b.random.Uint64N(1000)}
		for _, e := range entries {
			chosen.Pairs = append(chosen.Pairs, &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: e.Key, Value: e.Value, Version: e.Version})
		}
	}
	return chosen
}

// checkTTLs requires that the entries of a backup have the TTLs of its snapshot (BAK-6).
func (b *backups) checkTTLs(f *backup.File, entries []backup.Entry) {
	scanned := b.scanned[f.Header.ID]
	if len(scanned) != len(entries) { // BackupRead reports that
		return
	}
	for i, want := range scanned {
		if is := entries[i]; is.TTL < want.TTL || is.TTL > want.TTL+want.TTL/100 || is.Leased != want.Leased {
			b.all.Snapshots.BackupWrong(fmt.Sprintf("%s has %q with a TTL of %v, not %v", f.Path, is.Key, is.TTL, want.TTL))
			return
		}
	}
}

// entries reads a backup with those that it continues.
func (b *backups) entries(d *backup.Directory, f *backup.File) (entries []backup.Entry, err error) {
	chain, err := d.Chain(f)
	if err != nil {
		return nil, err
	}
	c, err := backup.Open(b.disk, chain)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	for {
		e, err := c.Next()
		if err == io.EOF {
			return entries, nil
		}
		if err != nil {
			return nil, err
		}
		entries = append(entries, e)
	}
}
