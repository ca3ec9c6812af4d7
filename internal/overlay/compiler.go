package overlay

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// Compiler runs the go command with some files replaced. The paths of the programs that it writes
// must be absolute.
type Compiler struct {
	// Dir is the working directory of the go command.
	Dir string
	// List is the argument of the flag -overlay. It is empty if no file is replaced.
	List string
	// Tags is the argument of the flag -tags.
	Tags string
	// GOROOT selects a toolchain. If it is empty, the go command in PATH selects one.
	GOROOT string
	// Env is added to the environment of the go command.
	Env []string
}

// NewCompiler returns a Compiler that works in dir, and replaces the files at the given paths. It
// writes their contents to scratch, which must be absolute and must outlive the Compiler.
func NewCompiler(dir, scratch string, files map[string]string) (Compiler, error) {
	replace := make(map[string]string)
	for _, path := range slices.Sorted(maps.Keys(files)) {
		copied := filepath.Join(scratch, fmt.Sprintf("%d-%s", len(replace), filepath.Base(path)))
		if err := os.WriteFile(copied, []byte(files[path]), 0o644); err != nil {
			return Compiler{}, err
		}
		replace[path] = copied
	}
	text, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return Compiler{}, err
	}
	c := Compiler{Dir: dir, List: filepath.Join(scratch, "overlay.json")}
	return c, os.WriteFile(c.List, text, 0o644)
}

// Compile compiles packages into the build cache.
func (c Compiler) Compile(ctx context.Context, packages []string) error {
	return c.run(ctx, strings.Join(packages, " "), "build", packages...)
}

// BuildCommand builds a command. Unlike `go build`, `go run` keeps the linked program in the build
// cache, so a second build is immediate. With -exec=cp it copies the program instead of running it.
func (c Compiler) BuildCommand(ctx context.Context, pkg, program string) error {
	if runtime.GOOS == "windows" {
		return c.run(ctx, pkg, "build", "-o", program, pkg)
	}
	return c.run(ctx, pkg, "run", "-exec=cp", pkg, program)
}

// BuildTests builds the test binary of a package.
func (c Compiler) BuildTests(ctx context.Context, pkg, program string) error {
	return c.run(ctx, pkg, "test", "-c", "-vet=off", "-o", program, pkg)
}

func (c Compiler) run(ctx context.Context, what, verb string, args ...string) error {
	// Linking is much faster without debug information.
	flags := []string{verb, "-ldflags=-s -w", "-overlay=" + c.List}
	if c.Tags != "" {
		flags = append(flags, "-tags="+c.Tags)
	}
	cmd := c.command(ctx, append(flags, args...))
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err == nil {
		return nil
	}
	if bytes.Contains(out, []byte(".go[")) {
		out = append(out, "An error in file.go[ID] is in the edits of that mutant."...)
	}
	return fmt.Errorf("cannot build %s: %w\n%s", what, err, out)
}

func (c Compiler) command(ctx context.Context, args []string) *exec.Cmd {
	program := "go"
	env := slices.Clone(c.Env)
	if c.GOROOT != "" {
		program = filepath.Join(c.GOROOT, "bin", "go")
		env = append(env, "GOROOT="+c.GOROOT, "GOTOOLCHAIN=local")
	}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = c.Dir
	cmd.Env = append(cmd.Environ(), env...)
	return cmd
}
