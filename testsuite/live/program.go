package live

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/internal/testcache"
)

// newCommand describes a program that runs without the HOLDFAST_ variables of this process.
func newCommand(binary string, args ...string) process.Command {
	env := slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "HOLDFAST_") })
	return process.Command{Argv: append([]string{binary}, args...), Env: env}
}

// Exit is how a program ended.
type Exit struct {
	// Code is the exit code, -1 if a signal ended the program.
	Code           int
	Stdout, Stderr string
}

// String is for error messages.
func (e Exit) String() string {
	return fmt.Sprintf("exit code %d\nstdout: %s\nstderr: %s", e.Code, e.Stdout, e.Stderr)
}

// Exec runs a program to its end. If ctx ends first the program is killed, which is an error; an
// exit code other than 0 is none.
func Exec(ctx context.Context, stdin, binary string, args ...string) (Exit, error) {
	var stdout, stderr bytes.Buffer
	cmd := newCommand(binary, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &stdout, &stderr
	g, err := process.Spawn(cmd)
	if err != nil {
		return Exit{}, fmt.Errorf("live: starting %s: %w", binary, err)
	}
	err = g.Wait(ctx)
	exit := Exit{Code: g.ExitCode(), Stdout: stdout.String(), Stderr: stderr.String()}
	if err != nil {
		return exit, fmt.Errorf("%w\n%s %s\n%s", err, binary, strings.Join(args, " "), exit)
	}
	return exit, nil
}

// Build compiles the holdfast program into a directory and returns its path. The working directory
// must be inside the module.
func Build(ctx context.Context, dir string) (string, error) {
	binary := filepath.Join(dir, "holdfast")
	const program = "github.com/holdfastdb/holdfast/cmd/holdfast"
	if err := testcache.DependOn(ctx, program); err != nil {
		return "", fmt.Errorf("live: building holdfast: %w", err)
	}
	// Unlike `go build`, `go run` keeps the executable in the build cache, so the tests of all
	// packages share one link. With -exec it runs `cp EXECUTABLE binary`.
	args := []string{"run", "-buildvcs=false", "-exec", "cp", program, binary}
	if runtime.GOOS == "windows" {
		args = []string{"build", "-buildvcs=false", "-o", binary, program}
	}
	if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("live: building holdfast: %w\n%s", err, out)
	}
	return binary, nil
}

// sharedDir has the program of SharedProgram, or is "".
var sharedDir string

// SharedProgram is like Build, but builds only once for all tests of a process. They must end with
// RemoveSharedProgram.
var SharedProgram = sync.OnceValues(func() (binary string, err error) {
	if sharedDir, err = os.MkdirTemp("", "holdfast-live-"); err != nil {
		return "", err
	}
	return Build(context.Background(), sharedDir)
})

// RemoveSharedProgram removes the program of SharedProgram, if it was built.
func RemoveSharedProgram() { _ = os.RemoveAll(sharedDir) }
