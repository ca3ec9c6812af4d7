//go:build unix

package main

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/mod/module"
	modzip "golang.org/x/mod/zip"
)

// testVersion is part of the paths of the sources. It never changes, so that the next run finds
// unchanged packages in the build cache.
const testVersion = "v0.0.1-installtest"

// publishSource commits the source tree, with its uncommitted changes, to a new bare repository,
// and tags it with testVersion.
func publishSource(t *testing.T) string {
	repository := t.TempDir()
	run(t, repository, gitEnv, "git", "init", "--quiet", "--bare", "--initial-branch=main")
	inTree := func(args ...string) {
		flags := []string{"-c", "core.compression=0", "--git-dir=" + repository, "--work-tree=."}
		run(t, sourceTree, gitEnv, "git", append(flags, args...)...)
	}
	inTree("add", "--all")
	inTree("commit", "--quiet", "--message=test")
	inTree("tag", testVersion)
	return repository
}

// borrowModuleCache makes sure that the module cache has testVersion neither before nor after the
// test, and keeps other runs of the test waiting. The test uses the real module cache, because the
// build cache has the dependencies under their paths there.
func borrowModuleCache(t *testing.T, cache string) {
	lock, err := os.OpenFile(filepath.Join(os.TempDir(), fmt.Sprint("holdfast-go-install-", os.Getuid())), os.O_CREATE|os.O_RDWR, 0o600)
	require.NoError(t, err)
	t.Cleanup(func() { _ = lock.Close() })
	require.NoError(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	forgetVersion(t, cache, testVersion)
	t.Cleanup(func() { forgetVersion(t, cache, testVersion) })
}

// forgetVersion removes a version of this module, and its repository, from the module cache.
func forgetVersion(t *testing.T, cache, version string) {
	extracted := filepath.Join(cache, modulePath+"@"+version)
	_ = filepath.WalkDir(extracted, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			err = os.Chmod(path, 0o755)
		}
		return err
	})
	downloads := filepath.Join(cache, "cache", "download", modulePath, "@v")
	paths, _ := filepath.Glob(filepath.Join(downloads, version+".*"))
	clones, _ := filepath.Glob(filepath.Join(cache, "cache", "vcs", "*.info"))
	for _, info := range clones {
		if origin, _ := os.ReadFile(info); strings.HasSuffix(string(origin), ":https://"+modulePath) {
			clone := strings.TrimSuffix(info, ".info")
			paths = append(paths, info, clone, clone+".lock")
		}
	}
	if list, err := os.ReadFile(filepath.Join(downloads, "list")); err == nil {
		rest := strings.ReplaceAll(string(list), version+"\n", "")
		require.NoError(t, os.WriteFile(filepath.Join(downloads, "list"), []byte(rest), 0o644))
	}
	for _, path := range append(paths, extracted) {
		require.NoError(t, os.RemoveAll(path))
	}
}

// Goal: `go install MODULE/cmd/holdfast@VERSION` gives a program that knows its version and runs a
// cluster. It would fail with a replace directive, a file that a module cannot contain, or an
// embedded file that git ignores. Method: git maps the module's URL to a local repository.
func TestClusterRunsAfterGoInstall(t *testing.T) {
	if os.Getenv("CI") != "true" {
		t.Skip("it changes the module cache, so it runs only with CI=true")
	}
	need(t, "git")
	repository := publishSource(t)
	goEnv := func(name string) string { return strings.TrimSpace(run(t, "", nil, "go", "env", name)) }
	cache, bin := goEnv("GOMODCACHE"), t.TempDir()
	borrowModuleCache(t, cache)
	env := append([]string{
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://" + repository + ".insteadOf", "GIT_CONFIG_VALUE_0=https://" + modulePath,
		"GOBIN=" + bin, "GOPRIVATE=github.com/holdfastdb", "GONOPROXY=github.com/holdfastdb", "GOSUMDB=off",
		"GOPROXY=" + strings.TrimSuffix(goEnv("GOPROXY"), ",direct"),
		// The go command would cache the list of each package's files for testVersion, and use it
		// again after a file has been added to the source tree.
		"GODEBUG=goindex=0",
	}, gitEnv...)
	// Only this module's packages are compiled again, and that is faster without optimization.
	run(t, t.TempDir(), env, "go", "install", "-gcflags="+modulePath+"/...=-N -l -dwarf=false", "-ldflags=-s -w", programPackage+"@"+testVersion)
	checkModuleZip(t, filepath.Join(cache, "cache", "download", modulePath, "@v", testVersion+".zip"), testVersion)

	h := installed{t, filepath.Join(bin, "holdfast")}
	require.Contains(t, h.succeed("--version"), "holdfast "+testVersion+" (")
	h.checkWithoutSource()
	addresses := freeAddresses(t, 3)
	peers := fmt.Sprintf("1=%s,2=%s,3=%s", addresses[0], addresses[1], addresses[2])
	for i := range addresses {
		h.start("server", "--id", fmt.Sprint(i+1), "--peers", peers, "--cluster", "mine", "--data", t.TempDir())
	}
	h.writeKey(addresses)
}

// checkModuleZip checks that a proxy would accept the module, and that it has every embedded file.
// The compiler does not notice if only some files of an embedded directory are missing.
func checkModuleZip(t *testing.T, path, version string) {
	_, err := modzip.CheckZip(module.Version{Path: modulePath, Version: version}, path)
	require.NoError(t, err)
	z, err := zip.OpenReader(path)
	require.NoError(t, err)
	defer z.Close()
	const format = `{{range .EmbedFiles}}{{$.ImportPath}}/{{.}}{{"\n"}}{{end}}`
	embedded := 0
	for line := range strings.Lines(run(t, sourceTree, nil, "go", "list", "-deps", "-f", format, programPackage)) {
		if name, ours := strings.CutPrefix(strings.TrimSpace(line), modulePath+"/"); ours {
			_, err := fs.Stat(z, modulePath+"@"+version+"/"+name)
			require.NoError(t, err, "the module lacks an embedded file")
			embedded++
		}
	}
	require.NotZero(t, embedded)
}
