//go:build linux || darwin

package supervise

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// scanInterval is how often the supervisor looks for remaining processes while it waits for them.
const scanInterval = 50 * time.Millisecond

// supervisor is the parent of the command. It carries out the decisions of its policy.
type supervisor struct {
	policy  *policy
	orders  <-chan order
	reports *json.Encoder
	signals chan os.Signal
	command int
	family  *family
}

// supervisorMain is the supervisor's main function. descriptor is its connection to the caller.
func supervisorMain(descriptor string, args []string) int {
	fd, err := strconv.Atoi(descriptor)
	if err != nil {
		return 1
	}
	unix.CloseOnExec(fd)
	conn := os.NewFile(uintptr(fd), "caller")
	s := &supervisor{orders: receive[order](conn), reports: json.NewEncoder(conn), signals: make(chan os.Signal, 16), family: newFamily()}
	// The signals are caught, not ignored, because the command would inherit an ignored signal.
	signal.Notify(s.signals, append(StopSignals(), syscall.SIGCHLD, syscall.SIGTSTP)...)
	first, open := <-s.orders
	if !open {
		return 1
	}
	s.policy = newPolicy(first)
	result := s.run(args)
	_ = s.reports.Encode(report{Result: &result}) // the caller may be dead
	return 0
}

func (s *supervisor) run(args []string) Result {
	if a, _ := s.policy.next(monotonic()); a.signal != 0 {
		return s.policy.result // it is too late to start
	}
	adoptOrphans()
	runtime.LockOSThread() // the parent-death signal is tied to the thread that starts the command
	attributes := commandAttributes()
	process, err := start(args, attributes)
	if err != nil {
		return notStarted(err)
	}
	s.command = process.Pid
	s.family.add(process.Pid, attributes.Setpgid)
	_, _ = unix.Setsid() // fails only for the leader of a process group
	s.supervise()
	return s.policy.result
}

// start starts a program the way execvp(3) does.
func start(args []string, attributes *syscall.SysProcAttr) (*os.Process, error) {
	path, err := exec.LookPath(args[0])
	if err != nil && !errors.Is(err, exec.ErrDot) {
		return nil, err
	}
	attr := &os.ProcAttr{Files: []*os.File{os.Stdin, os.Stdout, os.Stderr}, Sys: attributes}
	process, err := os.StartProcess(path, args, attr)
	if errors.Is(err, syscall.ENOEXEC) { // a script without a #! line
		return os.StartProcess("/bin/sh", append([]string{"sh", path}, args[1:]...), attr)
	}
	return process, err
}

// supervise returns when the policy lets the supervisor exit.
func (s *supervisor) supervise() {
	var sent syscall.Signal
	for exited := false; ; exited = s.policy.exited {
		hasChildren := s.reap()
		now := monotonic()
		a, next := s.policy.next(now)
		// Processes that start during a stop may be the command's cleanup, so they are left alone
		// until the command has exited or the signal changes.
		if a.signal != sent || a.signal == syscall.SIGKILL || a.wait && !exited {
			s.family.signal(a.signal, a.spareDaemons)
			sent = a.signal
		}
		// A scan can miss a process that is forking, but the kernel knows whether children are
		// left.
		if a.leave || a.wait && (!hasChildren || a.spareDaemons) && len(s.family.scan(a.spareDaemons)) == 0 {
			return
		}
		if a.wait || a.signal == syscall.SIGKILL {
			next = min(next, now+scanInterval)
		}
		s.await(next - monotonic())
	}
}

// await waits for the next event, at most for the given time.
func (s *supervisor) await(limit time.Duration) {
	select {
	case o, open := <-s.orders:
		if !open { // the caller is dead, and the deadline is final
			s.orders, o = nil, order{Flushed: true}
			if !s.policy.exited {
				o.Stop = syscall.SIGTERM
			}
		}
		s.policy.obey(monotonic(), o)
	case received := <-s.signals:
		if received == syscall.SIGTERM {
			s.policy.obey(monotonic(), order{Stop: syscall.SIGTERM})
		}
	case <-time.After(limit):
	}
}

// reap collects the children that have exited, and reports whether others remain.
func (s *supervisor) reap() bool {
	for {
		var status syscall.WaitStatus
		switch pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG, nil); {
		case errors.Is(err, syscall.EINTR):
		case err != nil || pid == 0:
			return err == nil
		case pid == s.command && !s.policy.exited:
			var killedBy syscall.Signal
			if status.Signaled() {
				killedBy = status.Signal()
			}
			s.policy.exit(status.ExitStatus(), killedBy)
			s.family.command = 0
			_ = s.reports.Encode(report{Exited: true})
		}
	}
}
