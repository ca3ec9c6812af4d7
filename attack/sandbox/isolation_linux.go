//go:build amd64 || arm64

package sandbox

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"sync"
	"syscall"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// nobody is the user and group ID that root has inside. Unlike an arbitrary ID, it has a name on
// nearly all systems, which PostgreSQL requires.
const nobody = 65534

// startIsolatedGuard starts the guard in new namespaces, and waits until it has set them up.
func (s *session) startIsolatedGuard(isolation *Isolation) error {
	ours, theirs, err := newChannels()
	if err != nil {
		return err
	}
	s.guard.Args[0] = initName
	s.guard.ExtraFiles[networkFD-launcherFD] = theirs.File
	attr := s.guard.SysProcAttr
	attr.Cloneflags = unix.CLONE_NEWUSER | unix.CLONE_NEWNET | unix.CLONE_NEWPID | unix.CLONE_NEWIPC | unix.CLONE_NEWUTS | unix.CLONE_NEWNS
	attr.UidMappings = []syscall.SysProcIDMap{{ContainerID: cmp.Or(os.Geteuid(), nobody), HostID: os.Geteuid(), Size: 1}}
	attr.GidMappings = []syscall.SysProcIDMap{{ContainerID: cmp.Or(os.Getegid(), nobody), HostID: os.Getegid(), Size: 1}}
	// A user other than root loses all other capabilities when it executes the guard.
	attr.AmbientCaps = []uintptr{unix.CAP_NET_ADMIN, unix.CAP_NET_RAW, unix.CAP_SYS_ADMIN}
	err = s.guard.Start()
	_ = theirs.Close()
	if errors.Is(err, unix.ENOSPC) {
		err = errors.New("a limit in /proc/sys/user has been reached") // No disk is full.
	}
	if err != nil {
		return errors.Join(fmt.Errorf("creating namespaces: %w", err), ours.Close())
	}
	if s.device, err = requestNamespaces(ours, isolation); err != nil {
		_, _, _ = ours.Close(), s.guard.Process.Kill(), s.guard.Wait()
		return fmt.Errorf("setting up namespaces: %w", err)
	}
	s.sockets = &socketSource{guard: ours}
	return nil
}

// requestNamespaces lets the guard set up its namespaces, and returns the device of their
// interface.
func requestNamespaces(guard channel, isolation *Isolation) (io.ReadWriteCloser, error) {
	if err := guard.send(message{Pid: isolation.FirstPID, Interface: isolation.Interface}); err != nil {
		return nil, err
	}
	_, socket, err := guard.receive()
	switch {
	case err != nil || isolation.Interface == nil:
		return nil, err
	case socket < 0:
		return nil, errSocketLost
	}
	return newDevice(socket, isolation.Interface)
}

var errSocketLost = errors.New("the socket did not arrive; too many files may be open")

// socketSource asks the guard for sockets. A socket belongs to the namespace in which it was
// created, whichever process binds or connects it.
type socketSource struct {
	mu     sync.Mutex
	guard  channel
	closed bool
}

func (s *socketSource) next() (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return -1, os.ErrProcessDone
	}
	if err := s.guard.send(message{}); err != nil {
		return -1, err
	}
	_, fd, err := s.guard.receive()
	if err == nil && fd < 0 {
		err = errSocketLost
	}
	return fd, err
}

// adopt is a Control function for package net, which calls it before it binds, connects or polls
// the descriptor.
func (s *socketSource) adopt(_, _ string, c syscall.RawConn) error {
	inside, err := s.next()
	if err != nil {
		return fmt.Errorf("creating a socket in the namespace: %w", err)
	}
	defer unix.Close(inside)
	// Without this option, a connection would keep the program from listening at its source port.
	if err := unix.SetsockoptInt(inside, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		return os.NewSyscallError("setsockopt", err)
	}
	var dupErr error
	err = c.Control(func(fd uintptr) { dupErr = unix.Dup3(inside, int(fd), unix.O_CLOEXEC) })
	return errors.Join(err, dupErr)
}

func (s *socketSource) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	_ = s.guard.Close()
}

// isolatedGuard sets up the namespaces, and then acts as any other guard.
func isolatedGuard(caller channel, argv []string) error {
	unix.CloseOnExec(networkFD)
	network := channelAt(networkFD)
	m, _, err := network.receive()
	if err == nil {
		err = setUpNamespaces()
	}
	if err == nil {
		skipPIDs(m.Pid)
		err = confirmNamespaces(network, m.Interface)
	}
	if err != nil {
		network.sendError(err)
		return err
	}
	go serveSockets(network)
	return guard(caller, argv)
}

// confirmNamespaces creates the interface if there is one, and tells the caller that all is set up.
func confirmNamespaces(caller channel, i *Interface) error {
	if i == nil {
		return caller.send(message{})
	}
	socket, err := i.create()
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	return caller.send(message{}, socket)
}

func setUpNamespaces() error {
	if err := enableLoopback(); err != nil {
		return fmt.Errorf("enabling loopback: %w", err)
	}
	// Mounts never propagate out of a user namespace, and end with it. Containers often forbid
	// these two, and most programs work without them.
	const flags = unix.MS_NOSUID | unix.MS_NODEV
	_ = unix.Mount("proc", "/proc", "proc", flags|unix.MS_NOEXEC, "")
	if dir, err := unix.Getwd(); err == nil && !strings.HasPrefix(dir+"/", "/dev/shm/") {
		_ = unix.Mount("tmpfs", "/dev/shm", "tmpfs", flags, "mode=1777")
	}
	// The launcher is started from this thread, and so inherits no capabilities.
	return os.NewSyscallError("prctl", unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0))
}

func enableLoopback() error {
	return netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}})
}

// skipPIDs uses up the process IDs below first.
func skipPIDs(first int) {
	if first <= 0 || os.WriteFile("/proc/sys/kernel/ns_last_pid", fmt.Append(nil, first-1), 0) == nil {
		return
	}
	// Many kernels lack that file. Threads take their IDs from the same sequence as processes, and
	// the thread of a goroutine that ends while it is locked ends too. All are started before any
	// is awaited, because each wait is slow on a busy machine.
	var threads sync.WaitGroup
	for range first {
		threads.Go(runtime.LockOSThread)
	}
	threads.Wait()
}

func serveSockets(caller channel) {
	for {
		if _, _, err := caller.receive(); err != nil {
			return
		}
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
		if err == nil {
			err = caller.send(message{}, fd)
			_ = unix.Close(fd)
		}
		if err != nil {
			caller.sendError(err)
		}
	}
}

// killNamespace kills all other processes of the guard's PID namespace, if the guard has its own,
// and reports whether it has.
func killNamespace() bool {
	if os.Args[0] != initName || os.Getpid() != 1 {
		return false
	}
	_ = syscall.Kill(-1, syscall.SIGKILL)
	return true
}
