package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

var licenseName = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying|notice)([-_][\w-]+)?(\.txt|\.md)?$`)

// notices returns the licenses of the libraries in the program, most of which require that a binary
// comes with their text.
func (b *builder) notices(p platform) ([]byte, error) {
	dirs, err := b.libraries(p)
	if err != nil {
		return nil, err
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

// libraries returns the directory of each library in the program, by name: Go itself, other
// modules, and vendored files that are embedded together with a license.
func (b *builder) libraries(p platform) (map[string]string, error) {
	list, err := output(b.root, b.goEnv(p), "go", "list", "-buildvcs=false", "-deps", "-json=Root,Dir,Module,EmbedFiles", programPackage)
	if err != nil {
		return nil, err
	}
	dirs := map[string]string{}
	for packages := json.NewDecoder(bytes.NewReader(list)); packages.More(); {
		var pkg struct {
			Root, Dir  string
			EmbedFiles []string
			Module     struct{ Path, Version, Dir string }
		}
		if err := packages.Decode(&pkg); err != nil {
			return nil, err
		}
		switch m := pkg.Module; m.Path {
		case "":
			dirs["Go"] = pkg.Root
		case modulePath:
			for _, name := range pkg.EmbedFiles {
				if dir, base := filepath.Split(filepath.Join(pkg.Dir, name)); licenseName.MatchString(base) {
					dirs[filepath.Base(dir)] = dir
				}
			}
		default:
			dirs[m.Path+" "+m.Version] = m.Dir
		}
	}
	return dirs, nil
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
