package backups

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/snapshots"
)

// backupDir is the directory with the backups on their disk.
const backupDir = "backups"

// store writes snapshots to a disk of its own, with the code of `holdfast backup create`. That disk
// occasionally loses power.
type store struct {
	run    *workload.Run
	random *rand.Rand
	disk   *netsim.Disk
	// complete holds the backups that were reported as complete, by path.
	complete map[string]backup.ID
	// parts holds the parts of each backup's snapshot.
	parts map[backup.ID][]core.SnapshotPart
	// scanned holds the entries of each backup's snapshot, from which its TTLs are checked.
	scanned map[backup.ID][]backup.Entry
}

func newStore(r *workload.Run) *store {
	b := &store{
		run: r, random: netsim.NewStream(r.Plan.Seed, "backups"), disk: netsim.NewDisk(netsim.Derive(r.Plan.Seed, "backups"), netsim.DefaultConfig().Disk),
		complete: map[string]backup.ID{}, parts: map[backup.ID][]core.SnapshotPart{}, scanned: map[backup.ID][]backup.Entry{},
	}
	b.disk.MkdirDurable(backupDir)
	return b
}

// pendingBackup is a backup in progress. It implements snapshots.Sink.
type pendingBackup struct {
	*store
	header  *backup.Header
	dir     *backup.Directory
	chain   []*backup.File
	entries []backup.Entry
}

// begin starts a backup of a snapshot that has been taken.
func (b *store) begin(t *kvpb.RoutingTable, parts []core.SnapshotPart) snapshots.Sink {
	p := &pendingBackup{store: b, dir: b.read(), header: &backup.Header{
		ID: backup.ID(b.random.Uint64() | 1), Time: time.Unix(0, int64(b.run.World.Now())).UTC(), Cluster: backup.ID(t.ClusterId),
		Partitions: t.Partitions, Seed: backup.ID(t.Seed), KeyTags: t.KeyTags, TTLs: true,
	}}
	for i := range parts {
		x := &parts[i]
		p.header.Parts = append(p.header.Parts, backup.Part{Partition: x.Partition, Index: x.Index, Newest: x.Newest})
	}
	b.parts[p.header.ID] = parts
	p.dir.Order(p.header)
	p.chain, _ = p.dir.Parent(p.header)
	if b.random.IntN(8) == 0 {
		p.chain = nil
	}
	if p.chain != nil {
		p.header.Parent = p.chain[len(p.chain)-1].Header.ID
	}
	return p
}

// Since implements snapshots.Sink.
func (p *pendingBackup) Since() map[uint64]uint64 {
	since := map[uint64]uint64{}
	if p.chain != nil {
		for _, part := range p.chain[len(p.chain)-1].Header.Parts {
			since[part.Partition] = part.Newest
		}
	}
	return since
}

// Add implements snapshots.Sink.
func (p *pendingBackup) Add(part *core.SnapshotPart, pairs []*kvpb.Pair) {
	for _, x := range pairs {
		p.entries = append(p.entries, backup.Entry{
			Partition: part.Partition, Key: x.Key, Value: x.Value, Version: x.Version, TTL: time.Duration(x.TtlMs) * time.Millisecond, Leased: x.Leased,
		})
	}
}

// maxOperations exceeds the number of disk operations of one backup.
const maxOperations = 8

// Finish implements snapshots.Sink. It writes the backup, and may lose power meanwhile.
func (p *pendingBackup) Finish() bool {
	if p.random.IntN(3) == 0 {
		p.disk.CrashAfterOps(p.random.IntN(maxOperations))
	}
	p.scanned[p.header.ID] = p.entries
	path, err := p.save()
	crashed := errors.Is(err, netsim.ErrCrashed)
	switch {
	case err == nil:
		p.complete[path] = p.header.ID
		counter := "incremental backups"
		if p.chain == nil {
			counter = "full backups"
		}
		p.run.Oracle.Count(counter, 1)
	case !crashed:
		p.wrong("a backup cannot be written: " + err.Error())
	}
	if crashed || p.random.IntN(4) == 0 {
		p.disk.PowerLoss()
	}
	p.disk.CrashAfterOps(-1)
	p.check()
	return err == nil
}

