package netsim

import (
	"errors"
	"io/fs"
	"path"
	"strings"
	"syscall"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/internal/crash"
	"github.com/holdfastdb/holdfast/kv/env"
)

// SectorSize is the unit in which a power loss keeps or loses data, in bytes.
const SectorSize = crash.SectorSize

// ErrCrashed is returned by a disk once its machine has crashed, and by file handles of an earlier
// incarnation.
var ErrCrashed = errors.New("netsim: the machine has crashed")

// Disk is a simulated disk with a file system; it implements env.FS. Written
// bytes are visible at once and durable after a sync of the file; created,
// renamed and removed names are durable after a sync of their directory. Like all
// of the world it is not safe for concurrent use.
type Disk struct {
	cfg   DiskConfig
	seed  uint64
	stats *Stats
	own   DiskStats
	// bytesWritten counts the written bytes other than zeros, for LaneConfig.BytesPerSecond.
	bytesWritten int64
	w            *World     // nil for a standalone disk
	owner        env.NodeID // 0 for a standalone disk

	root      *inode
	lastInode uint64
	dirLog    []dirOp // unsynced directory changes, in order
	locks     map[string]bool
	epoch     uint64 // crashes and wipes so far; handles from earlier epochs are invalid
	losses    uint64 // power losses so far
	ops       uint64 // mutating operations so far
	used      int64
	view      bool // the disk is a DurableView of another disk

	armed bool // the fuse is armed
	fuse  Fuse // Pass counts down the operations that may still succeed
	blown bool

	faults     []*Fault
	misdirects []*Misdirection
	lastSync   uint64 // number of file syncs so far that wrote data

	beforeChange func(op Op, name string) // see BeforeChange; may be nil

	spare [][]byte // buffers released by synced files, reused for later unsynced writes
}

var _ env.FS = (*Disk)(nil)

// inode is a file or a directory.
type inode struct {
	id    uint64
	dir   bool
	links int
	mod   env.Instant
	mark  uint64 // number of the last power loss that visited the inode

	// The fields of a file.
	data    []byte // the content that reads see
	durable []byte // the content that is certain to survive a power loss
	pending []pendingWrite
	buf     []byte // the bytes of pending
	alloc   int64  // reserved space, at least len(data)
	// borrowed is set if data belongs to another disk.
	borrowed bool
	// newest is the lowest offset that the file's last sync wrote, and syncedAt is that sync's
	// number.
	newest   int
	syncedAt uint64

	// The fields of a directory.
	children map[string]*inode
	synced   map[string]*inode
}

// pendingWrite is a write that was not synced; its bytes are buf[start:start+n].
type pendingWrite struct{ off, start, n int }

// dirOp is one directory change; its assignments are kept or lost together.
type dirOp struct{ set []assignment }

// assignment binds a name in a directory to an inode, or removes the name if node is nil.
type assignment struct {
	dir  *inode
	name string
	node *inode
}

// NewDisk returns an empty disk that belongs to no process. CrashAfterOps leaves
// it dead until Kill or PowerLoss.
func NewDisk(seed uint64, cfg DiskConfig) *Disk {
	d := &Disk{cfg: cfg, seed: Derive(seed, "disk"), stats: new(Stats)}
	d.format()
	return d
}

func newDisk(w *World, owner env.NodeID, cfg DiskConfig) *Disk {
	d := &Disk{cfg: cfg, seed: Derive(w.seed, "disk", uint64(owner)), stats: &w.stats, w: w, owner: owner}
	d.format()
	return d
}

func (d *Disk) format() {
	d.root = d.newInode(true)
	d.dirLog, d.used = nil, 0
	d.locks = make(map[string]bool)
}

func (d *Disk) newInode(dir bool) *inode {
	d.lastInode++
	n := &inode{id: d.lastInode, dir: dir}
	if dir {
		n.children = make(map[string]*inode)
		n.synced = make(map[string]*inode)
	}
	if d.w != nil {
		n.mod = d.w.now
	}
	return n
}

// Stats returns the counters of a standalone disk, or else the counters of its world.
func (d *Disk) Stats() Stats { return *d.stats }

// Ops is the number of mutating operations so far; with it, CrashAfterOps can be
// aimed at each of them in turn.
func (d *Disk) Ops() uint64 { return d.ops }

// Own returns the counters of this disk alone.
func (d *Disk) Own() DiskStats { return d.own }

// fused counts a crash caused by the fuse.
func (d *Disk) fused() {
	d.stats.FuseCrashes++
	d.own.FuseCrashes++
}

// noSpace counts an operation that failed for lack of space.
func (d *Disk) noSpace() {
	d.stats.NoSpace++
	d.own.NoSpace++
}

