package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/goreleaser/nfpm/v2/files"
)

// file is a file of a release, with its path in each format. A format whose path is empty does not
// have the file.
type file struct {
	archive, deb, rpm string
	// kind is one of nfpm's content types; the default is a plain file.
	kind       string
	executable bool
	data       []byte
}

func (f file) mode() fs.FileMode {
	if f.executable {
		return 0o755
	}
	return 0o644
}

// everywhere returns a file that has the same path in both packages.
func everywhere(archive, installed string) file {
	return file{archive: archive, deb: installed, rpm: installed}
}

func (f file) of(kind string) file {
	f.kind = kind
	return f
}

func (f file) with(data []byte) file {
	f.data = data
	return f
}

// source is a file that is copied from a path in the source tree.
type source struct {
	path string
	file
}

func unit(name string) source {
	return source{"deploy/systemd/" + name, everywhere("systemd/"+name, "/usr/lib/systemd/system/"+name)}
}

var linuxSources = []source{
	unit("holdfast.service"), unit("holdfast-backup.service"), unit("holdfast-backup.timer"),
	{"deploy/systemd/holdfast.yaml", everywhere("systemd/holdfast.yaml", "/etc/holdfast/holdfast.yaml").of(files.TypeConfigNoReplace)},
	{"deploy/dist/files/needrestart.conf", everywhere("", "/etc/needrestart/conf.d/holdfast.conf").of(files.TypeConfigNoReplace)},
	{"deploy/dist/files/lintian-overrides", file{deb: "/usr/share/lintian/overrides/holdfast"}},
}

var sharedSources = []source{
	{"LICENSE", file{archive: "LICENSE", rpm: "/usr/share/licenses/holdfast/LICENSE", kind: files.TypeRPMLicense}},
	{"deploy/dist/files/copyright", file{deb: docDir + "/copyright"}},
	{"kv/kvpb/storepb/holdfast.proto", everywhere("holdfast.proto", "/usr/share/holdfast/holdfast.proto")},
}

// completions has the completion script of each shell.
var completions = []struct {
	shell string
	file
}{
	{"bash", everywhere("completions/holdfast.bash", "/usr/share/bash-completion/completions/holdfast")},
	{"zsh", file{archive: "completions/_holdfast", deb: "/usr/share/zsh/vendor-completions/_holdfast", rpm: "/usr/share/zsh/site-functions/_holdfast"}},
	{"fish", everywhere("completions/holdfast.fish", "/usr/share/fish/vendor_completions.d/holdfast.fish")},
}

func readSources(root string, sources []source) ([]file, error) {
	var list []file
	for _, s := range sources {
		data, err := os.ReadFile(filepath.Join(root, s.path))
		if err != nil {
			return nil, err
		}
		list = append(list, s.with(data))
	}
	return list, nil
}

// docDir is where the packages install documentation.
const docDir = "/usr/share/doc/holdfast"

// sharedFiles returns the files that are the same for all platforms.
func (b *builder) sharedFiles() ([]file, error) {
	manual, err := b.manual()
	if err != nil {
		return nil, err
	}
	list, err := readSources(b.root, sharedSources)
	if err != nil {
		return nil, err
	}
	list = append(list, manual...)
	for _, c := range completions {
		script, err := b.generate("completion", c.shell)
		if err != nil {
			return nil, err
		}
		list = append(list, c.with(script))
	}
	pages, err := b.manPages()
	changelog := fmt.Appendf(nil, "holdfast (%s-%s) unstable; urgency=medium\n\n  * Package Holdfast %s.\n\n -- %s  %s\n",
		b.release.packageVersion(), packageRevision, b.release.version, maintainer, b.release.time.Format("Mon, 02 Jan 2006 15:04:05 -0700"))
	return append(append(list, pages...), file{deb: docDir + "/changelog.Debian.gz", data: compress(changelog)}), err
}

func (b *builder) manPages() ([]file, error) {
	dir := filepath.Join(b.work, "man")
	if _, err := b.generate("man", dir); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	var list []file
	for _, e := range entries {
		page, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return nil, err
		}
		list = append(list, file{archive: "man/man1/" + e.Name(), data: page},
			everywhere("", "/usr/share/man/man1/"+e.Name()+".gz").with(compress(page)))
	}
	return list, err
}

// platformFiles returns the program for a platform, and the other files that are specific to it.
func (b *builder) platformFiles(p platform) ([]file, error) {
	built, err := b.program(p)
	if err != nil {
		return nil, err
	}
	program := everywhere("holdfast", "/usr/bin/holdfast")
	program.executable = true
	if program.data, err = os.ReadFile(built); err != nil {
		return nil, err
	}
	notices, err := b.notices(p)
	if err != nil {
		return nil, err
	}
	list := []file{program, {
		archive: "THIRD_PARTY_LICENSES", deb: docDir + "/THIRD_PARTY_LICENSES",
		rpm: "/usr/share/licenses/holdfast/THIRD_PARTY_LICENSES", data: notices,
	}}
	if p.os != "linux" {
		return list, nil
	}
	linux, err := readSources(b.root, linuxSources)
	return append(list, linux...), err
}
