package planted

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/holdfastdb/holdfast/internal/overlay"
	"github.com/holdfastdb/holdfast/internal/schedule"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/subprocess"
)

// HunterPackage is the command that carries out a Task in the simulation.
const HunterPackage = "./testsuite/bugs/planted/hunter"

// Builder builds programs that contain the whole catalogue, with each bug behind a switch. All
// selections of bugs share one overlay, so the go command compiles it once. It is safe for
// concurrent use.
type Builder struct {
	// root is the source tree; dir holds the overlay and the programs.
	root, dir string
	// files are the changed files, and compiler builds with them.
	files    map[string]string
	compiler overlay.Compiler
	// broken has the error of each mutant that was left out because its edits do not apply.
	broken map[string]error

	mu     sync.Mutex
	builds map[string]func() (string, error)
}

// NewBuilder applies the edits of mutants to copies of the files in the source tree at root. The
// caller must close the Builder.
func NewBuilder(root string, all []Mutant) (*Builder, error) {
	if _, err := os.Stat(filepath.Join(root, HunterPackage)); err != nil {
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
	if b.compiler, err = overlay.NewCompiler(b.root, b.dir, b.files); err != nil {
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
	return b.compiler.BuildCommand(ctx, pkg, program)
}

// Compile checks that the edits of mutants apply, and compiles the packages that they edit.
func (b *Builder) Compile(ctx context.Context, all []Mutant) error {
	var packages []string
	for i := range all {
		if err := b.Check(&all[i]); err != nil {
			return err
		}
		for _, e := range all[i].Edits {
			packages = append(packages, "./"+e.Package)
		}
	}
	slices.Sort(packages)
	return b.compiler.Compile(ctx, slices.Compact(packages))
}

// planted returns the command in a package, built with all bugs.
func (b *Builder) planted(ctx context.Context, pkg string) (string, error) {
	return b.once("command "+pkg, func(program string) error { return b.Build(ctx, pkg, program) })
}

// cleanHunter returns the hunter that is built from the unchanged source.
func (b *Builder) cleanHunter(ctx context.Context) (string, error) {
	return b.once("clean hunter", func(program string) error {
		return overlay.Compiler{Dir: b.root}.BuildCommand(ctx, HunterPackage, program)
	})
}

// runner returns the program for in-process runs, built with all bugs.
func (b *Builder) runner(ctx context.Context) (string, error) {
	return b.once("runner", func(program string) error {
		compiler, err := b.scheduleCompiler(ctx)
		if err != nil {
			return err
		}
		return compiler.BuildCommand(ctx, subprocess.RunnerPackage, program)
	})
}

// tests returns the test binary of a package with all bugs.
func (b *Builder) tests(ctx context.Context, pkg string) (string, error) {
	return b.once(pkg, func(program string) (err error) {
		compiler := b.compiler
		if hasSchedules(pkg) {
			if compiler, err = b.scheduleCompiler(ctx); err != nil {
				return err
			}
		}
		return compiler.BuildTests(ctx, pkg, program)
	})
}

// scheduleCompiler returns the compiler of programs that have all bugs and can follow a schedule.
func (b *Builder) scheduleCompiler(ctx context.Context) (overlay.Compiler, error) {
	dir, err := os.MkdirTemp(b.dir, "schedule-")
	if err != nil {
		return overlay.Compiler{}, err
	}
	return schedule.NewCompiler(ctx, b.root, dir, b.files)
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
