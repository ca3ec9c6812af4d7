package simulate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"

	"github.com/holdfastdb/holdfast/internal/schedule"
)

// program is the tests of the current package, built with the edited runtime.
type program struct {
	// file has no name, so it disappears with this process.
	file    *os.File
	modules []module
}

func (p *program) path() string { return fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), p.file.Fd()) }

// packageDir is the directory in which the tests have begun. A test may leave it.
var packageDir, _ = os.Getwd()

// errOtherModules is wrapped by the error for a program that would test other code than was asked
// for.
var errOtherModules = errors.New("the simulation would be built from other modules than the test")

// buildProgram returns an error if the edits do not apply to this system, this release of Go or
// this package.
var buildProgram = sync.OnceValues(func() (*program, error) {
	if !canSimulate {
		return nil, fmt.Errorf("a simulation needs Linux on amd64 or arm64, and this is %s on %s", runtime.GOOS, runtime.GOARCH)
	}
	dir, err := os.MkdirTemp("", "holdfast-simulate-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	compiler, err := schedule.NewProcessCompiler(context.Background(), packageDir, dir)
	if err != nil {
		return nil, err
	}
	// The system calls of C would escape from the simulation.
	compiler.Env = []string{"CGO_ENABLED=0"}
	if tags := buildTags(); tags != "" {
		compiler.Tags += "," + tags
	}
	modules, err := listModules()
	if err != nil {
		return nil, err
	}
	if other := otherModule(ownFileNames(), modules); other != "" {
		return nil, fmt.Errorf("%w, such as %s: put flags like -modfile into GOFLAGS, where both builds see them", errOtherModules, other)
	}
	// Package testing would only show a message once the test has ended.
	fmt.Fprintln(os.Stderr, "simulate: building the tests with an edited Go runtime; the first build takes minutes")
	path := filepath.Join(dir, "simulation")
	if err := compiler.BuildTests(context.Background(), ".", path); err != nil {
		return nil, fmt.Errorf("a simulation has no cgo, and is built with the go command: %w", err)
	}
	file, err := os.Open(path)
	return &program{file, modules}, err
})
