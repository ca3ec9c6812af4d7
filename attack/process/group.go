package process

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/holdfastdb/holdfast/attack/clock"
	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/sandbox"
)

// shell runs the commands that are given as text.
const shell = "/bin/sh"

// Command describes a program to start. Exactly one of Shell, Argv and Shells must be set.
type Command struct {
	// Shell is a command for sh -c.
	Shell string
	// Argv is a program and its arguments. A relative path with a slash is relative to Dir.
	Argv []string
	// Shells are commands for sh -c that run side by side. The first one to exit ends the Group.
	Shells []string
	// Dir, Env, Stdin, Stdout and Stderr have the same meaning as in exec.Cmd, except that the end
	// of the Group does not wait for a Read of Stdin.
	Dir            string
	Env            []string
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	// Disk, if it is not nil, tracks the writes and syncs of all processes.
	Disk *disk.Disk
	// Clock, if it is not nil, is the wall clock of all processes.
	Clock *clock.Clock
	// Isolation, if it is not nil, gives the processes their own namespaces.
	Isolation *sandbox.Isolation
	// Network, if it is not nil, takes the place of Isolation.
	Network Network
	// Janitor, if it is not nil, waits for the processes before it removes anything (GROUP-5).
	Janitor *Janitor
}

// Tree is a program with its descendants. A simulated one has no handle, and a method Terminate.
type Tree interface {
	// Main returns the handle of the program's main process.
	Main() *os.Process
	Kill()
	Wait() (syscall.WaitStatus, error)
	Pause(context.Context) error
	Resume() error
	Descendants() ([]int, error)
}

// Group is a running program with all its descendants. It is safe for concurrent use.
type Group struct {
	tree Tree
	done chan struct{}
	// status and err are set before done is closed.
	status syscall.WaitStatus
	err    error
}

// Spawn starts a program, and returns once it has been executed.
func Spawn(c Command) (*Group, error) { return spawn(c, startTree) }

func spawn(c Command, start func(sandbox.Config) (Tree, error)) (*Group, error) {
	cfg, err := c.config()
	if err != nil {
		return nil, err
	}
	if _, isFile := c.Stdin.(*os.File); c.Stdin != nil && !isFile {
		r, w, err := os.Pipe()
		if err != nil {
			return nil, err
		}
		defer r.Close()
		cfg.Stdin = r
		go func() {
			_, _ = io.Copy(w, c.Stdin) // The program need not read all of its input.
			_ = w.Close()
		}()
	}
	leave := func() {}
	if c.Network != nil {
		cfg.Isolation, leave = c.Network.Join()
	}
	t, err := start(cfg)
	if err != nil {
		leave()
		return nil, err
	}
	return follow(t, leave), nil
}

// Adopt returns the Group of a program that was started in another way.
func Adopt(t Tree) *Group { return follow(t, func() {}) }

func follow(t Tree, leave func()) *Group {
	g := &Group{tree: t, done: make(chan struct{})}
	go func() {
		defer close(g.done)
		defer leave()
		g.status, g.err = t.Wait()
	}()
	return g
}

func (c Command) config() (sandbox.Config, error) {
	argv, err := c.argv()
	if err != nil {
		return sandbox.Config{}, err
	}
	if c.Dir != "" {
		// Otherwise the error would name the helper process instead of the directory.
		if _, err := os.Stat(c.Dir); err != nil {
			return sandbox.Config{}, fmt.Errorf("the working directory: %w", err)
		}
	}
	cfg := sandbox.Config{
		Path: argv[0], Args: argv[1:], Dir: c.Dir, Env: c.Env, Stdin: c.Stdin, Stdout: c.Stdout, Stderr: c.Stderr,
		Unfiltered: true, Isolation: c.Isolation,
	}
	var handlers sandbox.Handlers
	if c.Disk != nil {
		handlers = append(handlers, c.Disk)
	}
	if c.Clock != nil {
		handlers = append(handlers, c.Clock)
	}
	if len(handlers) > 0 {
		cfg.Handler, cfg.Unfiltered = handlers, false
	}
	if c.Janitor != nil {
		cfg.Hold = c.Janitor.lifeline
	}
	if strings.Contains(cfg.Path, "/") && !filepath.IsAbs(cfg.Path) {
		cfg.Path, err = filepath.Abs(filepath.Join(c.Dir, cfg.Path))
	}
	return cfg, err
}

