//go:build unix

package osio

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/env"
)

func TestWhatRootCreatesBelongsToTheOwnerOfTheDirectory(t *testing.T) {
	const service = 65534
	dir := t.TempDir()
	if os.Geteuid() != 0 || os.Chown(dir, service, service) != nil {
		t.Skip("this needs root")
	}
	ownerOf := func(path string) int {
		info, err := os.Stat(path)
		require.NoError(t, err)
		return int(info.Sys().(*syscall.Stat_t).Uid)
	}
	files, below := RealFS(), filepath.Join(dir, "a", "b")
	require.NoError(t, env.MakeDir(files, below, 0o700))
	lock, err := files.Lock(filepath.Join(below, "LOCK"))
	require.NoError(t, err)
	require.NoError(t, lock.Close())
	require.NoError(t, env.ReplaceFile(files, filepath.Join(below, "replaced"), nil))
	require.NoError(t, WriteFile(filepath.Join(dir, "written"), nil, 0o600))
	require.NoError(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		require.Equal(t, service, ownerOf(path), path)
		return err
	}))

	private := filepath.Join(t.TempDir(), "private")
	require.NoError(t, os.WriteFile(private, nil, 0o600))
	require.NoError(t, os.Symlink(private, filepath.Join(dir, "link")))
	require.NoError(t, WriteFile(filepath.Join(dir, "link"), nil, 0o600))
	require.Zero(t, ownerOf(private), "an existing file keeps its owner")

	require.NoError(t, os.Chmod(dir, 0o777|fs.ModeSticky))
	require.NoError(t, WriteFile(filepath.Join(dir, "shared"), nil, 0o600))
	require.Zero(t, ownerOf(filepath.Join(dir, "shared")))
}
