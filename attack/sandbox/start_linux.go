//go:build amd64 || arm64

package sandbox

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// session is the caller's side of one sandbox.
type session struct {
	handler Handler
	guard   *exec.Cmd
	// lifeline leads to the guard, which kills everything when it is closed.
	lifeline channel
	listener *listener
	program  *os.Process
	// sockets is nil unless the program is isolated.
	sockets *socketSource
	// device is the caller's end of the program's interface, until Isolation.Prepare has taken it.
	device io.ReadWriteCloser
}

func start(cfg Config) (*Process, error) {
	s, err := launchProgram(cfg)
	if err != nil {
		return nil, fmt.Errorf("sandbox: %w", err)
	}
	p := &Process{Program: s.program, guard: s.guard.Process.Pid, kill: s.lifeline.closeWrite, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		m, _, err := s.lifeline.receive()
		if err != nil {
			// The guard was killed. The kernel usually kills the program with it.
			_ = s.program.Kill()
			err = fmt.Errorf("the guard process failed: %w", err)
		}
		if err = errors.Join(err, s.close()); err != nil {
			p.err = fmt.Errorf("sandbox: %w", err)
		}
		p.status = m.Status
	}()
	return p, nil
}

func launchProgram(cfg Config) (*session, error) {
	path := cfg.Path
	if path != "" {
		var err error
		if path, err = exec.LookPath(path); err != nil {
			return nil, err
		}
	}
	launcher, theirLauncher, err := newChannels()
	if err != nil {
		return nil, err
	}
	defer launcher.Close()
	lifeline, theirLifeline, err := newChannels()
	if err != nil {
		return nil, errors.Join(err, theirLauncher.Close())
	}
	s := &session{handler: cfg.Handler, lifeline: lifeline, guard: &exec.Cmd{
		Path: self, Args: append([]string{guardName, path}, cfg.Args...),
		Env: cfg.Env, Dir: cfg.Dir, Stdin: cfg.Stdin, Stdout: cfg.Stdout, Stderr: cfg.Stderr,
		ExtraFiles: []*os.File{theirLauncher.File, theirLifeline.File, nil, cfg.Hold},
		// The guard must survive a signal to the caller's process group, such as Ctrl-C.
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true},
	}}
	if cfg.Isolation != nil {
		err = s.startIsolatedGuard(cfg.Isolation)
	} else {
		err = s.guard.Start()
	}
	_, _ = theirLauncher.Close(), theirLifeline.Close()
	if err != nil {
		return nil, errors.Join(err, lifeline.Close())
	}
	if err := s.handshake(launcher, cfg); err != nil {
		launcher.closeWrite()
		_ = s.close() // The guard's failure is only a consequence.
		return nil, err
	}
	return s, nil
}

// handshake leads the launcher through the steps that the type message describes.
func (s *session) handshake(launcher channel, cfg Config) error {
	var filter []unix.SockFilter
	if s.handler != nil {
		filter = compile(s.handler.Rules())
	} else if !cfg.Unfiltered {
		filter = compile(nil)
	}
	if err := launcher.send(message{Filter: filter}); err != nil {
		return fmt.Errorf("sending the filter: %w", err)
	}
	m, fd, err := launcher.receive()
	switch {
	case m.Unavailable:
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	case err != nil:
		return fmt.Errorf("starting the launcher: %w", err)
	case filter == nil:
	case fd < 0:
		return errors.New("the filter's listener did not arrive; too many files may be open")
	default:
		if s.listener, err = listen(fd, s.handler); err != nil {
			return errors.Join(err, unix.Close(fd))
		}
	}
	if cfg.Isolation != nil {
		// The launcher only knows the ID that it has inside its namespace.
		if m.Pid, err = onlyChild(s.guard.Process.Pid); err != nil {
			return err
		}
	}
	// The launcher still waits, so the handle cannot refer to a later process with the same ID.
	if s.program, err = os.FindProcess(m.Pid); err != nil {
		return err
	}
	if cfg.Isolation != nil && cfg.Isolation.Prepare != nil {
		network := &Network{Device: s.device, adopt: s.sockets.adopt}
		s.device = nil
		if err := cfg.Isolation.Prepare(network); err != nil {
			return err
		}
	}
	if err := launcher.send(message{}); err != nil {
		return fmt.Errorf("resuming the launcher: %w", err)
	}
	if _, _, err := launcher.receive(); !errors.Is(err, io.EOF) {
		return fmt.Errorf("starting %s: %w", s.guard.Args[1], err)
	}
	return nil
}

// close ends all processes that still run, and then the handler's calls.
func (s *session) close() error {
	err := errors.Join(s.lifeline.Close(), s.guard.Wait())
	if s.sockets != nil {
		s.sockets.close()
	}
	if s.device != nil {
		err = errors.Join(err, s.device.Close())
	}
	if s.listener != nil {
		err = errors.Join(err, s.listener.close())
	}
	if s.handler != nil {
		s.handler.Exited()
	}
	return err
}