// write writes the backup's file, in small blocks if the plan asks for that.
func (p *pendingBackup) write(out io.Writer, entries iter.Seq2[backup.Entry, error]) (backup.Totals, error) {
	size, small := p.run.Plan.Limits[limits.BackupBlockBytes]
	if !small {
		return backup.Write(out, p.header, entries)
	}
	totals, err := backup.WriteBlocks(out, p.header, entries, size)
	p.run.CountLimit(limits.BackupBlockBytes, int(totals.Bytes))
	return totals, err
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
		_, err = p.write(f, entries)
	} else {
		old, broken := backup.Open(p.disk, p.chain)
		if broken != nil {
			return "", broken
		}
		_, err = p.write(f, backup.Changes(old, p.header, entries))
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
func (b *store) read() *backup.Directory {
	d, err := backup.ReadDirectory(b.disk, backupDir)
	if err != nil {
		panic("workload: reading the directory of backups: " + err.Error())
	}
	return d
}

// check requires that all complete backups exist, and that no incomplete file looks like a backup
// (BAK-1).
func (b *store) check() {
	d := b.read()
	for _, path := range slices.Sorted(maps.Keys(d.Bad)) {
		b.wrong(fmt.Sprintf("%s looks like a backup, but is not one: %v", path, d.Bad[path]))
	}
	found := map[string]backup.ID{}
	for _, f := range d.Files {
		found[f.Path] = f.Header.ID
		if err := backup.Verify(b.disk, f.Path); err != nil {
			b.wrong(fmt.Sprintf("%s is damaged: %v", f.Path, err))
		}
	}
	for _, path := range slices.Sorted(maps.Keys(b.complete)) {
		if found[path] != b.complete[path] {
			b.wrong(fmt.Sprintf("%s was reported as complete, but is lost", path))
		}
	}
}

// wrong reports that the backups violate their guarantees.
func (b *store) wrong(message string) {
	b.run.Oracle.Check(verdict.Violationf(snapshots.Oracle, "backup", "%s", message))
}

// checkEntries requires that the entries of a backup are the state of its snapshot.
func (b *store) checkEntries(parts []core.SnapshotPart, entries []backup.Entry) {
	for i := range parts {
		end := 0
		for end < len(entries) && entries[end].Partition == parts[i].Partition {
			end++
		}
		snapshots.CheckState(b.run.Oracle, "a backup", &parts[i], 0, entries[:end])
		entries = entries[end:]
	}
	if len(entries) > 0 {
		b.wrong(fmt.Sprintf("a backup has keys of partition %d, which does not exist", entries[0].Partition))
	}
}

// choose reads and checks all backups, and returns a random one. It returns nil if there is none.
func (b *store) choose() *contents {
	d := b.read()
	var chosen *contents
	pick := b.random.IntN(max(len(d.Files), 1))
	for i, f := range d.Files {
		entries, err := b.entries(d, f)
		if err != nil {
			b.wrong(fmt.Sprintf("%s cannot be restored: %v", f.Path, err))
			return nil
		}
		b.checkEntries(b.parts[f.Header.ID], entries)
		b.checkTTLs(f, entries)
		if i != pick {
			continue
		}
		chosen = &contents{id: uint64(f.Header.ID), base: f.Header.Newest() + 1 + b.random.Uint64N(1000)}
		for _, e := range entries {
			chosen.pairs = append(chosen.pairs, &kvpb.Op{Kind: kvpb.OpKind_PUT, Key: e.Key, Value: e.Value, Version: e.Version})
		}
	}
	return chosen
}

// checkTTLs requires that the entries of a backup have the TTLs of its snapshot (BAK-6).
func (b *store) checkTTLs(f *backup.File, entries []backup.Entry) {
	scanned := b.scanned[f.Header.ID]
	if len(scanned) != len(entries) { // checkEntries reports a different length
		return
	}
	for i, want := range scanned {
		if is := entries[i]; is.TTL < want.TTL || is.TTL > want.TTL+want.TTL/100 || is.Leased != want.Leased {
			b.wrong(fmt.Sprintf("%s has %q with a TTL of %v, not %v", f.Path, is.Key, is.TTL, want.TTL))
			return
		}
	}
}

// entries reads a backup together with the earlier backups that it builds on.
func (b *store) entries(d *backup.Directory, f *backup.File) (entries []backup.Entry, err error) {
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
