package memfs

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Op is a kind of operation. Kinds can be combined with |.
type Op int

// The operations that hooks see.
const (
	OpCreate Op = 1 << iota
	OpRead
	// OpWrite overwrites a part of a file, and OpAppend makes the file longer.
	OpWrite
	OpAppend
	OpSync
	OpSyncDir
	OpRename
	OpRemove
)

// Hook is called before each operation of a running process, without any lock. It may sleep, or
// crash the process. If it returns an error, the operation fails; a write may be done in part.
type Hook func(op Op, name string) error

// Stats counts what happened to a disk.
type Stats struct {
	// Syncs counts the syncs of files. Lost counts the unsynced sectors and directory changes that
	// power losses took.
	Syncs, Lost int64
}

// Disk is the disk of one machine. Its methods may be called from any goroutine.
type Disk struct {
	// mu guards the disk, its mounts and their files. Nothing waits while holding it.
	mu     sync.Mutex
	random *rand.Rand
	tree   *tree
	hooks  []*Hook
	stats  Stats
	// capacity is the size of the disk, or 0 if it has no limit.
	capacity int64
	// reported replaces the real usage, unless it is zero.
	reported vfs.DiskUsage
}

// NewDisk returns an empty disk. The seed determines what power losses and damage hit.
func NewDisk(seed uint64) *Disk {
	return &Disk{random: rand.New(rand.NewPCG(seed, 0)), tree: &tree{root: newDir()}}
}

// Mount returns the file system for one process. Crash, PowerLoss and Wipe detach all mounts.
func (d *Disk) Mount() *Mount {
	d.mu.Lock()
	defer d.mu.Unlock()
	return &Mount{disk: d, tree: d.tree, locks: map[string]bool{}}
}

// Crash detaches the mounts, as when their processes are killed (MFS-3, MFS-4).
func (d *Disk) Crash() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.tree = d.tree.clone()
}

// PowerLoss detaches the mounts, and loses some or all of what is not synced.
func (d *Disk) PowerLoss() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.tree = d.tree.clone()
	d.stats.Lost += int64(d.tree.losePower(d.random))
}

// Wipe detaches the mounts and empties the disk. It reports whether the disk held anything.
func (d *Disk) Wipe() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	used := len(d.tree.root.entries) > 0
	d.tree = &tree{root: newDir()}
	return used
}

// AddHook installs a hook until remove is called.
func (d *Disk) AddHook(hook Hook) (remove func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.hooks = append(slices.Clip(d.hooks), &hook)
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.hooks = slices.DeleteFunc(slices.Clone(d.hooks), func(h *Hook) bool { return h == &hook })
	}
}

// SetCapacity limits the total size of the files, and lets GetDiskUsage report it. Writes beyond it
// fail with ENOSPC. It may be less than Used, as if another program had filled the disk.
func (d *Disk) SetCapacity(bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.capacity = bytes
}

// ReportUsage fixes the result of GetDiskUsage, as if another program made up for each change of
// the files. It limits no writes.
func (d *Disk) ReportUsage(free, total uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reported = vfs.DiskUsage{AvailBytes: free, TotalBytes: total, UsedBytes: total - free}
}

// Used returns the total size of the files.
func (d *Disk) Used() int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.tree.root.size()
}

func (n *inode) size() int64 {
	total := int64(len(n.data))
	for _, child := range n.entries {
		total += child.size()
	}
	return total
}

// Stats returns the counters of the disk.
func (d *Disk) Stats() Stats {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.stats
}

// usedFile is a file with a durable name, and the length of its durable content without trailing
// zeros.
type usedFile struct {
	*inode
	name string
	at   entry
	used int
}

func (d *Disk) usedFiles(dir string, match func(name string) bool) (files []usedFile) {
	walk(d.tree.find(dir), dir, func(name string, at entry, n *inode) {
		if used := len(bytes.TrimRight(n.synced, "\x00")); used > 0 && at.dir.syncedEntries[at.name] == n && match(name) {
			files = append(files, usedFile{n, name, at, used})
		}
	})
	return files
}

// FlipBit inverts one durable bit of a matching file below dir, and returns the name of the file,
// or "" if there is none. With spareNewest, the bytes of the newest sync are spared, because damage
// there looks like a torn write.
func (d *Disk) FlipBit(dir string, match func(name string) bool, spareNewest bool) string {
	return d.damage(dir, match, spareNewest, func(f *inode, offset int) {
		bit := byte(1) << d.random.IntN(8)
		f.synced[offset] ^= bit
		f.data[offset] ^= bit
	})
}

// BadSector is like FlipBit, but every read of the chosen byte fails with EIO from now on.
func (d *Disk) BadSector(dir string, match func(name string) bool, spareNewest bool) string {
	return d.damage(dir, match, spareNewest, func(f *inode, offset int) { f.unreadable = append(f.unreadable, int64(offset)) })
}

func (d *Disk) damage(dir string, match func(name string) bool, spareNewest bool, do func(f *inode, offset int)) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	files, newest, total := d.usedFiles(dir, match), uint64(0), 0
	for _, f := range files {
		newest = max(newest, f.syncedAt)
	}
	for i := range files {
		f := &files[i]
		if spareNewest && f.syncedAt == newest {
			f.used = len(bytes.TrimRight(f.synced[:min(f.used, f.syncedFrom)], "\x00"))
		}
		total += f.used
	}
	if total == 0 {
		return ""
	}
	offset := d.random.IntN(total)
	for offset >= files[0].used {
		offset, files = offset-files[0].used, files[1:]
	}
	do(files[0].inode, offset)
	return files[0].name
}

// LoseNewest removes the last file by name below dir, or with half cuts off half of its content. It
// returns the name of the file, or "" if there is none.
func (d *Disk) LoseNewest(dir string, half bool) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	files := d.usedFiles(dir, func(string) bool { return true })
	if len(files) == 0 {
		return ""
	}
	f := files[len(files)-1]
	if half {
		f.synced, f.dirty = f.synced[:f.used/2], nil
		f.data = bytes.Clone(f.synced)
	} else {
		delete(f.at.dir.entries, f.at.name)
		delete(f.at.dir.syncedEntries, f.at.name)
	}
	return f.name
}
