package main

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var licenseName = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying|notice)([-_][\w-]+)?(\.txt|\.md)?$`)

// notices returns the licenses of the libraries in the program, most of which require that a binary
// comes with their text.
func (b *builder) notices(p platform) ([]byte, error) {
	const format = `{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}}={{.Dir}}{{end}}{{else}}Go={{.Root}}{{end}}`
	list, err := output(b.root, b.goEnv(p), "go", "list", "-buildvcs=false", "-deps", "-f", format, programPackage)
	if err != nil {
		return nil, err
	}
	dirs := map[string]string{}
	for line := range strings.Lines(string(list)) {
		if name, dir, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
			dirs[name] = dir
		}
	}
	var text []byte
	for _, name := range slices.Sorted(maps.Keys(dirs)) {
		licenses, err := licensesIn(dirs[name])
		if err != nil {
			return nil, err
		}
		if len(licenses) == 0 {
			fmt.Fprintf(b.log, "warning: %s has no license file in %s\n", name, dirs[name])
		}
		text = fmt.Appendf(text, "======== %s ========\n\n%s", name, licenses)
	}
	return text, nil
}

func licensesIn(dir string) ([]byte, error) {
	entries, err := os.ReadDir(dir)
	var text []byte
	for _, e := range entries {
		if e.IsDir() || !licenseName.MatchString(e.Name()) {
			continue
		}
		license, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return nil, err
		}
		text = fmt.Appendf(text, "%s\n\n", bytes.TrimRight(license, "\r\n"))
	}
	return text, err
}
