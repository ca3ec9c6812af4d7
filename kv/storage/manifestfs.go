package storage

import (
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// manifestWrites is the category with which Pebble creates a manifest.
const manifestWrites vfs.DiskWriteCategory = "pebble-manifest"

// manifestPrefix describes the beginning of a manifest. Its records have checksums of their own,
// but those cannot tell damage from a record that is still being written.
type manifestPrefix struct {
	name string
	size int64
	sum  uint32
}

// readManifest describes the first limit bytes of a manifest on the disk.
func readManifest(files vfs.FS, name string, limit int64) (*manifestPrefix, error) {
	file, err := files.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	sum := crc32.NewIEEE()
	size, err := io.Copy(sum, io.NewSectionReader(file, 0, limit))
	return &manifestPrefix{name: name, size: size, sum: sum.Sum32()}, err
}

// manifestFS remembers what was last synced to a manifest. Pebble only appends to manifests that it
// has created since the database was opened.
type manifestFS struct {
	vfs.FS
	synced *atomic.Pointer[manifestPrefix]
}

// Create implements vfs.FS.
func (f manifestFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.Create(name, category)
	if err != nil || category != manifestWrites {
		return file, err
	}
	return &manifestFile{File: file, written: manifestPrefix{name: name}, synced: f.synced}, nil
}

// Unwrap implements vfs.FS.
func (f manifestFS) Unwrap() vfs.FS { return f.FS }

type manifestFile struct {
	vfs.File
	written manifestPrefix
	synced  *atomic.Pointer[manifestPrefix]
}

// Write implements vfs.File. After an error, Pebble stops without another sync.
func (f *manifestFile) Write(b []byte) (int, error) {
	f.written.size += int64(len(b))
	f.written.sum = crc32.Update(f.written.sum, crc32.IEEETable, b)
	return f.File.Write(b)
}

// Sync implements vfs.File.
func (f *manifestFile) Sync() error {
	if err := f.File.Sync(); err != nil {
		return err
	}
	f.synced.Store(new(f.written))
	return nil
}

// verifyManifest compares the manifest on the disk with what was synced to it.
func (p *Pebble) verifyManifest(files vfs.FS) error {
	want := p.manifest.Load()
	got, err := readManifest(files, want.name, want.size)
	replaced := p.manifest.Load().name != want.name
	switch {
	case replaced && errors.Is(err, fs.ErrNotExist):
		return nil
	case err == nil && *got != *want:
		return corruptf("the manifest %s differs from what was written to it", want.name)
	}
	return err
}
