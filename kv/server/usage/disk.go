package usage

import (
	"context"
	"errors"
	"io/fs"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// walkInterval is the minimum time between two walks through the data directory.
	walkInterval = 5 * time.Second
	// diskMaxAge is the age at which a measurement of the disk is no longer reported.
	diskMaxAge = time.Minute
	// maxDepth bounds the directories that DirSize descends into, because links may form a cycle.
	maxDepth = 4
)

// diskMeter keeps the latest measurement of the disk.
type diskMeter struct {
	dirSize func() (uint64, error)
	space   func() *kvpb.DiskUsage
	// used is the result of the last walk. Only refresh uses these fields.
	used     uint64
	walkedAt time.Time

	mu    sync.Mutex
	usage *kvpb.DiskUsage
	at    time.Time
}

// refresh measures the disk. The free space is always new, because commands refuse to load data by
// it, and their users make room and try again. An error leaves the previous measurement in place.
func (d *diskMeter) refresh(context.Context) {
	if time.Since(d.walkedAt) >= walkInterval {
		used, err := d.dirSize()
		if err != nil {
			return
		}
		d.used, d.walkedAt = used, time.Now()
	}
	usage := d.space()
	usage.Used = d.used
	d.mu.Lock()
	defer d.mu.Unlock()
	d.usage, d.at = usage, time.Now()
}

// latest returns a copy of the latest measurement, or nil if there is no recent one.
func (d *diskMeter) latest() *kvpb.DiskUsage {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.at) > diskMaxAge {
		return nil
	}
	return proto.CloneOf(d.usage)
}

// DirSize returns the total size of the files in a directory and its subdirectories. It skips files
// that are deleted in the meantime, and directories that it may not read, such as lost+found.
func DirSize(files env.FS, dir string) (uint64, error) { return treeSize(files, dir, maxDepth) }

func treeSize(files env.FS, path string, depth int) (total uint64, err error) {
	info, err := files.Stat(path)
	if err == nil && !info.IsDir() {
		return uint64(info.Size()), nil
	}
	var names []string
	if err == nil && depth > 0 {
		names, err = files.List(path)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
		return 0, err
	}
	for _, name := range names {
		size, err := treeSize(files, files.PathJoin(path, name), depth-1)
		if err != nil {
			return 0, err
		}
		total += size
	}
	return total, nil
}
