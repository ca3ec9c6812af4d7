package live

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
)

// process is one started program.
type process struct {
	handle *os.Process
	// done is closed when the process has ended and state says how.
	done  chan struct{}
	state exitState
}

// exitState is how a process ended. If err is not nil, the status is unknown.
type exitState struct {
	status syscall.WaitStatus
	err    error
}

func (s exitState) success() bool { return s.err == nil && s.status.ExitStatus() == 0 }

// killed reports whether SIGKILL ended the process.
func (s exitState) killed() bool {
	return s.err == nil && s.status.Signaled() && s.status.Signal() == syscall.SIGKILL
}

// String is for error messages.
func (s exitState) String() string {
	switch {
	case s.err != nil:
		return s.err.Error()
	case s.status.Signaled():
		return "signal: " + s.status.Signal().String()
	}
	return fmt.Sprintf("exit status %d", s.status.ExitStatus())
}

// environment returns this process's environment without the HOLDFAST_ variables.
func environment() []string {
	return slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "HOLDFAST_") })
}

// finish records the end of the process.
func (p *process) finish(state exitState, ended func(exitState)) {
	p.state = state
	if ended != nil {
		ended(state)
	}
	close(p.done)
}

// startProcess starts a program, without the HOLDFAST_ variables of this process. ended, if not
// nil, is called with how it ended, before done is closed.
func startProcess(binary string, args []string, stdin io.Reader, stdout, stderr io.Writer, ended func(exitState)) (*process, error) {
	cmd := exec.Command(binary, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, stderr
	cmd.SysProcAttr = dieWithParent()
	cmd.Env = environment()
	p := &process{done: make(chan struct{})}
	started := make(chan error)
	go func() {
		// The child lives no longer than the thread that starts it, so this one stays until the
		// child has ended.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		p.handle = cmd.Process
		started <- err
		if err != nil {
			return
		}
		state := exitState{err: cmd.Wait()}
		if cmd.ProcessState != nil {
			state = exitState{status: cmd.ProcessState.Sys().(syscall.WaitStatus)}
		}
		p.finish(state, ended)
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("live: starting %s: %w", binary, err)
	}
	return p, nil
}

// ended reports whether the process has ended.
func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// signal sends a signal; a process that has ended is an error.
func (p *process) signal(s os.Signal) error {
	if err := p.handle.Signal(s); err != nil {
		return fmt.Errorf("live: signal %v to process %d: %w", s, p.handle.Pid, err)
	}
	return nil
}

// wait waits for the end.
func (p *process) wait(ctx context.Context) error {
	select {
	case <-p.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("live: process %d has not ended: %w", p.handle.Pid, ctx.Err())
	}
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
	p, err := startProcess(binary, args, strings.NewReader(stdin), &stdout, &stderr, nil)
	if err != nil {
		return Exit{}, err
	}
	err = p.wait(ctx)
	if err != nil {
		err = errors.Join(err, p.handle.Kill())
		<-p.done
	}
	exit := Exit{Code: p.state.status.ExitStatus(), Stdout: stdout.String(), Stderr: stderr.String()}
	if err = errors.Join(err, p.state.err); err != nil {
		return exit, fmt.Errorf("%w\n%s %s\n%s", err, binary, strings.Join(args, " "), exit)
	}
	return exit, nil
}

// Build compiles the holdfast program into a directory and returns its path. The working directory
// must be inside the module.
func Build(ctx context.Context, dir string) (string, error) {
	binary := filepath.Join(dir, "holdfast")
	const program = "github.com/holdfastdb/holdfast/cmd/holdfast"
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
