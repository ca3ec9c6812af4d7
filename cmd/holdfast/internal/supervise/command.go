package supervise

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

// Command is a command to supervise. It uses the standard streams of this process.
type Command struct {
	// Args are the program and its arguments. Env is the complete environment.
	Args, Env []string
	// Deadline returns the time by which the command must have stopped. Run calls it repeatedly,
	// and the time may move forward.
	Deadline func() time.Time
	// Notice is how long before the deadline the command gets SIGTERM.
	Notice time.Duration
	// Grace is the longest time between a request to stop and SIGKILL.
	Grace time.Duration
	// Lost is closed if the command's right to run ends before the deadline.
	Lost <-chan struct{}
	// Signals delivers the StopSignals that this process receives.
	Signals chan os.Signal
}

// Result describes how a command ended.
type Result struct {
	// Code is the exit status as a shell reports it: 128 plus the signal's number after a signal,
	// 127 if the program was not found, and 126 if it could not be executed.
	Code int
	// StartError says why the command did not start, if that is the case.
	StartError string
	// Expired is set if the command was stopped because of Command.Deadline or Command.Lost.
	Expired bool
	// Interrupted is set if Ctrl-C killed the command. See Reraise.
	Interrupted bool
}

// StopSignals returns the signals that ask this process to end. Under nohup(1), SIGHUP does not.
func StopSignals() []os.Signal {
	signals := []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	return signals
}

// pollInterval is how often Run reads the deadline.
func (c *Command) pollInterval() time.Duration {
	return min(max(c.Notice/10, time.Millisecond), time.Second)
}

// notStarted is the result of a command that could not be started.
func notStarted(err error) Result {
	r := Result{Code: 126}
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		r.Code = 127
	}
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err) // the wrappers only repeat the program's name
	}
	r.StartError = err.Error()
	return r
}