// CrashAfterOps lets k more mutating operations (create, write, sync, rename, remove, mkdir) pass.
// The power fails at the next operation, which has no effect. That operation and all later ones
// fail with ErrCrashed, and the owner crashes as soon as its current callback or job returns. The
// trigger stays armed across other crashes. A negative k disarms it.
func (d *Disk) CrashAfterOps(k int) {
	d.armed, d.fuse = k >= 0, Fuse{Pass: k}
}

// Fuse selects the operation at which the power fails.
type Fuse struct {
	Ops   Op     // the operations that count; 0 means all mutating ones
	Match string // part of the path of their file; empty matches all
	Pass  int    // let that many pass first
	After bool   // let one more matching operation pass, and fail at the next mutating one
}

// CrashAt is CrashAfterOps for a chosen kind of mutating operation.
func (d *Disk) CrashAt(f Fuse) { d.armed, d.fuse = true, f }

// strikes reports whether the power fails at an operation.
func (d *Disk) strikes(op Op, name string) bool {
	f := &d.fuse
	switch {
	case f.Ops != 0 && op&f.Ops == 0 || !strings.Contains(name, f.Match):
		return false
	case f.Pass > 0:
		f.Pass--
		return false
	case f.After:
		*f = Fuse{}
		return false
	}
	return true
}

// FuseArmed reports whether CrashAfterOps is armed and has not triggered yet.
func (d *Disk) FuseArmed() bool { return d.armed }

// blow triggers the fuse, which cuts the power.
func (d *Disk) blow() {
	d.armed, d.blown = false, true
	if d.w == nil {
		d.fused()
		return
	}
	p := d.w.byID[d.owner]
	if !p.running {
		d.fused()
	}
	p.Crash(PowerLoss)
}

// Wipe empties the disk permanently, as if it was replaced.
func (d *Disk) Wipe() {
	d.epoch++
	d.format()
	d.faults, d.misdirects = nil, nil
	d.stats.Wipes++
	d.note(KindFault, "wipe", 0, 0)
}

// Swap exchanges the contents of two disks that are not in use, as if they were put into each
// other's machines.
func (d *Disk) Swap(other *Disk) {
	for _, disk := range []*Disk{d, other} {
		disk.epoch++
		disk.note(KindFault, "swap", 0, 0)
	}
	d.root, other.root = other.root, d.root
	d.dirLog, other.dirLog = other.dirLog, d.dirLog
	d.lastInode, other.lastInode = other.lastInode, d.lastInode
	d.lastSync, other.lastSync = other.lastSync, d.lastSync
	d.used, other.used = other.used, d.used
}

// SetCapacity changes the size of the disk; 0 is unlimited. Existing data is kept.
func (d *Disk) SetCapacity(bytes int64) {
	d.cfg.Capacity = bytes
	d.note(KindFault, "capacity", 0, uint64(bytes))
}

// Used is the space taken, in bytes.
func (d *Disk) Used() int64 { return d.used }

// reserve grows the space allocated to a file to size bytes, and returns the size that fits on the
// disk.
func (d *Disk) reserve(n *inode, size int64) int64 {
	if size <= n.alloc || n.links == 0 {
		return size
	}
	if limit := d.cfg.Capacity; limit > 0 && d.used+size-n.alloc > limit {
		size = n.alloc + max(limit-d.used, 0)
	}
	d.used += size - n.alloc
	n.alloc = size
	return size
}

func (d *Disk) release(n *inode) {
	n.links--
	if n.links == 0 {
		d.used -= n.alloc
		n.alloc = 0
	}
}

// note records a disk event in the trace.
func (d *Disk) note(kind Kind, what string, size int, detail uint64) {
	w := d.w
	if w == nil {
		return
	}
	w.record(kind, 0, d.owner, mix(detail, xxhash.Sum64String(what)))
	if w.Sink != nil {
		w.emit(Event{Kind: kind, To: d.owner, Size: size, Note: what})
	}
}

// op applies the fuse and the injected faults to an operation on a path. It returns nil if the
// operation may proceed.
func (d *Disk) op(op Op, name string) error { return d.opAt(op, name, span{}) }

// opAt is op for an operation that concerns a part of a file.
func (d *Disk) opAt(op Op, name string, at span) error {
	if d.blown {
		return ErrCrashed
	}
	if op&mutating != 0 {
		if d.armed && d.strikes(op, name) {
			d.blow()
			return ErrCrashed
		}
		if d.beforeChange != nil && op != OpWrite {
			d.beforeChange(op, name)
		}
		d.ops++
		d.stats.DiskOps++
	}
	if len(d.faults) > 0 {
		return d.fault(op, name, at)
	}
	return nil
}

// clean makes a path absolute and canonical.
func clean(name string) string { return path.Clean("/" + name) }

