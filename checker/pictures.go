package checker

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
)

// pictures writes the HTML pages of one check to a directory that outlives the test.
type pictures struct {
	t T
	// dir is created for the first picture.
	dir   string
	count int
}

// write writes one picture, and returns a line that says where it is or why there is none.
func (p *pictures) write(name string, draw func(io.Writer) error) string {
	return p.writeAll(func(dir string) ([]string, error) {
		p.count++
		path := filepath.Join(dir, fmt.Sprintf("%s-%03d.html", name, p.count))
		f, err := os.Create(path)
		if err != nil {
			return nil, err
		}
		if err := errors.Join(draw(f), f.Close()); err != nil {
			return nil, err
		}
		return []string{path}, nil
	})[0]
}

// writeAll returns a line for each picture that draw writes, and one for the picture at which it
// fails.
func (p *pictures) writeAll(draw func(dir string) ([]string, error)) (lines []string) {
	var paths []string
	var err error
	if p.dir == "" {
		// Each history has its own directory, because a test can have several histories.
		p.dir, err = os.MkdirTemp(keptArtifactDir(p.t), "checker-"+fileNameOfTest(p.t))
	}
	if err == nil {
		paths, err = draw(p.dir)
	}
	for _, path := range paths {
		lines = append(lines, "Picture: "+path)
	}
	if err != nil {
		lines = append(lines, fmt.Sprintf("The picture could not be written: %v", err))
	}
	return lines
}

// keptArtifactDir returns the artifact directory of a test, or "" if that directory would not
// survive the test. Without go test -artifacts, the package testing makes it a temporary directory.
func keptArtifactDir(t T) string {
	artifacts, ok := t.(interface{ ArtifactDir() string })
	if !ok {
		return ""
	}
	if _, fromTesting := t.(interface{ TempDir() string }); fromTesting {
		if f := flag.Lookup("test.artifacts"); f == nil || f.Value.String() != "true" {
			return ""
		}
	}
	return artifacts.ArtifactDir()
}

var unsafeInFileName = regexp.MustCompile(`[^A-Za-z0-9_]+`)

// fileNameOfTest returns the name of the test as a prefix for a file name, or "" if it has none.
func fileNameOfTest(t T) string {
	const maxBytes = 48
	named, ok := t.(interface{ Name() string })
	if !ok {
		return ""
	}
	name := unsafeInFileName.ReplaceAllString(named.Name(), "_")
	return name[:min(len(name), maxBytes)] + "-"
}
