package sandbox

import (
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"syscall"
)

// ErrUnavailable means that this machine cannot run programs in a sandbox. The error that wraps it
// gives the reason.
var ErrUnavailable = errors.New("system calls cannot be intercepted on this machine")

// Config describes a program to start.
type Config struct {
	// Path is the program; it is looked up in PATH if it has no slash. Args do not include it.
	Path string
	Args []string
	// Env, Dir, Stdin, Stdout and Stderr have the same meaning as in exec.Cmd.
	Env            []string
	Dir            string
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	// Handler receives the program's system calls. If it is nil, none is intercepted.
	Handler Handler
	// Unfiltered starts the program without a seccomp filter, which works even if Check fails. The
	// Handler must be nil.
	Unfiltered bool
	// Isolation, if it is not nil, gives the program its own namespaces.
	Isolation *Isolation
	// Hold, if it is not nil, is kept open until the program and all its descendants have ended,
	// even if the caller dies. The program does not inherit it.
	Hold *os.File
}

// Process is a running program.
type Process struct {
	// Program is the program's main process, for its ID and for signals. When it ends, all its
	// descendants are killed. Use Process.Wait instead of its Wait method.
	Program *os.Process

	guard  int
	kill   func()
	done   chan struct{}
	status syscall.WaitStatus
	err    error
}

// Start starts a program, and returns once it has been executed.
func Start(cfg Config) (*Process, error) {
	if cfg.Path == "" {
		return nil, errors.New("sandbox: the path of the program is empty")
	}
	if cfg.Unfiltered && cfg.Handler != nil {
		return nil, errors.New("sandbox: a handler needs a filter")
	}
	return start(cfg)
}

// Kill begins to end the program and all its descendants with SIGKILL. Wait waits for the end.
func (p *Process) Kill() { p.kill() }

// Wait waits until the program and all its descendants have ended (SANDBOX-2), and returns the
// status of the program's main process. An error means that the sandbox itself failed.
func (p *Process) Wait() (syscall.WaitStatus, error) {
	<-p.done
	return p.status, p.err
}

// Check returns nil if programs can be started on this machine. Otherwise it returns the reason,
// which wraps ErrUnavailable if the kernel or its policy is the cause. It tries only once.
func Check() error { return checkOnce() }

var checkOnce = sync.OnceValue(func() error {
	// Without a path, the launcher exits after it has installed the filter.
	p, err := start(Config{})
	if err != nil {
		return err
	}
	_, err = p.Wait()
	return err
})

// Descendants returns the IDs that the program and all its descendants have in the caller's PID
// namespace.
func (p *Process) Descendants() ([]int, error) { return p.descendants() }

// Pause stops the program and all its descendants, and returns when they have stopped (SANDBOX-6).
// If it fails, some of them may be stopped. The error is os.ErrProcessDone if they have ended.
func (p *Process) Pause(ctx context.Context) error { return p.pause(ctx) }

// Resume continues the program and all its descendants.
func (p *Process) Resume() error { return p.resume() }