// lookup returns the node under a path in the visible or the durable tree, or nil.
func (d *Disk) lookup(name string, durable bool) *inode {
	if strings.Contains(name, "..") {
		name = clean(name)
	}
	n := d.root
	for rest := name; rest != ""; {
		var part string
		part, rest, _ = strings.Cut(rest, "/")
		if part == "" || part == "." {
			continue
		}
		if !n.dir {
			return nil
		}
		if durable {
			n = n.synced[part]
		} else {
			n = n.children[part]
		}
		if n == nil {
			return nil
		}
	}
	return n
}

// parent returns the directory that contains a path, and the last element of the path.
func (d *Disk) parent(op, name string) (*inode, string, error) {
	dir, base := path.Split(clean(name))
	if base == "" {
		return nil, "", pathError(op, name, fs.ErrInvalid)
	}
	n := d.lookup(dir, false)
	switch {
	case n == nil:
		return nil, "", pathError(op, name, fs.ErrNotExist)
	case !n.dir:
		return nil, "", pathError(op, name, syscall.ENOTDIR)
	}
	return n, base, nil
}

// assign applies a directory change and records it as unsynced.
func (d *Disk) assign(set ...assignment) {
	for _, a := range set {
		if old := a.dir.children[a.name]; old != nil {
			d.release(old)
		}
		if a.node != nil {
			a.node.links++
			a.dir.children[a.name] = a.node
		} else {
			delete(a.dir.children, a.name)
		}
	}
	d.dirLog = append(d.dirLog, dirOp{set: set})
}

func pathError(op, name string, err error) error {
	return &fs.PathError{Op: op, Path: name, Err: err}
}

// grow makes b at least size bytes long.
func grow(b []byte, size int) []byte {
	if n := size - len(b); n > 0 {
		return append(b, make([]byte, n)...)
	}
	return b
}

// writeView writes to a file of a DurableView. A view never loses power, so it does not track
// unsynced writes.
func (n *inode) writeView(p []byte, off int) {
	if n.borrowed {
		data := make([]byte, max(len(n.data), off+len(p)))
		copy(data, n.data)
		n.data, n.borrowed = data, false
	}
	n.data = grow(n.data, off+len(p))
	copy(n.data[off:], p)
}

// write makes bytes visible and remembers them as not synced.
func (n *inode) write(d *Disk, p []byte, off int) {
	if last := len(d.spare) - 1; n.buf == nil && last >= 0 {
		n.buf, d.spare = d.spare[last], d.spare[:last]
	}
	n.data = grow(n.data, off+len(p))
	copy(n.data[off:], p)
	n.pending = append(n.pending, pendingWrite{off: off, start: len(n.buf), n: len(p)})
	n.buf = append(n.buf, p...)
}

// sync makes the visible content of all written sectors durable. Each sector is written whole,
// with its content in the page cache.
func (n *inode) sync(d *Disk) {
	if len(n.pending) == 0 {
		return
	}
	d.lastSync++
	n.syncedAt, n.newest = d.lastSync, n.pending[0].off
	for _, w := range n.pending {
		n.newest = min(n.newest, w.off)
	}
	n.durable = grow(n.durable, len(n.data))
	for _, w := range n.pending {
		lo, hi := sectorsOf(w.off, w.n)
		copy(n.durable[lo*SectorSize:], n.data[lo*SectorSize:min(hi*SectorSize, len(n.data))])
	}
	n.settled()
	n.buf, d.spare = nil, append(d.spare, n.buf)
}

// settled forgets the unsynced writes.
func (n *inode) settled() {
	n.pending, n.buf = n.pending[:0], n.buf[:0]
}

// dropDirty is the effect of a failed sync: the writes count as clean and later syncs do not retry
// them, yet reads still see them. It returns the number of bytes dropped.
func (n *inode) dropDirty() int {
	size := len(n.buf)
	n.settled()
	return size
}

// sectorsOf returns the sectors [lo, hi) that n bytes at an offset touch.
func sectorsOf(off, n int) (lo, hi int) {
	return off / SectorSize, (off + n + SectorSize - 1) / SectorSize
}

// syncDir makes all changes in a directory durable.
func (d *Disk) syncDir(dir *inode) {
	kept := d.dirLog[:0]
	for _, op := range d.dirLog {
		rest := op.set[:0]
		for _, a := range op.set {
			if a.dir == dir {
				a.durably()
			} else {
				rest = append(rest, a)
			}
		}
		op.set = rest
		if len(rest) > 0 {
			kept = append(kept, op)
		}
	}
	clear(d.dirLog[len(kept):])
	d.dirLog = kept
}

// durably applies the assignment to the durable tree.
func (a assignment) durably() {
	if a.node != nil {
		a.dir.synced[a.name] = a.node
	} else {
		delete(a.dir.synced, a.name)
	}
}
