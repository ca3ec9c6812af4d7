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
	t, err := findToolchain(ctx, dir)
	if err != nil {
		return overlay.Compiler{}, err
	}
	files, err := t.editedFiles()
	if err != nil {
		return overlay.Compiler{}, err
	}
	for path, text := range more {
		files[path] = text
	}
	compiler, err := overlay.NewCompiler(dir, scratch, files)
	compiler.Tags = "seeded"
	compiler.GOROOT = t.root
	return compiler, err
}

// Check returns an error if the Go toolchain that builds the module in dir cannot follow schedules.
func Check(ctx context.Context, dir string) error {
	t, err := findToolchain(ctx, dir)
	if err != nil {
		return err
	}
	_, err = t.editedFiles()
	return err
}

// editedFiles returns the edited and the added files of the toolchain, by their paths.
func (t toolchain) editedFiles() (map[string]string, error) {
	files, err := apply(edits, t.release, filepath.Join(t.root, "src"))
	if err != nil {
		return nil, fmt.Errorf("schedules work with %s, but not with %s: %w; set GOTOOLCHAIN to one of those, or adapt internal/schedule/edits.go", releases, t.release, err)
	}
	return files, nil
}

// apply returns the contents of the edited and the added files below the source directory of a
// release.
func apply(edits []edit, release, source string) (map[string]string, error) {
	files := make(map[string]string)
	for name, text := range added {
		files[filepath.Join(source, name)] = text
	}
	for _, e := range edits {
		if !e.appliesTo(release) {
			continue
		}
		path := filepath.Join(source, e.file)
		text, known := files[path]
		if !known {
			original, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			text = string(original)
		}
		occurrences := strings.Count(text, e.old)
		if occurrences == 0 || (occurrences > 1 && !e.all) {
			return nil, fmt.Errorf("%q occurs %d times in %s", e.old, occurrences, e.file)
		}
		files[path] = strings.ReplaceAll(text, e.old, strings.ReplaceAll(e.new, "@", e.old))
	}
	return files, nil
}
