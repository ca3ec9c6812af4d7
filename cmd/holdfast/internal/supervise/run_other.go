//go:build !linux && !darwin

package supervise

import (
	"os"
	"os/exec"
	"time"
)

// Helper reports false: this system has no helper processes.
func Helper() (code int, isHelper bool) { return 0, false }

// Reraise does nothing on this system.
func Reraise() {}

// Run runs a command, and kills it when it must stop. The command's children are not stopped.
func Run(c Command) (Result, error) {
	cmd := exec.Command(c.Args[0], c.Args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.Env = os.Stdin, os.Stdout, os.Stderr, c.Env
	if err := cmd.Start(); err != nil {
		return notStarted(err), nil
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	poll := time.NewTicker(c.pollInterval())
	defer poll.Stop()
	var r Result
	for {
		select {
		case err := <-exited:
			if cmd.ProcessState == nil {
				return r, err
			}
			r.Code = cmd.ProcessState.ExitCode()
			return r, nil
		case s := <-c.Signals:
			if s == os.Interrupt {
				continue // the console sends Ctrl-C to the command, too
			}
		case <-c.Lost:
			r.Expired, c.Lost = true, nil
		case <-poll.C:
			if time.Until(c.Deadline()) > c.Notice {
				continue
			}
			r.Expired = true
		}
		_ = cmd.Process.Kill()
	}
}
