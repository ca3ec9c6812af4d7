//go:build amd64 || arm64

package sandbox

import (
	"errors"
	"os"
	"slices"
	"time"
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
	// postponed is sorted by due time. It has at most one call for each thread.
	postponed []pendingCall
}

// pendingCall is a call that was received and has no response yet.
type pendingCall struct {
	notification
	// since is when the call was first postponed, and due is when the handler sees it again.
	since, due time.Time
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
		timeout, err := l.servePostponed()
		if err != nil {
			return os.NewSyscallError("seccomp ioctl", err)
		}
		_, err = unix.Poll(fds, timeout)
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
	return l.decide(pendingCall{notification: n})
}

// servePostponed passes the calls that are due to the handler. It returns the timeout for the next
// poll in milliseconds, or -1 for none.
func (l *listener) servePostponed() (timeout int, err error) {
	if len(l.postponed) == 0 {
		return -1, nil
	}
	for now := time.Now(); len(l.postponed) > 0; {
		next := l.postponed[0]
		if !next.due.Before(now) {
			return int(next.due.Sub(now).Milliseconds()) + 1, nil
		}
		l.postponed = l.postponed[1:]
		if !l.waiting(next.id) {
			continue // The thread was killed.
		}
		if err := l.decide(next); err != nil && !errors.Is(err, unix.ENOENT) {
			return 0, err
		}
	}
	return -1, nil
}

func (l *listener) waiting(id uint64) bool {
	return l.ioctl(unix.SECCOMP_IOCTL_NOTIF_ID_VALID, unsafe.Pointer(&id)) == nil
}

// decide asks the handler about a call, and carries out its action.
func (l *listener) decide(n pendingCall) error {
	call := &Call{Thread: int(n.thread), Number: int(n.number), Args: n.args, waiting: func() bool { return l.waiting(n.id) }}
	if !n.since.IsZero() {
		call.Postponed = time.Since(n.since)
	}
	reply := response{id: n.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	send := func() error { return l.ioctl(unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&reply)) }
	switch l.handler.Handle(call) {
	case Block:
		return nil
	case postpone:
		if n.since.IsZero() {
			n.since = time.Now()
		}
		n.due = time.Now().Add(call.pause)
		l.postponed = append(l.postponed, n)
		slices.SortFunc(l.postponed, func(a, b pendingCall) int { return a.due.Compare(b.due) })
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
