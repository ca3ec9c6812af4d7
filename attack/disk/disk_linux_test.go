//go:build amd64 || arm64

package disk

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/sandbox"
	"github.com/holdfastdb/holdfast/internal/crash"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == "program" {
		// A synchronous write is only known to have ended at the same thread's next call.
		runtime.LockOSThread()
		programs[os.Args[2]]()
		unix.Exit(0)
	}
	goleak.VerifyTestMain(m)
}

// programs run in a sandbox, with the Disk's directory as their working directory.
var programs = map[string]func(){
	"write": func() { write(open("f", unix.O_APPEND), "unsynced") },
	"sync":  func() { must(unix.Fsync(open("f", 0))) },
	"hidden": func() {
		fd := synced("f", "old")
		write(fd, "new")
		must(unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0))
		must(unix.Fsync(fd))
	},
	"stalled": func() {
		fd := open("f", 0)
		write(fd, "unsynced")
		must(unix.Fsync(fd))
		must(os.WriteFile("after", nil, 0o644))
	},
	"files": func() {
		for name, c := range fileCases {
			c.do(synced(name, "durable"), name)
		}
	},
	"sync all": func() { write(open("f", 0), "kept"); unix.Sync(); write(open("f", unix.O_APPEND), "lost") },
	"syncfs":   func() { fd := open("f", 0); write(fd, "kept"); must(unix.Syncfs(fd)); write(fd, "lost") },
	"msync": func() {
		m := mapped(synced("f", "...."))
		copy(m, "kept")
		must(unix.Msync(m, unix.MS_SYNC))
		copy(m, "lost")
	},
	"map fsync": func() {
		fd := synced("f", "....")
		m := mapped(fd)
		copy(m, "kept")
		must(unix.Fsync(fd))
		copy(m, "lost")
	},
	"no msync": func() { m := mapped(synced("f", "kept")); copy(m, "lost"); must(unix.Msync(m, unix.MS_ASYNC)) },
	"mprotect": func() {
		m := check(unix.Mmap(synced("f", "kept"), 0, 4, unix.PROT_READ, unix.MAP_SHARED))
		must(unix.Mprotect(m, unix.PROT_READ|unix.PROT_WRITE))
		copy(m, "lost")
	},
	"large mapping": func() {
		fd := open("f", 0)
		must(unix.Ftruncate(fd, largeMapping))
		m := check(unix.Mmap(fd, 0, largeMapping, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
		copy(m, "kept")
		must(unix.Msync(m, unix.MS_SYNC))
		copy(m[4:], "lost")
		copy(m[largeMapping-blockSize:], "kept")
		must(unix.Msync(m[largeMapping-blockSize:], unix.MS_SYNC))
	},
	"sync error": func() {
		fd := open("f", 0)
		write(fd, strings.Repeat("x", blockSize)+"kept")
		expect(unix.Fsync(fd), unix.EIO)
		must(unix.Fsync(fd))
		write(fd, ", too")
		if os.Getenv("AGAIN") != "" {
			expect(unix.Fsync(fd), unix.EIO)
		}
		must(unix.Fsync(fd))
	},
	"preallocated log": func() {
		fd := open("f", 0)
		must(unix.Ftruncate(fd, 4*blockSize))
		write(fd, "within the first page")
		must(unix.Fsync(fd))
		write(fd, strings.Repeat("x", blockSize))
		expect(unix.Fsync(fd), unix.EIO)
		write(fd, "within the second page")
		must(unix.Fsync(fd))
	},
	"full": func() {
		fd := open("f", unix.O_APPEND)
		check(unix.Writev(fd, vectors))
		_, err := unix.Write(fd, []byte("more"))
		expect(err, unix.ENOSPC)
		expect(unix.Mkdir("d", 0o755), unix.ENOSPC)
		expect(unix.Fallocate(fd, 0, 0, 1<<20), unix.ENOSPC)
		check(unix.Pwrite(open("f", 0), []byte("O"), 0))
		_, err = unix.Pwrite(open("sparse", 0), []byte("x"), 1<<20)
		expect(err, unix.ENOSPC)
	},
	"outside": func() {
		must(unix.Fsync(synced("../elsewhere", "data")))
		synced("log-17", "data")
		check(unix.Write(check(unix.Eventfd(0, 0)), []byte("12345678")))
	},
	"names": func() {
		for _, change := range nameChanges {
			_ = change() // Some of them fail.
		}
	},
	"asynchronous": func() {
		var params [120]byte
		_, _, ring := unix.Syscall(unix.SYS_IO_URING_SETUP, 1, uintptr(unsafe.Pointer(&params)), 0)
		_, _, aio := unix.Syscall(unix.SYS_IO_SETUP, 1, uintptr(unsafe.Pointer(&params)), 0)
		synced("f", fmt.Sprint(ring == unix.ENOSYS, aio == unix.ENOSYS))
	},
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func expect(err, want error) {
	if err != want {
		panic(fmt.Sprintf("got %v, want %v", err, want))
	}
}

const largeMapping = 4 << 30

func check[T any](v T, err error) T { must(err); return v }

func open(name string, flags int) int {
	return check(unix.Open(name, unix.O_RDWR|unix.O_CREAT|flags, 0o644))
}

func write(fd int, text string) { check(unix.Write(fd, []byte(text))) }

// synced creates a file with durable contents. The descriptor is at its end.
func synced(name, text string) int {
	fd := open(name, 0)
	write(fd, text)
	must(unix.Fsync(fd))
	return fd
}

func mapped(fd int) []byte {
	return check(unix.Mmap(fd, 0, 4, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
}

// optional ignores that a file system lacks a feature; the file then stays as it is.
func optional(err error) {
	if err != unix.EOPNOTSUPP {
		must(err)
	}
}

var vectors = [][]byte{[]byte("X"), []byte("YZ")}

// fileCases each start with a synced file that contains "durable", and has the name of the case.
// want is what a file of that name contains after the power loss.
var fileCases = map[string]struct {
	want string
	do   func(fd int, name string)
}{
	"append":    {"durable", func(fd int, _ string) { write(fd, "lost") }},
	"overwrite": {"durable", func(_ int, name string) { write(open(name, 0), "lost") }},
	"pwrite":    {"durable", func(fd int, _ string) { check(unix.Pwrite(fd, []byte("lost"), 5)) }},
	"writev":    {"durable", func(_ int, name string) { check(unix.Writev(open(name, 0), vectors)) }},
	"pwritev":   {"durable", func(fd int, _ string) { check(unix.Pwritev(fd, vectors, 1)) }},
	"pwritev2":  {"durable", func(_ int, name string) { check(unix.Pwritev2(open(name, 0), vectors, -1, 0)) }},
	"sendfile": {"durable", func(_ int, name string) {
		check(unix.Sendfile(open(name, 0), synced(name+"-source", "lost"), new(int64), 4))
	}},
	"copy_file_range": {"durable", func(fd int, name string) {
		check(unix.CopyFileRange(synced(name+"-source", "lost"), new(int64), fd, new(int64(1)), 4, 0))
	}},
	"fsync":           {"durable+", func(fd int, _ string) { write(fd, "+"); must(unix.Fsync(fd)); write(fd, "lost") }},
	"fdatasync":       {"durable+", func(fd int, _ string) { write(fd, "+"); must(unix.Fdatasync(fd)); write(fd, "lost") }},
	"sync_file_range": {"durable", func(fd int, _ string) { write(fd, "lost"); must(unix.SyncFileRange(fd, 0, 0, 7)) }},
	"directory sync":  {"durable", func(fd int, _ string) { write(fd, "lost"); must(check(os.Open(".")).Sync()) }},
	"O_SYNC":          {"durable+", func(_ int, name string) { write(open(name, unix.O_SYNC|unix.O_APPEND), "+") }},
	"O_DSYNC": {"Durable", func(fd int, name string) {
		write(open(name, unix.O_DSYNC), "D")
		write(fd, "lost")
	}},
	"O_DSYNC elsewhere": {"durable" + strings.Repeat("\x00", blockSize-7) + "+", func(fd int, name string) {
		write(fd, "lost")
		check(unix.Pwrite(open(name, unix.O_DSYNC), []byte("+"), blockSize))
	}},
	"O_EXCL": {"durable", func(_ int, name string) {
		_, err := unix.Open(name, unix.O_RDWR|unix.O_CREAT|unix.O_EXCL|unix.O_TRUNC, 0o644)
		expect(err, unix.EEXIST)
	}},
	"RWF_DSYNC": {"XYZable", func(fd int, _ string) {
		write(fd, "")
		check(unix.Pwritev2(fd, vectors, 0, unix.RWF_DSYNC))
	}},
	"ftruncate":         {"durable", func(fd int, _ string) { must(unix.Ftruncate(fd, 2)); must(unix.Ftruncate(fd, 20)) }},
	"truncate":          {"durable", func(_ int, name string) { must(unix.Truncate(check(filepath.Abs(name)), 1)) }},
	"O_TRUNC":           {"durable", func(_ int, name string) { write(open(name, unix.O_TRUNC), "lost") }},
	"synced truncation": {"du", func(fd int, _ string) { must(unix.Ftruncate(fd, 2)); must(unix.Fsync(fd)) }},
	"openat2": {"durable", func(_ int, name string) {
		check(unix.Openat2(check(unix.Open(".", 0, 0)), name, &unix.OpenHow{Flags: unix.O_RDWR | unix.O_TRUNC}))
	}},
	"fallocate": {"durable", func(fd int, _ string) { optional(unix.Fallocate(fd, 0, 0, 10000)) }},
	"punch": {"durable", func(fd int, _ string) {
		optional(unix.Fallocate(fd, unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 1, 3))
	}},
	"read-only": {"durable", func(fd int, _ string) { write(fd, "lost"); must(unix.Fchmod(fd, 0o400)) }},
	"replaced without sync": {"", func(_ int, name string) {
		write(open(name+".tmp", 0), "lost")
		must(os.Rename(name+".tmp", name))
	}},
	"replaced": {"new", func(old int, name string) {
		write(old, "lost")
		write(synced(name+".tmp", "new"), "lost")
		must(os.Rename(name+".tmp", name))
	}},
	"linked": {"durable+", func(fd int, name string) {
		must(os.Link(name, "../link"))
		write(fd, "+")
		outside := open("../link", unix.O_APPEND)
		must(unix.Fsync(outside))
		write(fd, "lost")
	}},
	"inode reused": {"a new file", func(fd int, name string) {
		check(unix.Pwrite(fd, []byte("lost"), 0))
		must(unix.Close(fd))
		must(os.Remove(name))
		write(open("../new", 0), "a new file") // unseen, so it is durable
		must(os.Rename("../new", name))
	}},
	"moved out": {"durable+", func(fd int, name string) {
		write(fd, "+")
		must(os.Rename(name, "../moved"))
		must(os.Symlink("../moved", name))
	}},
}

func newDisk(t *testing.T) *Disk {
	t.Helper()
	if err := sandbox.Check(); err != nil {
		require.ErrorIs(t, err, sandbox.ErrUnavailable)
		t.Skip(err)
	}
	link := filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.Symlink(t.TempDir(), link))
	d, err := New(filepath.Join(link, "data"), Options{})
	require.NoError(t, err)
	t.Cleanup(d.Close)
	require.NoError(t, os.Mkdir(d.dir, 0o755))
	return d
}

func start(t *testing.T, dir string, h sandbox.Handler, name string) *sandbox.Process {
	t.Helper()
	p, err := sandbox.Start(sandbox.Config{Path: check(os.Executable()), Args: []string{"program", name}, Dir: dir, Handler: h, Stderr: os.Stderr})
	require.NoError(t, err)
	return p
}

func run(t *testing.T, d *Disk, name string) {
	t.Helper()
	status, err := start(t, d.dir, d, name).Wait()
	require.NoError(t, err)
	require.Zero(t, status)
}

// powerLoss takes all unsynced data, and leaves the names.
func powerLoss(t *testing.T, d *Disk) Loss {
	t.Helper()
	loss, err := d.lose(crash.Style{}, crash.Style{Keep: 1})
	require.NoError(t, err)
	loss.Undone = nil
	return loss
}

func read(t *testing.T, d *Disk, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(d.dir, name))
	require.NoError(t, err)
	return string(data)
}

// ROLLBACK-1, ROLLBACK-2, ROLLBACK-3, ROLLBACK-5: each way to change, sync and name a file.
func TestFilesReturnToTheirLastSync(t *testing.T) {
	d := newDisk(t)
	run(t, d, "files")
	powerLoss(t, d)
	for name, c := range fileCases {
		require.Equal(t, c.want, read(t, d, name), name)
	}
	require.EqualValues(t, 0o400, check(os.Stat(filepath.Join(d.dir, "read-only"))).Mode())
}

// ROLLBACK-1, ROLLBACK-2: syncs that name no file, and mappings.
func TestSyncsOfSeveralFiles(t *testing.T) {
	for _, name := range []string{"sync all", "syncfs", "msync", "map fsync", "no msync", "mprotect"} {
		t.Run(name, func(t *testing.T) {
			if strings.HasPrefix(name, "sync") {
				testsize.Require(t, testsize.Long) // It flushes the whole machine's dirty data.
			}
			d := newDisk(t)
			run(t, d, name)
			require.Positive(t, powerLoss(t, d).Bytes)
			require.Equal(t, "kept", read(t, d, "f"))
		})
	}
}

// ROLLBACK-4: unsynced data outlives its program, until a later program syncs it or power is lost.
func TestRestartDoesNotSync(t *testing.T) {
	d := newDisk(t)
	require.NoError(t, os.WriteFile(filepath.Join(d.dir, "f"), []byte("initial "), 0o644))
	run(t, d, "write")
	run(t, d, "write")
	require.Equal(t, "initial unsyncedunsynced", read(t, d, "f"))
	require.Equal(t, Loss{Writes: 2, Bytes: 16, Files: []string{"f"}}, powerLoss(t, d))
	require.Equal(t, "initial ", read(t, d, "f"))
	run(t, d, "write")
	run(t, d, "sync")
	require.Equal(t, Loss{Writes: 1, Syncs: 1}, powerLoss(t, d))
	require.Equal(t, "initial unsynced", read(t, d, "f"))
}

// ROLLBACK-10
func TestOldChangesAreWrittenBack(t *testing.T) {
	for writeBack, want := range map[time.Duration]string{0: "", time.Hour: "unsynced", time.Nanosecond: "unsyncedunsynced"} {
		d := newDisk(t)
		d.options.WriteBack = writeBack
		require.NoError(t, os.WriteFile(filepath.Join(d.dir, "f"), nil, 0o644))
		run(t, d, "write")
		d.Age()
		run(t, d, "write")
		loss, err := d.PowerLoss()
		require.NoError(t, err)
		require.Equal(t, want, read(t, d, "f"))
		require.Equal(t, writeBack == 0, loss.TookOld)
	}
}

// blockWatcher reports the calls that a Disk blocks.
type blockWatcher struct {
	*Disk
	blocked chan struct{}
}

func (w blockWatcher) Handle(c *sandbox.Call) sandbox.Action {
	action := w.Disk.Handle(c)
	if action == sandbox.Block {
		w.blocked <- struct{}{}
	}
	return action
}

func TestStalledSyncNeitherReturnsNorSyncs(t *testing.T) {
	d := newDisk(t)
	d.points.stalled = true
	w := blockWatcher{d, make(chan struct{}, 100)}
	p := start(t, d.dir, w, "stalled")
	<-w.blocked
	require.NoError(t, p.Program.Kill())
	check(p.Wait())
	require.Equal(t, Loss{Writes: 2, Bytes: 8, Files: []string{"f"}}, powerLoss(t, d))
	require.NoFileExists(t, filepath.Join(d.dir, "after"))
	run(t, d, "stalled")
	require.Zero(t, powerLoss(t, d).Bytes, "the power loss has ended the stall")
}

// ROLLBACK-6: only root can inspect a program that is not dumpable. Either way, its sync counts.
func TestHiddenSyncIsNotRolledBack(t *testing.T) {
	d := newDisk(t)
	run(t, d, "hidden")
	if _, err := d.PowerLoss(); os.Geteuid() != 0 {
		require.ErrorIs(t, err, os.ErrPermission)
	}
	require.Equal(t, "oldnew", read(t, d, "f"))
}

// ROLLBACK-7.
func TestAsynchronousInterfacesAreRejected(t *testing.T) {
	d := newDisk(t)
	run(t, d, "asynchronous")
	require.Equal(t, "true true", read(t, d, "f"))
}

// ROLLBACK-1, ROLLBACK-2: a sparse file costs only its data, and msync covers only its range.
func TestLargeMappingsAreFollowed(t *testing.T) {
	d := newDisk(t)
	run(t, d, "large mapping")
	require.LessOrEqual(t, d.files.memory, int64(2*blockSize))
	require.EqualValues(t, 4, powerLoss(t, d).Bytes)
	require.Empty(t, d.Usage().Unfollowed)
	f := check(os.Open(filepath.Join(d.dir, "f")))
	defer f.Close()
	for _, at := range []int64{0, largeMapping - blockSize} {
		got := make([]byte, 8)
		check(f.ReadAt(got, at))
		require.Equal(t, "kept\x00\x00\x00\x00", string(got))
	}
}

// ROLLBACK-8.
func TestAFileBeyondTheLimitsIsNamed(t *testing.T) {
	d := newDisk(t)
	d.files.memory = maxMemory
	run(t, d, "no msync")
	require.Equal(t, map[string]string{"f": errTooMuch.Error()}, d.Usage().Unfollowed)
}

// ROLLBACK-9.
func TestAFailedSyncDropsItsData(t *testing.T) {
	for failure, want := range map[Failure]string{OneSyncFails: "kept, too", SyncsFail: strings.Repeat("\x00", 9)} {
		t.Setenv("AGAIN", map[Failure]string{SyncsFail: "yes"}[failure])
		d := newDisk(t)
		d.Break(failure, time.Hour)
		run(t, d, "sync error")
		require.Equal(t, strings.Repeat("x", blockSize)+"kept, too", read(t, d, "f"))
		_, err := d.lose(crash.Style{Keep: 1}, crash.Style{})
		require.NoError(t, err)
		require.Equal(t, strings.Repeat("\x00", blockSize)+want, read(t, d, "f"))
	}
}

// ROLLBACK-9: in a preallocated log, too, the failure waits for a sync whose damage the next record
// does not repair.
func TestTheSyncThatFailsCompletesAPage(t *testing.T) {
	d := newDisk(t)
	d.Break(OneSyncFails, time.Hour)
	run(t, d, "preallocated log")
	powerLoss(t, d)
	const first = "within the first page"
	require.Equal(t, first+strings.Repeat("\x00", blockSize-len(first)), read(t, d, "f")[:blockSize])
}

func TestAFullDiskCutsAWriteShort(t *testing.T) {
	d := newDisk(t)
	must(os.WriteFile(filepath.Join(d.dir, "f"), []byte("old"), 0o644))
	must(os.WriteFile(filepath.Join(d.dir, "sparse"), nil, 0o644))
	must(os.Truncate(filepath.Join(d.dir, "sparse"), 2<<20))
	d.Break(Full, 0)
	run(t, d, "full")
	require.Equal(t, 5, d.Repair())
	require.Contains(t, []string{"OldX", "OldXY"}, read(t, d, "f"))
	powerLoss(t, d)
	require.Equal(t, "old", read(t, d, "f"))
}

func TestUsageCountsFilesInsideAndOutside(t *testing.T) {
	d := newDisk(t)
	run(t, d, "outside")
	require.Equal(t, []FileUsage{
		{Name: "log-#", Writes: 1, Syncs: 1}, {Name: filepath.Join(d.dir, "../elsewhere"), Outside: true, Writes: 1, Syncs: 2},
	}, d.Usage().Files)
}

// nameChanges start with the files a and b, and the directory d with the file c.
var nameChanges = []func() error{
	func() error { return os.Rename("a", "b") },
	func() error { return os.Link("b", "a") },
	func() error { return os.Mkdir("e", 0o755) },
	func() error { return os.Rename("d/c", "e/c") },
	func() error { return unix.Rename("d", "e") }, // e is not empty.
	func() error { return os.Symlink("a", "d/s") },
	func() error { return unix.Renameat2(unix.AT_FDCWD, "a", unix.AT_FDCWD, "e/c", unix.RENAME_EXCHANGE) },
	func() error { return os.Rename("e", "f") },
	func() error { return os.Remove("d/s") },
	func() error { return os.Remove("d") },
	func() error { return os.WriteFile("d", nil, 0o644) },
	func() error { return os.Remove("f/c") },
}

// listing describes the names and contents below a directory.
func listing(dir string) string {
	var b strings.Builder
	must(filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var text []byte
		if entry.Type().IsRegular() {
			text = check(os.ReadFile(path))
		}
		fmt.Fprintf(&b, "%s %c %s; ", strings.TrimPrefix(path, dir), entry.Type().String()[0], text)
		return err
	}))
	return b.String()
}

