package netsim

import (
	"maps"
	"path"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
)

// FileState describes one file for audits.
type FileState struct {
	Path         string
	Size         int64 // the size that reads see
	DurableSize  int64 // the size that survives a power loss, if the name does
	DurableName  bool  // the name certainly survives and refers to this file
	UnsyncedSize int64 // bytes written and not synced
}

// BeforeChange makes the disk call fn before each mutating operation other than a write, so that an
// audit can see every state that a power loss is certain to keep. fn must not use the disk, except
// through the functions for audits such as DurableView.
func (d *Disk) BeforeChange(fn func(op Op, name string)) { d.beforeChange = fn }

// Files lists all visible files, sorted by path.
func (d *Disk) Files() []FileState {
	var files []FileState
	var walk func(at string, n *inode)
	walk = func(at string, n *inode) {
		for _, name := range sortedNames(n.children) {
			child, p := n.children[name], path.Join(at, name)
			if child.dir {
				walk(p, child)
				continue
			}
			files = append(files, FileState{
				Path: p, Size: int64(len(child.data)), DurableSize: int64(len(child.durable)),
				DurableName: d.lookup(p, true) == child, UnsyncedSize: int64(len(child.buf)),
			})
		}
	}
	walk("/", d.root)
	return files
}

// DurableBytes returns the content of a file that is certain to survive a power loss now. ok is
// false if its name is not certain to survive. The bytes are valid only until the next operation on
// the disk, and must not be modified.
func (d *Disk) DurableBytes(name string) (b []byte, ok bool) {
	if n := d.lookup(name, true); n != nil && !n.dir {
		return n.durable, true
	}
	return nil, false
}

// VisibleBytes returns the content of a file that reads see, under the rules of DurableBytes.
func (d *Disk) VisibleBytes(name string) (b []byte, ok bool) {
	if n := d.lookup(name, false); n != nil && !n.dir {
		return n.data, true
	}
	return nil, false
}

// DurableView returns a file system with the data that is certain to survive a power loss now.
// Writes to the view do not affect the disk. It is only valid until the next operation on the disk,
// and costs time in proportion to the number of files, not to their sizes: a file is copied when it
// is first written to.
func (d *Disk) DurableView() env.FS {
	v := &Disk{stats: new(Stats), view: true, lastInode: d.lastInode, locks: make(map[string]bool)}
	var view func(n *inode) *inode
	view = func(n *inode) *inode {
		if !n.dir {
			return &inode{id: n.id, links: 1, mod: n.mod, data: n.durable, borrowed: true}
		}
		c := &inode{id: n.id, links: 1, dir: true, mod: n.mod, children: make(map[string]*inode, len(n.synced))}
		for name, child := range n.synced {
			c.children[name] = view(child)
		}
		c.synced = c.children
		return c
	}
	v.root = view(d.root)
	return v
}

// Clone returns a copy of the disk with all its unsynced state. The copy belongs to no process and
// has no faults, no fuse and its own counters.
func (d *Disk) Clone() *Disk {
	c := &Disk{
		cfg: d.cfg, seed: d.seed, stats: new(Stats), lastInode: d.lastInode, lastSync: d.lastSync,
		locks: make(map[string]bool), losses: d.losses, used: d.used,
	}
	seen := make(map[*inode]*inode)
	var dup func(n *inode) *inode
	dup = func(n *inode) *inode {
		if n == nil {
			return nil
		}
		if have := seen[n]; have != nil {
			return have
		}
		m := *n
		seen[n] = &m
		m.data, m.durable = slices.Clone(n.data), slices.Clone(n.durable)
		m.pending, m.buf = slices.Clone(n.pending), slices.Clone(n.buf)
		m.children, m.synced = maps.Clone(n.children), maps.Clone(n.synced)
		for name, child := range m.children {
			m.children[name] = dup(child)
		}
		for name, child := range m.synced {
			m.synced[name] = dup(child)
		}
		return &m
	}
	c.root = dup(d.root)
	for _, op := range d.dirLog {
		set := slices.Clone(op.set)
		for i, a := range set {
			set[i] = assignment{dup(a.dir), a.name, dup(a.node)}
		}
		c.dirLog = append(c.dirLog, dirOp{set: set})
	}
	return c
}

// Reseed gives the disk another seed for its power losses, so that clones can produce different
// outcomes.
func (d *Disk) Reseed(seed uint64) { d.seed = Derive(seed, "disk") }
