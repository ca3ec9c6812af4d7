//go:build amd64 || arm64

package sandbox

import (
	"errors"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// notification is struct seccomp_notif.
type notification struct {
	id     uint64
	thread uint32
	_      uint32 // flags
	number int32
	_      uint32 // architecture
	_      uint64 // instruction pointer
	args   [6]uint64
}

// response is struct seccomp_notif_resp.
type response struct {
	id    uint64
	value int64
	errno int32 // negative
	flags uint32
}

// listener passes the notifications of one filter to a handler.
type listener struct {
	fd      int
	handler Handler
	// Closing stop makes stopped readable, which ends serve.
	stop, stopped int
	done          chan error
}

// listen takes over a filter's listener, unless it fails.
func listen(fd int, handler Handler) (*listener, error) {
	var pipe [2]int
	if err := unix.Pipe2(pipe[:], unix.O_CLOEXEC); err != nil {
		return nil, os.NewSyscallError("pipe2", err)
	}
	// Since Linux 6.6, the two sides can hand the processor directly to each other. Older kernels
	// reject the request, and are only slower.
	_ = unix.IoctlSetInt(fd, unix.SECCOMP_IOCTL_NOTIF_SET_FLAGS, unix.SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP)
	l := &listener{fd: fd, handler: handler, stopped: pipe[0], stop: pipe[1], done: make(chan error, 1)}
	go func() {
		// If serve fails, closing the listener makes intercepted calls fail instead of hang.
		l.done <- errors.Join(l.serve(), unix.Close(fd))
	}()
	return l, nil
}

func (l *listener) serve() error {
	fds := []unix.PollFd{{Fd: int32(l.fd), Events: unix.POLLIN}, {Fd: int32(l.stopped), Events: unix.POLLIN}}
	for {
		_, err := unix.Poll(fds, -1)
		switch {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return os.NewSyscallError("poll", err)
		case fds[1].Revents != 0 || fds[0].Revents&unix.POLLHUP != 0:
			return nil
		case fds[0].Revents&unix.POLLIN != 0:
			// ENOENT means that a signal interrupted the call. If the thread survives, it repeats
			// the call. POLLERR alone means that a signal interrupted the poll inside the kernel.
			if err := l.serveCall(); err != nil && !errors.Is(err, unix.ENOENT) {
				return os.NewSyscallError("seccomp ioctl", err)
			}
		}
	}
}

func (l *listener) serveCall() error {
	var n notification
	if err := l.ioctl(unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&n)); err != nil {
		return err
	}
	call := &Call{Thread: int(n.thread), Number: int(n.number), Args: n.args, waiting: func() bool {
		return l.ioctl(unix.SECCOMP_IOCTL_NOTIF_ID_VALID, unsafe.Pointer(&n.id)) == nil
	}}
	reply := response{id: n.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	send := func() error { return l.ioctl(unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&reply)) }
	switch l.handler.Handle(call) {
	case Block:
		return nil
	case ContinueWithoutVDSO:
		return hideVDSO(call, send)
	case answer:
		reply = response{id: n.id, value: call.value, errno: -int32(call.errno)}
	}
	return send()
}

func (l *listener) ioctl(request uintptr, arg unsafe.Pointer) error {
	return retry(func() error {
		if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(l.fd), request, uintptr(arg)); errno != 0 {
			return errno
		}
		return nil
	})
}

// close returns once the handler is no longer called.
func (l *listener) close() error {
	return errors.Join(unix.Close(l.stop), <-l.done, unix.Close(l.stopped))
}
