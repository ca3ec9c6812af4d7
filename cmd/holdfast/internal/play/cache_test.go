package play

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// setCacheDir makes dir the user's cache directory, or the directory that contains it.
func setCacheDir(t *testing.T, dir string) {
	for _, name := range []string{"XDG_CACHE_HOME", "HOME", "LocalAppData"} {
		t.Setenv(name, dir)
	}
}

// rebuild builds a program with the given content, and returns what the build started from.
func rebuild(t *testing.T, content string, failure error) (before string) {
	program := filepath.Join(t.TempDir(), programName)
	err := withCache(program, func(cached bool) error {
		text, err := os.ReadFile(program)
		require.Equal(t, cached, err == nil)
		before = string(text)
		require.NoError(t, os.WriteFile(program, []byte(content), 0o700))
		return failure
	})
	require.Equal(t, failure, err)
	return before
}

// Goal: each build starts from the result of the last one that succeeded. Method: four builds.
func TestBuildsStartFromTheLastProgram(t *testing.T) {
	setCacheDir(t, t.TempDir())
	require.Empty(t, rebuild(t, "first", nil))
	require.Equal(t, "first", rebuild(t, "second", nil))
	require.Equal(t, "second", rebuild(t, "half", errors.New("interrupted")))
	require.Equal(t, "second", rebuild(t, "third", nil))
}

// Goal: the cache is optional. Method: no cache directory, and a file in its place.
func TestBuildsWorkWithoutACache(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	for _, dir := range []string{"", file} {
		setCacheDir(t, dir)
		require.Empty(t, rebuild(t, "first", nil))
		require.Empty(t, rebuild(t, "second", nil))
	}
}
