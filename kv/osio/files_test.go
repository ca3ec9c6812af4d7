package osio

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testos"
)

// interrupted is a file whose calls are interrupted a few times before they end with err.
type interrupted struct {
	vfs.File
	times int
	err   error
	calls int
}

func (f *interrupted) answer() error {
	f.calls++
	if f.calls <= f.times {
		return os.NewSyscallError("fdatasync", syscall.EINTR)
	}
	return f.err
}

func (f *interrupted) Sync() error                    { return f.answer() }
func (f *interrupted) SyncData() error                { return f.answer() }
func (f *interrupted) SyncTo(int64) (bool, error)     { err := f.answer(); return err == nil, err }
func (f *interrupted) Preallocate(int64, int64) error { return f.answer() }

// Goal: a signal that interrupts a sync is not a failure, and an error of the disk is final: it is
// reported the first time and not retried. Method: files whose calls end with EINTR, then with each
// outcome.
func TestInterruptedSyncsAreRepeated(t *testing.T) {
	for _, want := range []error{nil, syscall.EIO, syscall.ENOSPC, syscall.EDQUOT} {
		for name, call := range map[string]func(f vfs.File) error{
			"Sync":        vfs.File.Sync,
			"SyncData":    vfs.File.SyncData,
			"SyncTo":      func(f vfs.File) error { _, err := f.SyncTo(5); return err },
			"Preallocate": func(f vfs.File) error { return f.Preallocate(0, 5) },
		} {
			inner := &interrupted{times: 3, err: want}
			f, err := withRetries(inner, nil)
			require.NoError(t, err)
			require.Equal(t, want, call(f), name)
			require.Equal(t, 4, inner.calls, name)
		}
	}
}

// Goal: every file of the real file system is one of these. Method: open one in each way.
func TestFilesOfTheRealFileSystemAreSteady(t *testing.T) {
	testos.RequireUnix(t, "syncs of files that are open only for reading")
	files, path := realFS{vfs.Default}, filepath.Join(t.TempDir(), "a")
	for name, open := range map[string]func() (vfs.File, error){
		"create":     func() (vfs.File, error) { return files.Create(path, "test") },
		"open":       func() (vfs.File, error) { return files.Open(path) },
		"read-write": func() (vfs.File, error) { return files.OpenReadWrite(path, "test") },
		"directory":  func() (vfs.File, error) { return files.OpenDir(filepath.Dir(path)) },
	} {
		require.NoError(t, os.WriteFile(path, []byte("x"), 0o600))
		f, err := open()
		require.NoError(t, err, name)
		require.IsType(t, retryingFile{}, f, name)
		require.NoError(t, f.SyncData(), name)
		require.NoError(t, f.Close(), name)
	}
	_, err := files.Open(path + "missing")
	require.ErrorIs(t, err, os.ErrNotExist)
}

// lockElsewhere locks the file in another process and returns what came of it.
func lockElsewhere(t *testing.T, path string) (outcome string, unlock func()) {
	c := exec.Command(os.Args[0])
	c.Env = append(os.Environ(), lockingEnv+"="+path)
	in, err := c.StdinPipe()
	require.NoError(t, err)
	out, err := c.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, c.Start())
	outcome, err = bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	return outcome, func() {
		require.NoError(t, in.Close())
		require.NoError(t, c.Wait())
	}
}

// Goal: who may not write the lock file locks it with other readers, and never beside a node.
// Method: readers before, beside and after another process that locks the file as nodes do.
func TestReadersAndNodesExcludeEachOther(t *testing.T) {
	testos.RequireServers(t)
	path := filepath.Join(t.TempDir(), "LOCK")
	require.NoError(t, os.WriteFile(path, nil, 0o600))
	outcome, unlock := lockElsewhere(t, path)
	require.Equal(t, "<nil>\n", outcome)
	for _, lock := range []func(string) (io.Closer, error){lockShared, ReadFS().Lock} {
		_, err := lock(path)
		require.ErrorIs(t, err, syscall.EAGAIN)
	}
	unlock()
	reader, err := lockShared(path)
	require.NoError(t, err)
	outcome, unlock = lockElsewhere(t, path)
	require.Contains(t, outcome, syscall.EAGAIN.Error())
	unlock()
	require.NoError(t, reader.Close())
}
