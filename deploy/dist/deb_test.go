package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var distDir = flag.String("dist", "", "`directory` with the results of make dist (default: build them for this machine, with cgo if it is enabled)")

// built returns a directory with a release for this machine.
func built(t *testing.T) string {
	if *distDir != "" {
		return *distDir
	}
	t.Setenv("SOURCE_DATE_EPOCH", "1700000000")
	o := options{root: sourceTree, out: t.TempDir(), version: "v1.2.3-rc.1", platforms: []platform{host}, ambient: true, log: t.Output()}
	require.NoError(t, o.run())
	return o.out
}

// only returns the one file that matches a pattern.
func only(t *testing.T, pattern ...string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(pattern...))
	require.NoError(t, err)
	require.Len(t, found, 1, pattern)
	return found[0]
}

// execStart returns the command line of a unit in the package that was unpacked at root.
func execStart(t *testing.T, root, unit string) []string {
	line := regexp.MustCompile(`(?m)^ExecStart=(.*)$`).FindStringSubmatch(readFile(t, root+"/usr/lib/systemd/system/"+unit))
	require.NotNil(t, line)
	return strings.Fields(line[1])
}

// below prefixes the absolute paths among args with root.
func below(root string, args []string) []string {
	var out []string
	for _, arg := range args {
		if filepath.IsAbs(arg) {
			arg = root + arg
		}
		out = append(out, arg)
	}
	return out
}

// Goal: the deb has all that a cluster needs. Method: unpack it outside the source tree, edit the
// configuration as docs/start/install.md says, and run the command lines of the units. Each node
// has a directory in place of its machine's root.
func TestClusterRunsFromTheDeb(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the deb is for Linux")
	}
	need(t, "dpkg-deb")
	dist, root := built(t), t.TempDir()
	run(t, dist, nil, "sha256sum", "--check", "--strict", checksumFile)
	run(t, "", nil, "dpkg-deb", "--extract", only(t, dist, "*_"+host.arch+".deb"), root)
	server := execStart(t, root, "holdfast.service")
	h := installed{t, root + server[0]}

	tarball := only(t, dist, "*_linux_"+host.arch+".tar.gz")
	version := "v" + strings.Split(filepath.Base(tarball), "_")[1]
	require.Equal(t, version+"\n", h.succeed("--version", "-o", "raw"))
	checkArchive(t, tarball, h.program)
	checkDocumentation(t, root)
	h.checkWithoutSource()

	addresses := freeAddresses(t, 6)
	for i := range 3 {
		machine := t.TempDir()
		settings := strings.NewReplacer(
			"node1.example.com:7001", addresses[0], "node2.example.com:7001", addresses[1], "node3.example.com:7001", addresses[2],
			"0.0.0.0:7001", addresses[i], "127.0.0.1:7002", addresses[3+i], "/var/lib/", machine+"/var/lib/",
		).Replace(readFile(t, root+"/etc/holdfast/holdfast.yaml"))
		require.NotRegexp(t, `(?m)^[^#\n]*:700\d`, settings, "all addresses must be the test's own")
		args := below(machine, server[1:])

		writeFile(t, machine+"/etc/holdfast/holdfast.yaml", settings)
		code, out := h.run(args...)
		require.Equal(t, 64, code, "without an ID the node must fail, and systemd must not restart it: %s", out)

		writeFile(t, machine+"/etc/holdfast/holdfast.yaml", strings.Replace(settings, "# id: 1", fmt.Sprint("id: ", i+1), 1))
		h.start(args...)
	}
	h.writeKey(addresses[:3])
	backup := below(root, execStart(t, root, "holdfast-backup.service")[1:])
	writeFile(t, root+"/var/lib/holdfast-backup/.keep", "") // StateDirectory
	h.succeed(append(backup, "--endpoints", addresses[0])...)
}

// checkArchive checks that an archive has the given program, and its other parts.
func checkArchive(t *testing.T, tarball, program string) {
	dir := t.TempDir()
	run(t, "", nil, "tar", "-xzf", tarball, "-C", dir)
	dir = filepath.Join(dir, strings.TrimSuffix(filepath.Base(tarball), ".tar.gz"))
	run(t, "", nil, "cmp", program, dir+"/holdfast")
	installed{t, dir + "/holdfast"}.succeed("--version")
	for _, name := range []string{"LICENSE", "THIRD_PARTY_LICENSES", "systemd/holdfast.service", "man/man1/holdfast.1", "completions/_holdfast", "docs/start/install.md"} {
		require.FileExists(t, filepath.Join(dir, name))
	}
}

func checkDocumentation(t *testing.T, root string) {
	require.Contains(t, run(t, "", nil, "gzip", "-dc", root+"/usr/share/man/man1/holdfast-server.1.gz"), "--peers")
	for _, c := range completions {
		require.Contains(t, readFile(t, root+c.deb), "__complete", c.shell)
	}
	for _, name := range []string{"docs/start/install.md", "docs/runbooks/disk-full.md", "docs/img/cluster.svg"} {
		require.FileExists(t, filepath.Join(root, docDir, name))
	}
	require.Contains(t, readFile(t, root+docDir+"/deploy/monitoring/rules.yml"), "alert: HoldfastNodeDown")
	pages, err := filepath.Glob(root + docDir + "/docs/*/*.md")
	require.NoError(t, err)
	links := 0
	for _, page := range append(pages, root+docDir+"/docs/README.md") {
		for _, link := range relativeLink.FindAllStringSubmatch(readFile(t, page), -1) {
			_, err := os.Stat(filepath.Join(filepath.Dir(page), link[1]))
			require.NoError(t, err, page)
			links++
		}
	}
	require.Greater(t, links, 500)
	notices := readFile(t, root+"/usr/share/doc/holdfast/THIRD_PARTY_LICENSES")
	require.Regexp(t, `=== Go =+\n\nCopyright`, notices)
	require.Regexp(t, `=== github.com/cockroachdb/pebble/v2 \S+ =+\n\nCopyright`, notices)
}
