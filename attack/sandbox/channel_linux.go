//go:build amd64 || arm64

package sandbox

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// message is what the caller and the helper processes send each other. In order:
//
//	caller to launcher  Filter, which may be empty
//	launcher to caller  Pid, with the filter's listener attached; or Error
//	caller to launcher  an empty message, once it has a handle of the process
//	launcher to caller  the end of the channel, which exec closes; or Error
//	guard to caller     Status, once all processes have ended; or Error
//
// The guard of an isolated program has a second channel:
//
//	caller to guard     Pid, which is Isolation.FirstPID, and Interface
//	guard to caller     an empty message with the interface's socket, once all is set up; or Error
//	caller to guard     an empty message for each socket that the caller needs
//	guard to caller     an empty message with the socket attached; or Error
type message struct {
	Filter      []unix.SockFilter
	Pid         int
	Interface   *Interface
	Status      syscall.WaitStatus
	Error       string
	Unavailable bool
}

// maxMessage is enough for a filter of a thousand instructions.
const maxMessage = 64 << 10

// channel is one end of a socket pair that preserves message boundaries.
type channel struct{ *os.File }

func newChannels() (ours, theirs channel, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return channel{}, channel{}, os.NewSyscallError("socketpair", err)
	}
	return channelAt(fds[0]), channelAt(fds[1]), nil
}

func channelAt(fd int) channel { return channel{os.NewFile(uintptr(fd), "sandbox channel")} }

// send sends a message, and copies of the file descriptors.
func (c channel) send(m message, fds ...int) error {
	data, err := json.Marshal(m)
	if err != nil {
		return err
	}
	var rights []byte
	if len(fds) > 0 {
		rights = unix.UnixRights(fds...)
	}
	return retry(func() error { return unix.Sendmsg(int(c.Fd()), data, rights, nil, unix.MSG_NOSIGNAL) })
}

// sendError reports a helper's failure. If that fails, the caller is gone.
func (c channel) sendError(err error) { _ = c.send(message{Error: err.Error()}) }

// receive returns the next message and its file descriptor, or -1. The error is io.EOF if the other
// end is closed, and the helper's error if the message reports one.
func (c channel) receive() (m message, fd int, err error) {
	data, rights := make([]byte, maxMessage), make([]byte, unix.CmsgSpace(4))
	var n, rightsLen int
	err = retry(func() (err error) {
		n, rightsLen, _, _, err = unix.Recvmsg(int(c.Fd()), data, rights, unix.MSG_CMSG_CLOEXEC)
		return err
	})
	if err != nil {
		return m, -1, os.NewSyscallError("recvmsg", err)
	}
	if n == 0 {
		return m, -1, io.EOF
	}
	if err := json.Unmarshal(data[:n], &m); err != nil {
		return m, -1, err
	}
	if m.Error != "" {
		return m, -1, errors.New(m.Error)
	}
	if controls, err := unix.ParseSocketControlMessage(rights[:rightsLen]); err == nil && len(controls) == 1 {
		if fds, err := unix.ParseUnixRights(&controls[0]); err == nil && len(fds) == 1 {
			return m, fds[0], nil
		}
	}
	return m, -1, nil
}

// closeWrite makes the other end receive io.EOF. It may be called while or after Close is.
func (c channel) closeWrite() {
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.Shutdown(int(fd), unix.SHUT_WR) })
	}
}

// retry repeats a system call that a signal interrupted.
func retry(call func() error) error {
	for {
		if err := call(); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}
