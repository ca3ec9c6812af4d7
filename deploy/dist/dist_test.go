package main

import (
	"debug/buildinfo"
	"debug/elf"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The full `make dist` has a program without cgo for each platform, and both packages for Linux.
func TestDistHasEveryPlatform(t *testing.T) {
	if *distDir == "" {
		t.Skip("it needs the results of `make dist` in -dist; the nightly run has them")
	}
	platforms, err := parsePlatforms(os.Getenv("PLATFORMS")) // as for `make dist`
	require.NoError(t, err)
	for _, p := range platforms {
		dir := t.TempDir()
		run(t, "", nil, "tar", "-xzf", only(t, *distDir, "*_"+p.os+"_"+p.arch+".tar.gz"), "-C", dir)
		program := only(t, dir, "*", "holdfast")
		info, err := buildinfo.ReadFile(program)
		require.NoError(t, err)
		for key, value := range map[string]string{"GOOS": p.os, "GOARCH": p.arch, "CGO_ENABLED": "0", "-trimpath": "true"} {
			require.Contains(t, info.Settings, debug.BuildSetting{Key: key, Value: value})
		}
		if p.os != "linux" {
			continue
		}
		f, err := elf.Open(program)
		require.NoError(t, err)
		require.Nil(t, f.Section(".interp"), "the program must be linked statically")
		require.NoError(t, f.Close())
		rpmArch := strings.NewReplacer("amd64", "x86_64", "arm64", "aarch64").Replace(p.arch)
		for _, pattern := range []string{"*_" + p.arch + ".deb", "*." + rpmArch + ".rpm"} {
			require.Contains(t, readFile(t, filepath.Join(*distDir, checksumFile)), filepath.Base(only(t, *distDir, pattern)))
		}
	}
}
