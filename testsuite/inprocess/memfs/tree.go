package memfs

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/internal/crash"
)

// inode is a file or a directory.
type inode struct {
	// entries and syncedEntries are nil for a file.
	entries, syncedEntries map[string]*inode

	data, synced []byte
	// dirty are the writes since the last sync.
	dirty []write
	// syncedAt numbers the last sync that wrote something, and syncedFrom is its lowest offset.
	syncedAt   uint64
	syncedFrom int
	// unreadable has the offsets of bad sectors.
	unreadable []int64
}

type write struct {
	offset int
	data   []byte
}

func newDir() *inode { return &inode{entries: map[string]*inode{}, syncedEntries: map[string]*inode{}} }

func (n *inode) isDir() bool { return n.entries != nil }

// overwrite copies data into a file's content, which grows as needed.
func overwrite(content []byte, offset int, data []byte) []byte {
	if missing := offset + len(data) - len(content); missing > 0 {
		content = append(content, make([]byte, missing)...)
	}
	copy(content[offset:], data)
	return content
}

// entry is a name in a directory.
type entry struct {
	dir  *inode
	name string
}

// change is an atomic change of directories. It removes the entry from, creates the entry to, or
// does both.
type change struct {
	from, to entry
	inode    *inode
}

func (c *change) touches(dir *inode) bool { return c.from.dir == dir || c.to.dir == dir }

func (c *change) persist() {
	if c.from.dir != nil {
		delete(c.from.dir.syncedEntries, c.from.name)
	}
	if c.to.dir != nil {
		c.to.dir.syncedEntries[c.to.name] = c.inode
	}
}

// tree is the content of a disk, including the page cache.
type tree struct {
	root *inode
	// dirty are the changes of directories that are not synced, oldest first.
	dirty []change
	syncs uint64
}

// find returns the inode with a name, or nil.
func (t *tree) find(name string) *inode {
	n := t.root
	for part := range strings.SplitSeq(path.Clean("/" + name)[1:], "/") {
		if part != "" && n != nil {
			n = n.entries[part]
		}
	}
	return n
}

// entry returns where a name belongs. Its dir is nil if the parent is not a directory.
func (t *tree) entry(name string) entry {
	parent, base := path.Split(path.Clean("/" + name))
	if dir := t.find(parent); dir != nil && dir.isDir() && base != "" {
		return entry{dir, base}
	}
	return entry{}
}

func (t *tree) apply(c change) {
	if c.from.dir != nil {
		delete(c.from.dir.entries, c.from.name)
	}
	if c.to.dir != nil {
		c.to.dir.entries[c.to.name] = c.inode
	}
	t.dirty = append(t.dirty, c)
}

// dirtyEntries returns the entries that each unsynced change touches.
func (t *tree) dirtyEntries() (all [][]entry) {
	for _, c := range t.dirty {
		all = append(all, slices.DeleteFunc([]entry{c.from, c.to}, func(e entry) bool { return e.dir == nil }))
	}
	return all
}

// syncDir makes the changes of a directory durable. A rename between two directories takes the
// earlier changes of its other name with it.
func (t *tree) syncDir(dir *inode) {
	var rest []change
	for i, durable := range crash.Synced(t.dirtyEntries(), func(i int) bool { return t.dirty[i].touches(dir) }) {
		if durable {
			t.dirty[i].persist()
		} else {
			rest = append(rest, t.dirty[i])
		}
	}
	t.dirty = rest
}

func (t *tree) syncFile(n *inode) {
	if len(n.dirty) == 0 {
		return
	}
	t.syncs++
	n.syncedAt, n.syncedFrom = t.syncs, len(n.data)
	for _, w := range n.dirty {
		n.synced, n.syncedFrom = overwrite(n.synced, w.offset, w.data), min(n.syncedFrom, w.offset)
	}
	n.dirty = nil
}

// clone returns a deep copy.
func (t *tree) clone() *tree {
	copies := map[*inode]*inode{nil: nil}
	var clone func(*inode) *inode
	clone = func(n *inode) *inode {
		if c, ok := copies[n]; ok {
			return c
		}
		c := new(*n)
		copies[n] = c
		c.data, c.synced, c.dirty = bytes.Clone(n.data), bytes.Clone(n.synced), slices.Clone(n.dirty)
		c.entries, c.syncedEntries = maps.Clone(n.entries), maps.Clone(n.syncedEntries)
		for _, entries := range []map[string]*inode{c.entries, c.syncedEntries} {
			for name, child := range entries {
				entries[name] = clone(child)
			}
		}
		return c
	}
	c := &tree{root: clone(t.root), syncs: t.syncs}
	for _, d := range t.dirty {
		c.dirty = append(c.dirty, change{entry{clone(d.from.dir), d.from.name}, entry{clone(d.to.dir), d.to.name}, clone(d.inode)})
	}
	return c
}

// survival draws which unsynced sectors or changes survive: none, a prefix, or any subset.
func survival(random *rand.Rand) crash.Style {
	styles := [...]crash.Style{{Prefix: true}, {Keep: 0.5}, {}, {}}
	return styles[random.IntN(len(styles))]
}

// losePower leaves only what is durable (MFS-1, MFS-2), and returns how many unsynced sectors and
// changes were lost.
func (t *tree) losePower(random *rand.Rand) (lost int) {
	for i, kept := range crash.Names(survival(random), random, t.dirtyEntries()) {
		if kept {
			t.dirty[i].persist()
		} else {
			lost++
		}
	}
	t.dirty = nil
	var revert func(*inode)
	revert = func(n *inode) {
		n.entries = maps.Clone(n.syncedEntries)
		lost += n.dropDirty(random)
		for _, name := range slices.Sorted(maps.Keys(n.entries)) {
			revert(n.entries[name])
		}
	}
	revert(t.root)
	return lost
}

// dropDirty makes some unsynced sectors of a file durable, drops the others, and returns how many
// it dropped.
func (n *inode) dropDirty(random *rand.Rand) (lost int) {
	if len(n.dirty) == 0 {
		return 0
	}
	f := crash.File{Synced: int64(len(n.synced)), Size: int64(len(n.data))}
	for _, w := range n.dirty {
		f.Writes = append(f.Writes, crash.Range{From: int64(w.offset), To: int64(w.offset + len(w.data))})
	}
	remains := survival(random).File(random, f)
	for _, p := range remains.Pieces {
		w := n.dirty[p.Write]
		n.synced = overwrite(n.synced, int(p.From), w.data[int(p.From)-w.offset:int(p.To)-w.offset])
	}
	n.data, n.dirty = bytes.Clone(n.synced), nil
	return int(remains.LostSectors)
}

// walk calls visit for each file below a directory, in the order of the names.
func walk(dir *inode, name string, visit func(name string, at entry, file *inode)) {
	if dir == nil {
		return
	}
	for _, base := range slices.Sorted(maps.Keys(dir.entries)) {
		if n := dir.entries[base]; n.isDir() {
			walk(n, path.Join(name, base), visit)
		} else {
			visit(path.Join(name, base), entry{dir, base}, n)
		}
	}
}
