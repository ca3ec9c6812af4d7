//go:build amd64 || arm64

package disk

import (
	"maps"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

func (r *request) syncFile() error {
	t, err := r.disk.inspect(r.link(0), func(f *FileUsage) { f.Syncs++ })
	if t != nil && r.beginSync("sync", t.name, t) {
		r.disk.files.sync(t.id, everything)
	}
	return err
}

func (r *request) syncAll() error {
	if d := r.disk; r.beginSync("sync", "(everything)", nil) {
		for id := range d.files.records {
			d.files.sync(id, everything)
		}
		d.names.close()
	}
	return nil
}

func (r *request) mapShared() error {
	if r.int(3)&unix.MAP_ANONYMOUS != 0 || r.disk.options.PointsOnly {
		return nil
	}
	t, err := r.disk.inspect(r.link(4), nil)
	if t != nil && !t.isDir {
		r.disk.mapFile(t, r.int(2)&unix.PROT_WRITE != 0)
	}
	return err
}

// mapFile takes note of a shared mapping.
func (d *Disk) mapFile(t *target, writable bool) {
	d.files.mapped[t.id] = d.files.mapped[t.id] || writable
	if !writable {
		return
	}
	d.usage.ServingWrites++
	if u := d.prepare(t, everything); u != nil {
		u.dropped = nil // A store that repeats them could not be seen.
	}
}

// unprotect handles mprotect, which may make a shared mapping writable.
func (r *request) unprotect() error {
	if !slices.Contains(slices.Collect(maps.Values(r.disk.files.mapped)), false) {
		return nil
	}
	return r.eachMapping(nil, func(t *target, _ span) { r.disk.mapFile(t, true) })
}

func (r *request) syncMappings() error {
	return r.eachMapping(func(f *FileUsage) { f.Syncs++ }, func(t *target, extent span) {
		if r.action == sandbox.Continue && r.beginSync("msync", t.name, t) {
			r.disk.files.sync(t.id, extent)
		}
	})
}

// eachMapping visits the shared mappings of files in the addresses of the first two arguments,
// with the span of the file that is mapped there.
func (r *request) eachMapping(outside func(*FileUsage), visit func(*target, span)) error {
	mappings, err := r.sharedMappings()
	for _, m := range mappings {
		overlap := intersect(m.addresses, spanAt(r.int(0), r.length(1)))
		if overlap.From >= overlap.To {
			continue
		}
		// Only root may follow the links in map_files. The path will do if the file has no record.
		path := r.proc("root%s", m.path)
		for id, rec := range r.disk.files.records {
			if id.inode == m.inode {
				path = link(rec.file.File)
			}
		}
		if fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0); err == nil {
			if t, _ := r.disk.inspect(ownLink(fd), outside); t != nil {
				visit(t, spanAt(m.offset+overlap.From-m.addresses.From, overlap.To-overlap.From))
			}
			_ = unix.Close(fd)
		}
	}
	return err
}
