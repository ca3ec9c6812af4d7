package mutants

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"

	"github.com/holdfastdb/holdfast/testsuite/mutants/overlay"
	"github.com/holdfastdb/holdfast/testsuite/schedule"
	"github.com/holdfastdb/holdfast/testsuite/subprocess"
)

const hunterPackage = "./testsuite/mutants/hunter"

// Builder builds programs that contain the whole catalogue, with each bug behind a switch. All
// selections of bugs share one overlay, so the go command compiles it once. It is safe for
// concurrent use.
type Builder struct {
	// root is the source tree; dir holds the overlay and the programs.
	root, dir string
	// files are the changed files, and overlay is their argument of the go command's -overlay flag.
	files   map[string]string
	overlay string
	// broken has the error of each mutant that was left out because its edits do not apply.
	broken map[string]error

	mu     sync.Mutex
	builds map[string]func() (string, error)
}

// NewBuilder applies the edits of mutants to copies of the files in the source tree at root. The
// caller must close the Builder.
func NewBuilder(root string, all []Mutant) (*Builder, error) {
	if _, err := os.Stat(filepath.Join(root, hunterPackage)); err != nil {
		return nil, fmt.Errorf("planting bugs requires the source tree; run this in a clone of the repository, or set --root: %w", err)
	}
	o, err := overlay.New(root)
	if err != nil {
		return nil, err
	}
	b := &Builder{root: o.Root(), broken: make(map[string]error), builds: make(map[string]func() (string, error))}
	for i := range all {
		if err := o.Add(all[i].ID, all[i].Edits); err != nil {
			b.broken[all[i].ID] = fmt.Errorf("mutant %s: %w", all[i].ID, err)
		}
	}
	if b.dir, err = os.MkdirTemp("", "holdfast-mutants-"); err != nil {
		return nil, err
	}
	b.files = o.Files()
	if b.overlay, err = overlay.Write(b.dir, b.files); err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// Close removes the overlay and the programs.
func (b *Builder) Close() { _ = os.RemoveAll(b.dir) }

// Check returns an error if a mutant is missing from the programs because its edits do not apply
// (MUT-1).
func (b *Builder) Check(m *Mutant) error { return b.broken[m.ID] }

// Environ returns the environment in which a program runs with the mutant switched on, or with no
// mutant if m is nil. The caller's schedule does not apply to it.
func Environ(m *Mutant) []string {
	id := ""
	if m != nil {
		id = m.ID
	}
	return append(os.Environ(), overlay.SwitchVariable+"="+id, schedule.Variable+"=")
}

// Build builds the command in pkg with all bugs, and writes it to the file at program.
func (b *Builder) Build(ctx context.Context, pkg, program string) error {
	return b.build(ctx, pkg, program, "-overlay="+b.overlay)
}

// build builds a command. Unlike `go build`, `go run` keeps the linked program in the build cache,
// so a second build is immediate. With -exec=cp it copies the program instead of running it.
func (b *Builder) build(ctx context.Context, pkg, program string, flags ...string) error {
	if runtime.GOOS == "windows" {
		return b.goCommand(ctx, pkg, "build", append(flags, "-o", program, pkg)...)
	}
	return b.goCommand(ctx, pkg, "run", append(flags, "-exec=cp", pkg, program)...)
}

// planted returns the command in a package, built with all bugs.
func (b *Builder) planted(ctx context.Context, pkg string) (string, error) {
	return b.once("command "+pkg, func(program string) error { return b.Build(ctx, pkg, program) })
}

// cleanHunter returns the hunter that is built from the unchanged source.
func (b *Builder) cleanHunter(ctx context.Context) (string, error) {
	return b.once("clean hunter", func(program string) error { return b.build(ctx, hunterPackage, program) })
}

// runner returns the program for in-process runs, built with all bugs.
func (b *Builder) runner(ctx context.Context) (string, error) {
	return b.once("runner", func(program string) error {
		flags, err := b.scheduleFlags(ctx)
		if err != nil {
			return err
		}
		return b.build(ctx, subprocess.RunnerPackage, program, flags...)
	})
}

// tests returns the test binary of a package with all bugs.
func (b *Builder) tests(ctx context.Context, pkg string) (string, error) {
	return b.once(pkg, func(program string) (err error) {
		flags := []string{"-overlay=" + b.overlay}
		if hasSchedules(pkg) {
			if flags, err = b.scheduleFlags(ctx); err != nil {
				return err
			}
		}
		return b.goCommand(ctx, pkg, "test", append(flags, "-c", "-vet=off", "-o", program, pkg)...)
	})
}

// scheduleFlags returns the flags for a program that has all bugs and can follow a schedule.
func (b *Builder) scheduleFlags(ctx context.Context) ([]string, error) {
	dir, err := os.MkdirTemp(b.dir, "schedule-")
	if err != nil {
		return nil, err
	}
	return schedule.Flags(ctx, b.root, dir, b.files)
}

// once builds a program when it is first asked for, and returns its path.
func (b *Builder) once(name string, build func(program string) error) (string, error) {
	b.mu.Lock()
	result := b.builds[name]
	if result == nil {
		program := filepath.Join(b.dir, fmt.Sprintf("program-%d.exe", len(b.builds))) // Windows needs the suffix
		result = sync.OnceValues(func() (string, error) { return program, build(program) })
		b.builds[name] = result
	}
	b.mu.Unlock()
	return result()
}

func (b *Builder) goCommand(ctx context.Context, pkg, verb string, args ...string) error {
	// Linking is much faster without debug information.
	cmd := exec.CommandContext(ctx, "go", append([]string{verb, "-ldflags=-s -w"}, args...)...)
	cmd.Dir = b.root
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("cannot build %s (an error in file.go[ID] is in the edits of that mutant): %w\n%s", pkg, err, out)
	}
	return nil
}
