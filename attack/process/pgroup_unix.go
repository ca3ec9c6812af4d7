//go:build unix

package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/attack/sandbox"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// watch is the script of a process group's leader. Its input ends when the caller dies (GROUP-2).
const watch = `trap '' HUP INT TERM; read -r line; kill -s KILL 0`

// outputDelay bounds the wait for output after the program has ended, since its children may keep
// the pipes open.
const outputDelay = time.Second

// processGroup is the tree for systems on which package sandbox does not work.
type processGroup struct {
	leader, program *exec.Cmd
	lifeline        *os.File

	mu sync.Mutex
	// over is set before the leader is reaped. Until then, the group's ID cannot be reused.
	over bool
}

// startDetached starts a helper that survives a signal to the caller's process group, such as
// Ctrl-C.
func startDetached(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return cmd.Start()
}

func startProcessGroup(cfg sandbox.Config) (Tree, error) {
	if cfg.Isolation != nil {
		return nil, sandbox.ErrNoNamespaces
	}
	if cfg.Handler != nil {
		return nil, sandbox.ErrUnavailable
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	g := &processGroup{leader: exec.Command(shell, "-c", watch), program: exec.Command(cfg.Path, cfg.Args...), lifeline: w}
	g.leader.Stdin, g.leader.ExtraFiles = r, []*os.File{cfg.Hold}
	if err := startDetached(g.leader); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	p := g.program
	p.Dir, p.Env, p.Stdin, p.Stdout, p.Stderr, p.WaitDelay = cfg.Dir, cfg.Env, cfg.Stdin, cfg.Stdout, cfg.Stderr, outputDelay
	p.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: g.leader.Process.Pid}
	if err := p.Start(); err != nil {
		g.close()
		return nil, err
	}
	return g, nil
}

func (g *processGroup) signal(sig syscall.Signal) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.over {
		return os.ErrProcessDone
	}
	err := syscall.Kill(-g.leader.Process.Pid, sig)
	if sig == syscall.SIGSTOP {
		_ = g.leader.Process.Signal(syscall.SIGCONT) // It must keep watching.
	}
	return err
}

// members returns the living processes of the group, without the leader, and whether all of them
// are stopped.
func (g *processGroup) members() (pids []int, stopped bool, err error) {
	out, err := exec.Command("ps", "-A", "-o", "pid=", "-o", "pgid=", "-o", "stat=").Output()
	if err != nil {
		return nil, false, fmt.Errorf("listing processes with ps: %w", err)
	}
	stopped = true
	for line := range strings.Lines(string(out)) {
		var pid, group int
		var state string
		if _, err := fmt.Sscan(line, &pid, &group, &state); err != nil || group != g.leader.Process.Pid || pid == group || state[0] == 'Z' {
			continue
		}
		// A process in an uninterruptible wait (D or U) stops before it leaves the kernel.
		pids, stopped = append(pids, pid), stopped && strings.Contains("TDU", state[:1])
	}
	return pids, stopped, nil
}

func (g *processGroup) Main() *os.Process { return g.program.Process }

func (g *processGroup) Kill() {
	_, _ = g.signal(syscall.SIGKILL), g.program.Process.Kill()
}

func (g *processGroup) Wait() (syscall.WaitStatus, error) {
	err := g.program.Wait()
	g.close()
	if g.program.ProcessState == nil {
		return 0, err
	}
	return g.program.ProcessState.Sys().(syscall.WaitStatus), nil
}

func (g *processGroup) close() {
	for {
		_ = g.signal(syscall.SIGKILL)
		if pids, _, _ := g.members(); len(pids) == 0 {
			break
		}
		time.Sleep(time.Millisecond)
	}
	g.mu.Lock()
	g.over = true
	g.mu.Unlock()
	_, _ = g.lifeline.Close(), g.leader.Wait()
}

func (g *processGroup) Pause(ctx context.Context) error {
	for {
		if err := g.signal(syscall.SIGSTOP); err != nil {
			return err
		}
		if _, stopped, err := g.members(); err != nil || stopped {
			return err
		}
		if !sleep.For(ctx, time.Millisecond) {
			return fmt.Errorf("waiting for the processes to stop: %w", context.Cause(ctx))
		}
	}
}

func (g *processGroup) Resume() error { return g.signal(syscall.SIGCONT) }

func (g *processGroup) Descendants() ([]int, error) {
	if err := g.signal(0); err != nil {
		return nil, err
	}
	pids, _, err := g.members()
	return pids, err
}
