package testcache

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
)

// Goal: a test runs again after a change to a program that it does not import, and only then.
// Method: a small module with a copy of this package, whose test depends on a program.
func TestChangedSourcesRerunTheTest(t *testing.T) {
	testsize.Require(t, testsize.Full)
	root := t.TempDir()
	write := func(name, text string) {
		path := filepath.Join(root, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
		// The go command caches no result that depends on a file of the last two seconds.
		old := time.Now().Add(-time.Hour)
		require.NoError(t, os.Chtimes(path, old, old))
	}
	goTest := func() string {
		cmd := exec.CommandContext(t.Context(), "go", "test", "-vet=off", ".")
		cmd.Dir = root
		// CI turns the cache of results off. Its other flags must stay, or all is compiled again.
		flags := strings.ReplaceAll(os.Getenv("GOFLAGS"), "-count=1", "")
		cmd.Env = append(os.Environ(), "GOFLAGS=-buildvcs=false "+flags)
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	code, err := os.ReadFile("testcache.go")
	require.NoError(t, err)
	write("testcache.go", string(code))
	write("go.mod", "module example.com/tree\n\ngo 1.26\n")
	write("program_test.go", `package testcache

import "testing"

func TestProgram(t *testing.T) {
	if err := DependOn(t.Context(), "./program"); err != nil {
		t.Fatal(err)
	}
}
`)
	sources := map[string]string{
		"program/main.go":          "package main\nimport _ \"example.com/tree/library\"\nfunc main() {}\n",
		"library/library.go":       "package library\nimport _ \"embed\"\n//go:embed pages/index.html\nvar page string\n",
		"library/pages/index.html": "",
	}
	for name, text := range sources {
		write(name, text)
	}
	goTest()
	for name, text := range sources {
		require.Contains(t, goTest(), "(cached)")
		write(name, text+"\n")
		require.NotContains(t, goTest(), "(cached)", name)
	}
}
