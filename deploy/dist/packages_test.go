package main

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// packed returns the archive and the packages of a release without a program. extra is appended to
// the configuration file.
func packed(t *testing.T, version, extra string) map[string][]byte {
	contents, err := readSources(sourceTree, linuxSources)
	require.NoError(t, err)
	for i, f := range contents {
		if f.deb == "/etc/holdfast/holdfast.yaml" {
			contents[i].data = append(f.data, extra...)
		}
	}
	results := map[string][]byte{}
	require.NoError(t, pack(results, release{version: version, time: time.Unix(1700000000, 0)}, platform{"linux", "amd64"}, contents, sourceTree))
	return results
}

// DIST-1: packaging depends on neither the time nor temporary paths.
func TestPackagingIsReproducible(t *testing.T) {
	first := packed(t, "v1.2.3", "")
	time.Sleep(time.Second) // the formats store whole seconds
	require.Equal(t, first, packed(t, "v1.2.3", ""))
	require.Len(t, first, 3)
}

// A run replaces the results of the previous one, and leaves other files alone.
func TestPublishReplacesOnlyItsOwnFiles(t *testing.T) {
	o := options{out: t.TempDir(), log: t.Output()}
	writeFile(t, o.out+"/holdfast_notes", "mine")
	require.NoError(t, o.publish(map[string][]byte{"holdfast_1.deb": nil}))
	require.NoError(t, o.publish(map[string][]byte{"holdfast_2.deb": nil}))
	require.NoFileExists(t, o.out+"/holdfast_1.deb")
	require.FileExists(t, o.out+"/holdfast_2.deb")
	require.FileExists(t, o.out+"/holdfast_notes")
}

// DIST-2, DIST-3: dpkg installs, upgrades, removes and purges the package in a directory. The
// programs that would change this machine are replaced by scripts that record their calls.
func TestLifeCycleOfTheDeb(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the deb is for Linux")
	}
	need(t, "dpkg")
	root, dir := t.TempDir(), t.TempDir()
	calls := filepath.Join(dir, "calls")
	for _, name := range []string{"systemctl", "useradd", "groupadd"} {
		writeFile(t, filepath.Join(dir, "bin", name), "#!/bin/sh\necho "+name+` "$@" >>'`+calls+"'\n")
	}
	writeFile(t, dir+"/bin/getent", "#!/bin/sh\ntest -e '"+dir+"/user'\n")
	for _, path := range []string{"/var/lib/dpkg/updates", "/run/systemd/system"} {
		require.NoError(t, os.MkdirAll(root+path, 0o755))
	}
	dpkg := func(args ...string) (out, called string) {
		writeFile(t, calls, "")
		flags := []string{"--root=" + root, "--log=" + dir + "/log", "--force-script-chrootless,not-root,depends,architecture,confold"}
		out = run(t, dir, []string{"PATH=" + dir + "/bin:" + os.Getenv("PATH") + ":/usr/sbin:/sbin"}, "dpkg", append(flags, args...)...)
		return out, readFile(t, calls)
	}
	o := options{out: dir, log: t.Output()}

	require.NoError(t, o.publish(packed(t, "v1.0.0-rc.1", "")))
	out, called := dpkg("--install", "holdfast_1.0.0~rc.1-1_amd64.deb")
	require.Contains(t, out, "edit /etc/holdfast/holdfast.yaml")
	require.Contains(t, called, "useradd --system")
	require.NotRegexp(t, "start|enable", called)

	settings, data := root+"/etc/holdfast/holdfast.yaml", root+"/var/lib/holdfast/IDENTITY"
	writeFile(t, dir+"/user", "")
	writeFile(t, settings, "edited")
	writeFile(t, data, "data")
	require.NoError(t, o.publish(packed(t, "v1.0.0", "# a new default\n")))
	out, called = dpkg("--refuse-downgrade", "--install", "holdfast_1.0.0-1_amd64.deb")
	require.Contains(t, out, "still runs the previous version")
	require.Equal(t, "systemctl --system daemon-reload\nsystemctl is-active --quiet holdfast.service\n", called)
	require.Equal(t, "edited", readFile(t, settings))

	_, called = dpkg("--remove", "holdfast")
	require.Regexp(t, `(?m)^systemctl stop .*holdfast.service$`, called)
	require.NoFileExists(t, root+"/usr/lib/systemd/system/holdfast.service")
	require.FileExists(t, settings)
	dpkg("--purge", "holdfast")
	require.NoFileExists(t, settings)
	require.Equal(t, "data", readFile(t, data))
}
