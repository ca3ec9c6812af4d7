package netsim

import (
	"io/fs"
	"strings"
)

// damaged returns the file to damage at rest.
func (d *Disk) damaged(name string, off int64) (*inode, error) {
	n := d.lookup(name, false)
	switch {
	case n == nil:
		return nil, pathError("damage", name, fs.ErrNotExist)
	case n.dir || off < 0 || off > int64(len(n.data)):
		return nil, pathError("damage", name, fs.ErrInvalid)
	}
	return n, nil
}

// FlipBit inverts one bit at rest: what reads see and what is durable both change.
func (d *Disk) FlipBit(name string, off int64, bit int) error {
	n, err := d.damaged(name, off)
	if err != nil {
		return err
	}
	if off == int64(len(n.data)) || bit < 0 || bit > 7 {
		return pathError("damage", name, fs.ErrInvalid)
	}
	n.data[off] ^= 1 << bit
	if off < int64(len(n.durable)) {
		n.durable[off] ^= 1 << bit
	}
	d.stats.BitFlips++
	d.note(KindFault, "flip "+name, 0, uint64(off)<<3|uint64(bit))
	return nil
}

// Truncate cuts a file off at rest.
func (d *Disk) Truncate(name string, size int64) error {
	n, err := d.damaged(name, size)
	if err != nil {
		return err
	}
	n.data = n.data[:size:size]
	n.durable = n.durable[:min(size, int64(len(n.durable)))]
	n.settled()
	d.stats.Truncations++
	d.note(KindFault, "truncate "+name, 0, uint64(size))
	return nil
}

// LoseNewest removes the last file by name among the files under a directory that have a durable
// name and content. With half, it instead truncates the file to half of its used size. It reports
// false if there is no such file.
func (d *Disk) LoseNewest(dir string, half bool) bool {
	var last *liveFile
	for _, f := range d.live(dir) {
		if f.inUse(false) > 0 && (last == nil || f.path > last.path) {
			last = &f
		}
	}
	if last == nil {
		return false
	}
	if half {
		return d.Truncate(last.path, int64(last.inUse(false)/2)) == nil
	}
	parent, base, err := d.parent("lose", last.path)
	if err != nil {
		return false
	}
	d.release(last.inode)
	delete(parent.children, base)
	delete(parent.synced, base)
	d.note(KindFault, "lose "+last.path, 0, last.id)
	return true
}

// Rot inverts one bit at rest in a durable byte that is in use: a byte of a file under the
// directory whose name is durable, excluding the file's trailing zeros. With old, the data that the
// latest sync of these files wrote is spared too, because damage there cannot be distinguished from
// a torn write. Each bit is equally likely. ok is false if there is no such bit.
func (d *Disk) Rot(dir string, draw uint64, old bool) (name string, off int64, bit int, ok bool) {
	files := d.live(dir)
	sizes, total := make([]uint64, len(files)), uint64(0)
	for i, f := range files {
		sizes[i] = uint64(f.inUse(old && f.syncedAt == newestSync(files)))
		total += sizes[i]
	}
	if total == 0 {
		return "", 0, 0, false
	}
	at := draw % (total * 8)
	for i, f := range files {
		if at < sizes[i]*8 {
			return f.path, int64(at / 8), int(at % 8), d.FlipBit(f.path, int64(at/8), int(at%8)) == nil
		}
		at -= sizes[i] * 8
	}
	panic("netsim: a draw below the sum of all sizes is in none of them")
}

// liveFile is a file that exists now, and whose name would survive a power loss.
type liveFile struct {
	path string
	*inode
}

func (d *Disk) live(dir string) []liveFile {
	under := strings.TrimSuffix(clean(dir), "/") + "/"
	var out []liveFile
	for _, f := range d.Files() {
		if f.DurableName && strings.HasPrefix(f.Path, under) {
			out = append(out, liveFile{f.Path, d.lookup(f.Path, false)})
		}
	}
	return out
}

// newestSync is the number of the newest sync of any of the files.
func newestSync(files []liveFile) uint64 {
	var newest uint64
	for _, f := range files {
		newest = max(newest, f.syncedAt)
	}
	return newest
}

// inUse returns the length of the prefix of the file that may be damaged. It excludes trailing
// zeros and, with spareNewest, everything from the lowest offset that the last sync wrote.
func (n *inode) inUse(spareNewest bool) int {
	size := len(n.durable)
	if spareNewest {
		size = min(size, n.newest)
	}
	size = min(size, len(n.data))
	for size > 0 && n.durable[size-1] == 0 {
		size--
	}
	return size
}
