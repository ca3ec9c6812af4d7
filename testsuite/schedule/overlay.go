package schedule

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/holdfastdb/holdfast/testsuite/mutants/overlay"
)

// NewCompiler is like overlay.NewCompiler, for programs that can follow a schedule. more has
// further files for the overlay, and may be nil.
func NewCompiler(ctx context.Context, dir, scratch string, more map[string]string) (overlay.Compiler, error) {
	files, err := Files(ctx, dir)
	if err != nil {
		return overlay.Compiler{}, err
	}
	for path, text := range more {
		files[path] = text
	}
	compiler, err := overlay.NewCompiler(dir, scratch, files)
	compiler.Tags = "seeded"
	return compiler, err
}

// Files returns the edited and the added files of the Go installation that builds the module at
// root, by their paths.
func Files(ctx context.Context, root string) (map[string]string, error) {
	cmd := exec.CommandContext(ctx, "go", "env", "GOROOT", "GOVERSION", "GOMODCACHE")
	cmd.Dir = root
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("a schedule needs the go command: %w", err)
	}
	values := strings.Split(strings.ReplaceAll(string(out), "\r", ""), "\n")
	goRoot, version, moduleCache := values[0], values[1], values[2]
	if moduleCache != "" && strings.HasPrefix(goRoot, moduleCache) {
		return nil, fmt.Errorf("a schedule needs an installation of %s, because the go command does not replace the files of a toolchain that it has downloaded", goVersion)
	}
	files, err := apply(edits, filepath.Join(goRoot, "src"))
	if err != nil {
		return nil, fmt.Errorf("schedules are written for %s, and do not work with %s: %w; use %[1]s, or adapt testsuite/schedule/edits.go", goVersion, version, err)
	}
	return files, nil
}

// apply returns the contents of the edited and the added files below a source directory.
func apply(edits []edit, source string) (map[string]string, error) {
	files := make(map[string]string)
	for name, text := range added {
		files[filepath.Join(source, name)] = text
	}
	for _, e := range edits {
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
