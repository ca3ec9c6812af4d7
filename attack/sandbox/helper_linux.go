//go:build amd64 || arm64

package sandbox

import (
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The names (argv[0]) of the helper processes. The program and its arguments follow.
const (
	guardName    = "attack-sandbox-guard"
	initName     = "attack-sandbox-init" // The guard of an isolated program.
	launcherName = "attack-sandbox-launcher"
)

// self is the running executable, even if its file was deleted or replaced.
const self = "/proc/self/exe"

// The descriptors that the helpers inherit. The launcher only has the first.
const (
	launcherFD = 3
	guardFD    = 4
	networkFD  = 5
	holdFD     = 6
)

// init takes over the helper processes. Package initialization is locked to the main thread, which
// both need: a seccomp filter and a parent-death signal belong to a thread.
func init() {
	if len(os.Args) < 2 {
		return
	}
	switch os.Args[0] {
	case guardName:
		runHelper(guardFD, guard)
	case initName:
		runHelper(guardFD, isolatedGuard)
	case launcherName:
		runHelper(launcherFD, launch)
	}
}

func runHelper(fd int, run func(caller channel, argv []string) error) {
	unix.CloseOnExec(fd)
	caller := channelAt(fd)
	if err := run(caller, os.Args[1:]); err != nil {
		caller.sendError(err)
		unix.Exit(1)
	}
	// Unlike os.Exit, this does not run the exit hooks of the race detector and of coverage.
	unix.Exit(0)
}

// guard runs the launcher, waits for the program, and leaves no process behind.
func guard(caller channel, argv []string) error {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("becoming a subreaper: %w", err)
	}
	unix.CloseOnExec(holdFD)
	launcher := channelAt(launcherFD)
	cmd := &exec.Cmd{
		Path: self, Args: append([]string{launcherName}, argv...),
		Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
		ExtraFiles: []*os.File{launcher.File},
		// The program has its own process group, so that a signal to that group spares the guard.
		SysProcAttr: &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL},
	}
	if err := cmd.Start(); err != nil {
		launcher.sendError(err)
		return err
	}
	_ = launcher.Close()
	go func() {
		// The caller sends nothing, so this returns when it has died or given up (SANDBOX-3).
		_, _, _ = caller.receive()
		// If possible, one signal ends all processes, so that none reacts to the end of another.
		if !killNamespace() && cmd.Process.Signal(syscall.Signal(0)) == nil {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		}
		_ = cmd.Process.Kill()
	}()
	var status syscall.WaitStatus
	for pid := 0; pid != cmd.Process.Pid; {
		var err error
		if pid, err = reap(&status); err != nil {
			return errors.Join(err, killDescendants())
		}
	}
	if err := killDescendants(); err != nil {
		return err
	}
	return caller.send(message{Status: status})
}

// reap waits for any child to end.
func reap(status *syscall.WaitStatus) (pid int, err error) {
	err = retry(func() error {
		pid, err = syscall.Wait4(-1, status, syscall.WALL, nil)
		return err
	})
	return pid, err
}

// killDescendants kills the guard's children until there are none. The children of each killed
// process become the guard's. A child's ID cannot be reused before the guard reaps it, so no signal
// reaches an unrelated process.
func killDescendants() error {
	for {
		pid, err := syscall.Wait4(-1, nil, syscall.WALL|syscall.WNOHANG, nil)
		switch {
		case errors.Is(err, syscall.ECHILD):
			return nil
		case err != nil:
			return os.NewSyscallError("wait4", err)
		case pid > 0:
			continue
		}
		if killNamespace() {
			_, _ = reap(nil) // The next round reports a failure.
			continue
		}
		tree, err := readTree()
		if err != nil {
			return err
		}
		pids := tree[os.Getpid()]
		for _, pid := range pids {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
		if len(pids) > 0 {
			if _, err := reap(nil); err != nil {
				return os.NewSyscallError("wait4", err)
			}
		}
	}
}

// launch installs the filter and executes the program.
func launch(caller channel, argv []string) error {
	m, _, err := caller.receive()
	if err != nil {
		return err
	}
	if len(m.Filter) == 0 {
		if err := caller.send(message{Pid: os.Getpid()}); err != nil {
			return err
		}
		return execute(caller, argv)
	}
	if err := install(m.Filter, caller); err != nil {
		return caller.send(message{Error: err.Error(), Unavailable: true})
	}
	return execute(caller, argv)
}

// execute replaces the launcher with the program, once the caller is ready.
func execute(caller channel, argv []string) error {
	if _, _, err := caller.receive(); err != nil || argv[0] == "" {
		return err
	}
	return os.NewSyscallError("exec", syscall.Exec(argv[0], argv, os.Environ()))
}

// install applies a filter to this thread, and sends its listener to the caller.
func install(filter []unix.SockFilter, caller channel) error {
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return fmt.Errorf("prctl(PR_SET_NO_NEW_PRIVS): %w", err)
	}
	data, rights := fmt.Appendf(nil, `{"Pid": %d}`, os.Getpid()), unix.UnixRights(0)
	header := unix.Msghdr{Iov: &unix.Iovec{Base: &data[0], Len: uint64(len(data))}, Iovlen: 1, Control: &rights[0], Controllen: uint64(len(rights))}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	var blocked, previous unix.Sigset_t
	blocked.Val[0] = math.MaxUint64
	if err := unix.PthreadSigmask(unix.SIG_SETMASK, &blocked, &previous); err != nil {
		return os.NewSyscallError("sigprocmask", err)
	}
	errno := installAndSend(&program, caller.Fd(), &header, (*int32)(unsafe.Pointer(&rights[unix.CmsgLen(0)])))
	_ = unix.PthreadSigmask(unix.SIG_SETMASK, &previous, nil)
	switch errno {
	case 0:
		return nil
	case unix.EINVAL, unix.ENOSYS:
		return fmt.Errorf("seccomp: %w; Linux 5.19 or later with CONFIG_SECCOMP_FILTER is required", errno)
	case unix.EBUSY:
		return fmt.Errorf("seccomp: %w; another supervisor, such as a container runtime, already intercepts this process", errno)
	}
	return fmt.Errorf("seccomp: %w; a security policy, such as a container's, may forbid it", errno)
}

// installAndSend installs a filter, stores its listener in a prepared message, and sends that.
// Until the caller has the listener, an intercepted call would wait forever, and the runtime makes
// such calls when it collects garbage, wakes the poller or starts a thread. It does not get to run
// here: signals are blocked, and nothing between the two calls checks the stack.
//
//go:norace
func installAndSend(program *unix.SockFprog, socket uintptr, header *unix.Msghdr, listener *int32) syscall.Errno {
	// With WAIT_KILLABLE_RECV, only a fatal signal interrupts a call that the caller has received.
	// Otherwise Go's preemption signals could restart a call again and again.
	const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV
	fd, _, errno := syscall.RawSyscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(program)))
	if errno != 0 {
		return errno
	}
	*listener = int32(fd)
	if _, _, errno = syscall.RawSyscall(unix.SYS_SENDMSG, socket, uintptr(unsafe.Pointer(header)), unix.MSG_NOSIGNAL); errno != 0 {
		syscall.RawSyscall(unix.SYS_EXIT_GROUP, 1, 0, 0) // The caller is gone.
	}
	syscall.RawSyscall(unix.SYS_CLOSE, fd, 0, 0)
	return 0
}