// ROLLBACK-2: with Ext4, a power loss leaves the state after some number of the changes. With POSIX
// it leaves others too, but never loses a file that no change has taken its last name from.
func TestChangesOfNamesAreUndone(t *testing.T) {
	fill := func(dir string) {
		must(os.Mkdir(filepath.Join(dir, "d"), 0o755))
		for _, name := range []string{"a", "b", "d/c"} {
			must(os.WriteFile(filepath.Join(dir, name), []byte("was "+name), 0o644))
		}
	}
	t.Chdir(t.TempDir())
	fill(".")
	states := []string{listing(check(os.Getwd()))}
	for _, change := range nameChanges {
		_ = change()
		states = append(states, listing(check(os.Getwd())))
	}
	seen := map[bool]map[string]bool{false: {}, true: {}}
	for seed := range uint64(60) {
		d, style := newDisk(t), nameStyles[min(2, seed/2)]
		d.random, d.names.posix = rand.New(rand.NewPCG(seed, 0)), seed%2 == 1
		fill(d.dir)
		run(t, d, "names")
		_, err := d.lose(crash.Style{}, style)
		require.NoError(t, err)
		require.NoDirExists(t, Scratch(d.dir))
		got := listing(d.dir)
		seen[d.names.posix][got] = true
		switch {
		case !style.Partial:
			require.Equal(t, states[int(style.Keep)*len(nameChanges)], got)
		case !d.names.posix:
			require.Contains(t, states, got)
		default:
			require.Contains(t, got, "was a")
			require.Contains(t, got, "was d/c")
		}
	}
	require.Greater(t, len(seen[false]), len(nameChanges)/2)
	require.NotSubset(t, states, slices.Collect(maps.Keys(seen[true])))
}