func (c Command) argv() ([]string, error) {
	switch text, argv, several := c.Shell != "", len(c.Argv) > 0, len(c.Shells) > 0; {
	case text && !argv && !several:
		return []string{shell, "-c", c.Shell}, nil
	case argv && !text && !several:
		return c.Argv, nil
	case !several || text || argv:
		return nil, errors.New("process: a command needs exactly one of Shell, Argv and Shells")
	case len(c.Shells) == 1:
		return []string{shell, "-c", c.Shells[0]}, nil
	}
	self, err := executable()
	return append([]string{self, sideBySideFlag}, c.Shells...), err
}

// Kill ends all processes with SIGKILL, and returns when they are gone. It may be called again, and
// after they have ended by themselves.
func (g *Group) Kill() error { return Kill(g) }

// Kill is Group.Kill for several groups. It does not wait for one before it kills the next.
func Kill(groups ...*Group) error {
	for _, g := range groups {
		g.tree.Kill()
	}
	var errs []error
	for _, g := range groups {
		<-g.done
		errs = append(errs, g.err)
	}
	return errors.Join(errs...)
}

// Stop sends SIGTERM to the main process of each group, and waits until all processes are gone. If
// the context ends first, it kills them and returns an error. Succeeded reports whether a program
// has stopped gracefully.
func Stop(ctx context.Context, groups ...*Group) error {
	var errs []error
	for _, g := range groups {
		if err := g.tree.Main().Signal(syscall.SIGTERM); !errors.Is(err, os.ErrProcessDone) {
			errs = append(errs, err)
		}
	}
	for _, g := range groups {
		errs = append(errs, g.Wait(ctx))
	}
	return errors.Join(errs...)
}

// Wait waits until all processes are gone. If the context ends first, it kills them and returns an
// error. An exit status other than 0 is not an error.
func (g *Group) Wait(ctx context.Context) error {
	select {
	case <-g.done:
		return g.err
	case <-ctx.Done():
		return errors.Join(context.Cause(ctx), g.Kill())
	}
}

// Pause stops all processes until Resume or Kill (GROUP-3). If it fails, they keep running. The
// error wraps os.ErrProcessDone if they have ended.
func (g *Group) Pause(ctx context.Context) error {
	err := g.tree.Pause(ctx)
	if err != nil {
		_ = g.tree.Resume()
	}
	return err
}

// Resume continues all processes, even if the context has ended. The error wraps os.ErrProcessDone
// if they have ended.
func (g *Group) Resume(context.Context) error { return g.tree.Resume() }

// Done returns a channel that is closed when all processes have ended (GROUP-1).
func (g *Group) Done() <-chan struct{} { return g.done }

// PID returns the ID of the main process.
func (g *Group) PID() int { return g.tree.Main().Pid }

// PIDs returns the IDs of all processes, or nil if they have ended.
func (g *Group) PIDs() []int {
	pids, _ := g.tree.Descendants()
	return pids
}

// Ended reports whether Done is closed.
func (g *Group) Ended() bool {
	select {
	case <-g.done:
		return true
	default:
		return false
	}
}

// Status says how the main process ended, such as "exit status 1" or "signal: killed". It is
// "running" until Done is closed.
func (g *Group) Status() string {
	switch {
	case !g.Ended():
		return "running"
	case g.err != nil:
		return g.err.Error()
	case g.status.Signaled():
		return "signal: " + g.status.Signal().String()
	}
	return fmt.Sprintf("exit status %d", g.status.ExitStatus())
}

// ExitCode returns the exit status of the main process, or -1 if it still runs or has not exited
// by itself.
func (g *Group) ExitCode() int {
	if !g.Ended() || g.err != nil {
		return -1
	}
	return g.status.ExitStatus()
}

// Succeeded reports whether the main process has exited with status 0.
func (g *Group) Succeeded() bool { return g.ExitCode() == 0 }

// Killed reports whether the main process has ended by SIGKILL.
func (g *Group) Killed() bool {
	return g.Ended() && g.status.Signaled() && g.status.Signal() == syscall.SIGKILL
}

// Run runs a program to its end. It fails if the exit status is not 0, and kills the program if the
// context ends.
func Run(ctx context.Context, c Command) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	g, err := Spawn(c)
	if err != nil {
		return err
	}
	if err := g.Wait(ctx); err != nil {
		return err
	}
	if !g.Succeeded() {
		return errors.New(g.Status())
	}
	return nil
}
