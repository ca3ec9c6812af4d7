package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	allPlatforms = "linux/amd64 linux/arm64 darwin/amd64 darwin/arm64"
	checksumFile = "SHA256SUMS"
)

// options say what to build.
type options struct {
	// root is the source tree, and out the directory for the results.
	root, out string
	// version is empty for a version that is derived from the commit.
	version   string
	platforms []platform
	// ambient builds with the environment's Go settings instead of those of a release. Tests use
	// it to share the build cache with `go build`.
	ambient bool
	log     io.Writer
}

func main() {
	o := options{log: os.Stderr}
	flag.StringVar(&o.root, "root", "../..", "source tree")
	flag.StringVar(&o.out, "out", "../../dist", "directory for the results")
	flag.StringVar(&o.version, "version", "", "version, such as v1.2.3 (default: from git)")
	platforms := flag.String("platforms", "", "platforms to build for (default: "+allPlatforms+")")
	flag.Parse()
	var err error
	if o.platforms, err = parsePlatforms(*platforms); err == nil {
		err = o.run()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

// run builds everything before it changes the output directory.
func (o *options) run() error {
	r, err := identify(o.root, o.version)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "holdfast-dist-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	b := &builder{options: o, release: r, work: work}
	shared, err := b.sharedFiles()
	if err != nil {
		return err
	}
	results := map[string][]byte{}
	for _, p := range o.platforms {
		own, err := b.platformFiles(p)
		if err != nil {
			return err
		}
		if err := pack(results, r, p, append(own, shared...), o.root); err != nil {
			return fmt.Errorf("packaging for %s: %w", p, err)
		}
	}
	return o.publish(results)
}

// pack adds the archive and the packages of a platform to results. root is the source tree.
func pack(results map[string][]byte, r release, p platform, contents []file, root string) error {
	name := fmt.Sprintf("holdfast_%s_%s_%s", strings.TrimPrefix(r.version, "v"), p.os, p.arch)
	data, err := archive(name, contents, r.time)
	if err != nil {
		return err
	}
	results[name+".tar.gz"] = data
	if p.os != "linux" {
		return nil
	}
	for _, format := range []string{"deb", "rpm"} {
		name, data, err := linuxPackage(format, r, p, contents, root)
		if err != nil {
			return err
		}
		results[name] = data
	}
	return nil
}

// publish writes the results and their checksums, in place of those of the previous run.
func (o *options) publish(results map[string][]byte) error {
	if err := os.MkdirAll(o.out, 0o755); err != nil {
		return err
	}
	if err := removePrevious(o.out); err != nil {
		return err
	}
	var sums []byte
	for _, name := range slices.Sorted(maps.Keys(results)) {
		if err := os.WriteFile(filepath.Join(o.out, name), results[name], 0o644); err != nil {
			return err
		}
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(results[name]), name)
		fmt.Fprintln(o.log, "wrote", filepath.Join(o.out, name))
	}
	return os.WriteFile(filepath.Join(o.out, checksumFile), sums, 0o644)
}

// removePrevious removes the files that the checksum file in dir lists, and no others.
func removePrevious(dir string) error {
	sums, err := os.ReadFile(filepath.Join(dir, checksumFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for line := range strings.Lines(string(sums)) {
		_, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		if strings.HasPrefix(name, "holdfast") && name == filepath.Base(name) {
			if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
				return err
			}
		}
	}
	return err
}
