package schedule

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfastdb/holdfast/internal/overlay"
)

// NewCompiler is like overlay.NewCompiler, for programs that can follow a schedule. more has
// further files for the overlay, and may be nil.
func NewCompiler(ctx context.Context, dir, scratch string, more map[string]string) (overlay.Compiler, error) {
	return newCompiler(ctx, dir, scratch, more, "seeded", scheduler)
}

// NewProcessCompiler is like NewCompiler, for programs that also simulate processes.
func NewProcessCompiler(ctx context.Context, dir, scratch string) (overlay.Compiler, error) {
	return newCompiler(ctx, dir, scratch, nil, "seeded,simulated", scheduler, processes)
}

func newCompiler(ctx context.Context, dir, scratch string, more map[string]string, tags string, patches ...patch) (overlay.Compiler, error) {
	root, files, err := editToolchain(ctx, dir, patches...)
	if err != nil {
		return overlay.Compiler{}, err
	}
	for path, text := range more {
		files[path] = text
	}
	compiler, err := overlay.NewCompiler(dir, scratch, files)
	compiler.Tags = tags
	compiler.GOROOT = root
	return compiler, err
}

// Check returns an error if the Go toolchain that builds the module in dir cannot follow schedules.
func Check(ctx context.Context, dir string) error {
	_, _, err := editToolchain(ctx, dir, scheduler)
	return err
}

// editToolchain returns the GOROOT of the toolchain that builds the module in dir, and its edited
// and added files by their paths.
func editToolchain(ctx context.Context, dir string, patches ...patch) (root string, files map[string]string, err error) {
	t, err := findToolchain(ctx, dir)
	if err != nil {
		return "", nil, err
	}
	files = make(map[string]string)
	for _, p := range patches {
		if err := p.apply(files, t.release, filepath.Join(t.root, "src")); err != nil {
			return "", nil, fmt.Errorf("schedules work with %s, but not with %s: %w; "+
				"set GOTOOLCHAIN to one of those, or adapt the edits in internal/schedule", releases, t.release, err)
		}
	}
	return t.root, files, nil
}

// apply changes the contents of files, which it reads from the source directory of a release
// unless an earlier patch has changed them.
func (p patch) apply(files map[string]string, release, source string) error {
	for name, embedded := range p.added {
		text, err := addedFiles.ReadFile("added/" + embedded)
		if err != nil {
			return err
		}
		files[filepath.Join(source, name)] = string(text)
	}
	for _, e := range p.edits {
		if !e.appliesTo(release) {
			continue
		}
		path := filepath.Join(source, e.file)
		text, known := files[path]
		if !known {
			original, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			text = string(original)
		}
		occurrences := strings.Count(text, e.old)
		if occurrences == 0 || (occurrences > 1 && !e.all) {
			return fmt.Errorf("%q occurs %d times in %s", e.old, occurrences, e.file)
		}
		files[path] = strings.ReplaceAll(text, e.old, strings.ReplaceAll(e.new, "@", e.old))
	}
	return nil
}
