package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

// Options are the settings of a Disk.
type Options struct {
	// Filesystem decides what a power loss may leave. The default is Ext4.
	Filesystem Filesystem
	// WriteBack is the age at which changes become durable without a sync, or 0 if they never do.
	WriteBack time.Duration
	// Seed chooses what power losses leave.
	Seed uint64
	// PointsOnly makes a Disk that only finds crash points and delays syncs. It saves nothing,
	// leaves io_uring alone, and cannot lose power.
	PointsOnly bool
	// Local is set if all calls will be sandbox.Local ones, which need no filter.
	Local bool
}

// Disk follows the files below one directory, through any number of programs that run one after
// the other. It is safe for concurrent use.
type Disk struct {
	dir     string
	options Options

	mu     sync.Mutex
	random *rand.Rand
	files  files
	names  journal
	points points
	// syncing has the synchronous write that each thread was last allowed to make. Its end cannot
	// be seen, so it becomes durable at the thread's next call or at the end of the program.
	syncing map[int]syncingWrite
	broken  breakage
	delays  []*syncDelay
	// wroteBack is when the changes that are due were last written back.
	wroteBack time.Time
	// blind is the first failure to inspect a call (ROLLBACK-6).
	blind error
	// seen has the counts since the last power loss, and usage those of the whole run.
	seen  Loss
	usage usage
}

var _ sandbox.Handler = (*Disk)(nil)

type fileID struct{ device, inode uint64 }

type syncingWrite struct {
	file fileID
	span span
}

// New returns the Disk for a directory, which need not exist yet. Its present contents are durable.
// The error wraps sandbox.ErrUnavailable if the machine does not permit the tracking.
func New(dir string, o Options) (*Disk, error) {
	if !o.Local {
		if err := sandbox.Check(); err != nil {
			return nil, err
		}
	}
	dir, err := resolve(dir)
	if err != nil {
		return nil, fmt.Errorf("disk: %w", err)
	}
	d := &Disk{
		dir: dir, options: o, random: rand.New(rand.NewPCG(o.Seed, 0)), syncing: map[int]syncingWrite{},
		names: journal{posix: o.Filesystem == POSIX, scratch: Scratch(dir), dirs: map[fileID]*directory{}},
	}
	d.files = files{records: map[fileID]*record{}, mapped: map[fileID]bool{}, giveUp: d.giveUp}
	return d, nil
}

// Scratch returns the directory in which the Disk for dir keeps files that have lost their names.
// Close removes it.
func Scratch(dir string) string { return dir + ".undo" }

// resolve returns a path as /proc shows it, even if its last elements do not exist.
func resolve(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	resolved, err := filepath.EvalSymlinks(path)
	if parent := filepath.Dir(path); errors.Is(err, fs.ErrNotExist) && parent != path {
		resolved, err = resolve(parent)
		resolved = filepath.Join(resolved, filepath.Base(path))
	}
	return resolved, err
}

// relative returns a path relative to the directory, and whether it is in the directory at all.
func (d *Disk) relative(path string) (string, bool) {
	if path == d.dir {
		return ".", true
	}
	return strings.CutPrefix(path, d.dir+"/")
}

// Exited implements sandbox.Handler.
func (d *Disk) Exited() {
	d.mu.Lock()
	defer d.mu.Unlock()
	clear(d.files.mapped)
	for thread := range d.syncing {
		d.finishSynchronousWrite(thread)
	}
	d.points.exited()
}

func (d *Disk) finishSynchronousWrite(thread int) {
	if w, ok := d.syncing[thread]; ok {
		delete(d.syncing, thread)
		d.files.sync(w.file, w.span)
	}
}

// Forget makes the present contents of a file durable. Call it after changing the file from the
// outside, so that no power loss undoes a part of the change.
func (d *Disk) Forget(file fs.FileInfo) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.files.forget(idOf(file))
}

// Close makes all files and names durable as they are, and releases what was saved. The Disk
// remains usable.
func (d *Disk) Close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reset()
}

func (d *Disk) reset() {
	for id := range d.files.records {
		d.files.forget(id)
	}
	d.names.close()
	d.blind, d.seen = nil, Loss{}
}
