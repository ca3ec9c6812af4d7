package main

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

const (
	maintainer      = "The Holdfast authors <holdfastdb@users.noreply.github.com>"
	packageRevision = "1"
	description     = "Sharded, linearizable key-value store\n" +
		"Holdfast is a distributed key-value store with transactions, watches, leases\n" +
		"and locks. This package contains the server, the command line, and systemd\n" +
		"units for a node and for hourly backups."
)

// linuxPackage returns the file name and the content of a package. format is "deb" or "rpm", and
// root is the source tree.
func linuxPackage(format string, r release, p platform, contents []file, root string) (string, []byte, error) {
	staging, err := os.MkdirTemp("", "holdfast-package-")
	if err != nil {
		return "", nil, err
	}
	defer os.RemoveAll(staging)
	info := packageInfo(r, p, filepath.Join(root, "deploy", "dist", "files"))
	if info.Contents, err = stage(staging, format, r, contents); err != nil {
		return "", nil, err
	}
	var packager nfpm.Packager = deb.Default
	info.Depends = []string{"passwd"}
	if format == "rpm" {
		packager, info.Depends = rpm.DefaultRPM, []string{"/usr/sbin/groupadd", "/usr/sbin/useradd"}
		// rpm removes only the directories that a package lists.
		for _, dir := range ownDirectories(contents) {
			info.Contents = append(info.Contents, &files.Content{Destination: dir, Type: files.TypeDir})
		}
	}
	var out bytes.Buffer
	name := packager.ConventionalFileName(nfpm.WithDefaults(info))
	err = packager.Package(info, &out)
	return name, out.Bytes(), err
}

// ownDirectories returns the directories of an rpm that no other package uses: those that are named
// holdfast, and those below them.
func ownDirectories(contents []file) []string {
	var dirs []string
	for _, f := range contents {
		for dir := path.Dir(f.rpm); strings.Contains(dir, "/holdfast"); dir = path.Dir(dir) {
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

func packageInfo(r release, p platform, scripts string) *nfpm.Info {
	return &nfpm.Info{
		Name: "holdfast", Arch: p.arch, Version: r.packageVersion(), VersionSchema: "none", Release: packageRevision,
		Section: "database", Priority: "optional", Maintainer: maintainer, Description: description,
		Homepage: "https://" + modulePath, License: "Apache-2.0", MTime: r.time, DisableGlobbing: true,
		Overridables: nfpm.Overridables{
			Scripts: nfpm.Scripts{
				PostInstall: filepath.Join(scripts, "postinstall.sh"),
				PreRemove:   filepath.Join(scripts, "preremove.sh"),
				PostRemove:  filepath.Join(scripts, "postremove.sh"),
			},
			RPM: nfpm.RPM{BuildHost: "localhost"}, // DIST-1
		},
	}
}

// stage writes the files of a format to dir, because nfpm reads them from disk.
func stage(dir, format string, r release, contents []file) (files.Contents, error) {
	var list files.Contents
	for i, f := range contents {
		destination := f.deb
		if format == "rpm" {
			destination = f.rpm
		}
		if destination == "" {
			continue
		}
		path := filepath.Join(dir, strconv.Itoa(i))
		if err := os.WriteFile(path, f.data, 0o600); err != nil {
			return nil, err
		}
		list = append(list, &files.Content{
			Source: path, Destination: destination, Type: f.kind, FileInfo: &files.ContentFileInfo{Mode: f.mode(), MTime: r.time},
		})
	}
	return list, nil
}
