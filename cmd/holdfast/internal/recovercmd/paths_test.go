package recovercmd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testos"
)

// Goal: RCMD-4, directories that overlap are rejected under any name, and all others are accepted.
func TestTheDirectoriesMustNotOverlap(t *testing.T) {
	testos.RequireUnix(t, "symbolic links for every user")
	root := t.TempDir()
	for _, dir := range []string{"data/old/sub", "data/next.partial", "disk/engine", "empty"} {
		require.NoError(t, os.MkdirAll(filepath.Join(root, dir), 0o700))
	}
	for link, to := range map[string]string{
		"link": "data/old", "deep": "data/old/sub", "data/old/engine": "disk/engine", "volume": "empty", "unmounted": "missing",
	} {
		require.NoError(t, os.Symlink(filepath.Join(root, to), filepath.Join(root, link)))
	}
	const inside, above = "is part of the old directory", "where the new data would be written"
	for _, c := range []struct{ cwd, old, made, because string }{
		{".", "data/old", "data/new/", ""},
		{".", "data/old/", "data/old-2", ""},
		{".", "link", "volume", ""},
		{".", "data/old", "a/b/c", ""},
		{"data/old", ".", "../new", ""},
		{".", "data/old", "data/old/", inside},
		{".", "data/old", "data/old/new", inside},
		{".", "data/old", "link/a/b", inside},
		{".", "link", filepath.Join(root, "data/old/new"), inside},
		{".", "data/old", "disk/engine/new", inside},
		{"data/old", ".", "new", inside},
		{"deep", filepath.Join(root, "data/old"), "../new", inside},
		{".", "link", "data", above},
		{".", "data/next.partial", "data/next", above},
		{".", "data/old", "unmounted/new", "is a symbolic link to a directory that does not exist"},
		{".", "data/old", "", "is empty"},
	} {
		t.Chdir(filepath.Join(root, c.cwd))
		if _, _, err := directories(c.old, c.made); c.because == "" {
			require.NoError(t, err, "%+v", c)
		} else {
			require.ErrorContains(t, err, c.because, "%+v", c)
		}
	}
}
