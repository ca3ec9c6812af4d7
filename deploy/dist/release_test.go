package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVersionFollowsTheRepository(t *testing.T) {
	need(t, "git")
	t.Setenv("SOURCE_DATE_EPOCH", "")
	dir := t.TempDir()
	inRepository := func(args ...string) { run(t, dir, gitEnv, "git", args...) }
	expect := func(version, forPackages string) {
		t.Helper()
		r, err := identify(dir, "")
		require.NoError(t, err)
		require.Regexp(t, "^"+version+"$", r.version)
		require.Regexp(t, "^"+forPackages+"$", r.packageVersion())
	}
	inRepository("init", "--quiet")
	_, err := identify(dir, "v1.0.0")
	require.ErrorContains(t, err, "set VERSION and SOURCE_DATE_EPOCH")

	inRepository("commit", "--allow-empty", "--message=first")
	expect(`v0\.0\.0-20260102030405-\w{12}`, `0\.0\.0~20260102030405\.\w{12}`)
	inRepository("tag", "v1.2.3-rc.1")
	expect(`v1\.2\.3-rc\.1`, `1\.2\.3~rc\.1`)
	inRepository("tag", "v1.2.3")
	inRepository("tag", "v9")
	expect(`v1\.2\.3`, `1\.2\.3`)
	inRepository("commit", "--allow-empty", "--message=second")
	writeFile(t, dir+"/new", "")
	expect(`v1\.2\.4-0\.20260102030405-\w{12}\+dirty`, `1\.2\.4~0\.20260102030405\.\w{12}\+dirty`)

	r, err := identify(dir, "2.0.0")
	require.NoError(t, err)
	require.Equal(t, "v2.0.0", r.version)
	for _, bad := range []string{"v1.2", "latest", "v1.2.3 -X a=b", "v1.2.3/.."} {
		_, err := identify(dir, bad)
		require.ErrorContains(t, err, "must be a semantic version", bad)
	}
}

func TestPlatformsAreChecked(t *testing.T) {
	all, err := parsePlatforms(" ")
	require.NoError(t, err)
	require.Len(t, all, 4)
	some, err := parsePlatforms("linux/arm64, darwin/amd64")
	require.NoError(t, err)
	require.Equal(t, []platform{{"linux", "arm64"}, {"darwin", "amd64"}}, some)
	_, err = parsePlatforms("linux")
	require.ErrorContains(t, err, "use any of linux/amd64")
}
