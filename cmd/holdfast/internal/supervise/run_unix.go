//go:build linux || darwin

package supervise

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// The helper processes are this program under these names (argv[0]).
const (
	supervisorName = "holdfast-supervisor"
	witnessName    = "holdfast-witness"
)

// Helper runs the supervisor or the witness if Run started this process as one of them. A program
// that calls Run must call Helper first in main, and exit with the code if isHelper is true.
func Helper() (code int, isHelper bool) {
	switch {
	case os.Args[0] == supervisorName && len(os.Args) > 2:
		return supervisorMain(os.Args[1], os.Args[2:]), true
	case os.Args[0] == witnessName:
		return witnessMain(), true
	}
	return 0, false
}

func helperCommand(name string, args ...string) *exec.Cmd {
	path, err := executable()
	return &exec.Cmd{Path: path, Args: append([]string{name}, args...), Err: err}
}

// report is a message from the supervisor to the caller.
type report struct {
	// Exited says that the command itself has ended. The caller responds with order.Flushed.
	Exited bool
	// Result is in the last report.
	Result *Result
}

// Run runs a command to its end (SUPER-2). It returns an error if the supervisor failed; the
// command has been killed in that case.
func Run(c Command) (Result, error) {
	w := startWitness()
	defer w.close()
	// If the supervisor is killed, this process inherits the command's processes.
	adoptOrphans()
	orphans := newFamily()
	orphans.excludePresent()
	supervisor, conn, err := startSupervisor(&c)
	if err != nil {
		return Result{}, fmt.Errorf("start the supervising process: %w", err)
	}
	defer conn.Close()
	result := direct(&c, conn, w)
	err = supervisor.Wait()
	if result == nil {
		orphans.killAll()
		return Result{}, fmt.Errorf("the supervising process ended unexpectedly (%v), so the command was killed", err)
	}
	return *result, nil
}

func startSupervisor(c *Command) (*exec.Cmd, *os.File, error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		return nil, nil, err
	}
	unix.CloseOnExec(fds[0])
	conn := os.NewFile(uintptr(fds[0]), "supervisor")
	// The supervisor inherits its end under the same number. Cmd.ExtraFiles would overwrite
	// descriptor 3, which the command may be meant to inherit (SUPER-3).
	defer unix.Close(fds[1])
	cmd := helperCommand(supervisorName, append([]string{strconv.Itoa(fds[1])}, c.Args...)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.Env = os.Stdin, os.Stdout, os.Stderr, c.Env
	if err := cmd.Start(); err != nil {
		conn.Close()
		return nil, nil, err
	}
	return cmd, conn, nil
}

// direct sends orders to the supervisor until it has exited. It returns nil if no result came.
func direct(c *Command, conn *os.File, w *witness) (result *Result) {
	orders, reports := json.NewEncoder(conn), receive[report](conn)
	send := func(o order) { _ = orders.Encode(o) } // a broken connection also ends the reports
	forward := func(s os.Signal) {
		number := s.(syscall.Signal)
		if (number == syscall.SIGINT || number == syscall.SIGQUIT) && w.saw(number) {
			send(order{Keyboard: number})
		} else {
			send(order{Stop: number})
		}
	}
	deadline, lost := c.Deadline(), c.Lost
	send(order{Deadline: monotonicAt(deadline), Notice: c.Notice, Grace: c.Grace})
	poll := time.NewTicker(c.pollInterval())
	defer poll.Stop()
	for {
		select {
		case <-poll.C:
			if d := c.Deadline(); d.After(deadline) {
				deadline = d
				send(order{Deadline: monotonicAt(d)})
			}
		case <-lost:
			lost = nil
			send(order{Lost: true})
		case s := <-c.Signals:
			forward(s)
		case r, open := <-reports:
			if !open {
				return result
			}
			result = r.Result
			if r.Exited {
				for flushSignals(); len(c.Signals) > 0; {
					forward(<-c.Signals)
				}
				send(order{Flushed: true})
			}
		}
	}
}

// flushSignals waits until the stop signals that were sent to this process have reached their
// channels. It sends the process a harmless signal with a higher number, which the kernel delivers
// after the pending ones. signal.Stop then waits for the runtime's own queue.
func flushSignals() {
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGWINCH)
	defer signal.Stop(c)
	if syscall.Kill(os.Getpid(), syscall.SIGWINCH) == nil {
		<-c
	}
}

// receive returns the messages of a connection. The channel is closed when the connection ends.
func receive[T any](conn *os.File) <-chan T {
	messages := make(chan T)
	go func() {
		defer close(messages)
		for decoder := json.NewDecoder(conn); ; {
			var m T
			if decoder.Decode(&m) != nil {
				return
			}
			messages <- m
		}
	}()
	return messages
}

// monotonic reads a clock that all processes share.
func monotonic() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) // fails only for an unknown clock
	return time.Duration(now.Nano())
}

// monotonicAt converts a time. A pause between the two readings makes the result earlier, not
// later.
func monotonicAt(t time.Time) time.Duration {
	now := monotonic()
	return now + time.Until(t)
}

// Reraise ends this process with SIGINT. A shell abandons a script or loop after Ctrl-C only if the
// program that it waited for died of that signal. Reraise returns if SIGINT is ignored.
func Reraise() {
	signal.Reset(syscall.SIGINT)
	_ = syscall.Kill(os.Getpid(), syscall.SIGINT)
	time.Sleep(time.Second) // another thread may be the one that handles the signal
}
