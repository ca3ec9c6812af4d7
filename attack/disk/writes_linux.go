//go:build amd64 || arm64

package disk

import (
	"os"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

// atPosition is the offset of a write that uses the descriptor's own position.
const atPosition = -1

// maxPerformed is the largest part of a write that the Disk makes in place of the program.
const maxPerformed = 16 << 20

// write handles a write, with the flags of pwritev2, to the descriptor in an argument. Most writes
// go to sockets, so source, which may have to read the program's memory, is only called for files.
func (r *request) write(arg int, flags, offset int64, source func() buffers) error {
	d := r.disk
	t, err := d.inspect(r.link(arg), func(f *FileUsage) {
		if fd := r.fd(arg); fd != unix.Stdout && fd != unix.Stderr {
			f.Writes++
		}
	})
	if t == nil || t.isDir {
		return err
	}
	position, mode, err := r.descriptor(r.fd(arg))
	if err != nil {
		return ignoreMissing(err)
	}
	start, data := offset, source()
	switch {
	case mode&unix.O_APPEND != 0 && flags&unix.RWF_NOAPPEND == 0 || flags&unix.RWF_APPEND != 0:
		start, offset = t.size, atPosition // Linux appends even if the call has an offset.
	case offset == atPosition:
		start = position
	}
	extent := spanAt(start, data.length())
	// perform writes the first bytes in place of the program, and returns their number.
	perform := func(n int64) int64 {
		d.write(t, spanAt(start, n))
		return r.perform(arg, offset, data.read(r.call, min(n, maxPerformed)))
	}
	// O_SYNC includes the bit of O_DSYNC.
	synchronous := mode&unix.O_DSYNC != 0 || flags&(unix.RWF_DSYNC|unix.RWF_SYNC) != 0
	switch grows := extent.To > t.size || d.broken.failure == Full && t.fillsHole(extent); {
	case grows && d.broken.failure == Full && !d.broken.filled[t.id] && extent.To-extent.From > 1:
		d.broken.filled[t.id] = true
		r.beginChange("write", t.name, true)
		if r.action != sandbox.Block {
			if n := perform(d.shortLength(extent)); n > 0 {
				r.action = r.call.Return(n)
				d.finishWrite(r, t, synchronous, from(start))
			}
		}
	case !synchronous || grows && d.broken.failure == Full:
		if r.beginChange("write", t.name, grows) {
			d.write(t, extent)
		}
	case r.beginSync(synchronousWrite, t.name, t):
		d.write(t, extent)
		if offset == atPosition {
			extent.To = toEnd // Another thread may write first, and move the position.
		}
		d.finishWrite(r, t, true, extent)
	case r.action == sandbox.Block && !d.options.PointsOnly:
		perform(data.length()) // The crash comes during the write, and may tear it.
	}
	return nil
}

// fillsHole reports whether a write inside a file needs space. Preallocated blocks look like holes
// too, but they do not make a file sparse.
func (t *target) fillsHole(r span) bool {
	if !t.sparse {
		return false
	}
	file, err := os.OpenFile(t.link, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer file.Close()
	hole, err := file.Seek(r.From, unix.SEEK_HOLE)
	return err == nil && hole < r.To
}

func (d *Disk) write(t *target, r span) {
	if u := d.prepare(t, r); u != nil {
		u.write(r)
	}
}

// finishWrite makes a synchronous write durable once it has ended.
func (d *Disk) finishWrite(r *request, t *target, synchronous bool, extent span) {
	if synchronous {
		d.syncing[r.call.Thread] = syncingWrite{t.id, extent}
	}
}

// perform writes to the descriptor in an argument, and returns the number of bytes that it could.
func (r *request) perform(arg int, offset int64, data []byte) int64 {
	fd, err := r.call.Descriptor(r.fd(arg))
	if err != nil {
		return 0
	}
	defer unix.Close(fd)
	n, _ := unix.Pwritev2(fd, [][]byte{data}, offset, 0)
	return int64(max(0, n))
}

// copyRange handles splice and copy_file_range, whose arguments are alike.
func (r *request) copyRange() error {
	offset, ok := r.readInt(3)
	if !ok {
		offset = atPosition
	}
	return r.write(2, 0, offset, r.copied(4))
}

func (r *request) allocate() error {
	t, err := r.disk.inspect(r.link(0), nil)
	if t == nil || t.isDir {
		return err
	}
	mode, extent, changed := r.int(1), spanAt(r.int(2), r.int(3)), span{}
	switch {
	case mode&(unix.FALLOC_FL_COLLAPSE_RANGE|unix.FALLOC_FL_INSERT_RANGE) != 0:
		changed = from(extent.From) // All later bytes move.
	case mode&^(unix.FALLOC_FL_KEEP_SIZE|unix.FALLOC_FL_UNSHARE_RANGE) != 0:
		changed = extent // The range becomes zeros.
	}
	if !r.beginChange("allocate", t.name, changed == span{} && extent.To > t.size) {
		return nil
	}
	if u := r.disk.prepare(t, changed); u != nil {
		u.write(changed)
		if mode&unix.FALLOC_FL_KEEP_SIZE == 0 && extent.To > t.size {
			u.allocated = extent.To
		}
	}
	return nil
}

// truncate handles a change of the size of the file behind a link.
func (r *request) truncate(link string, size int64) error {
	t, err := r.disk.inspect(link, nil)
	if t != nil && !t.isDir && t.size != size && r.beginChange("truncate", t.name, false) {
		if u := r.disk.prepare(t, from(size)); u != nil {
			u.allocated = size
		}
	}
	return err
}

// truncatePath handles the truncation of the file with a name. If the name cannot be followed, the
// call probably fails. Otherwise the truncation is durable.
func (r *request) truncatePath(name pathArgument, size int64) error {
	path, err := r.path(name)
	if err != nil {
		return err
	}
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil
	}
	defer unix.Close(fd)
	return r.truncate(ownLink(fd), size)
}
