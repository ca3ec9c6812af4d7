package relay

import (
	"errors"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// dropAll is a socket filter that lets no packet pass.
var dropAll = unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}

// setAdmission changes how a listener answers, without giving up its port.
func setAdmission(l net.Listener, from, to admission) error {
	return control(l, func(fd int) (err error) {
		switch to {
		case ignoring:
			err = unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
		case refusing:
			// With SO_REUSEADDR, another program could bind the port while nothing listens there.
			err = errors.Join(unix.Shutdown(fd, unix.SHUT_RD), unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 0))
		}
		if err != nil {
			return err
		}
		switch from {
		case ignoring:
			err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0)
		case refusing:
			err = errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1), unix.Listen(fd, unix.SOMAXCONN))
		}
		return err
	})
}

// removeFilter removes the filter that a connection inherits if its listener gets one during the
// handshake.
func removeFilter(c net.Conn) {
	_ = control(c, func(fd int) error { // Nearly always, there is no filter.
		return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0)
	})
}

func control(socket any, do func(fd int) error) error {
	conn, ok := socket.(syscall.Conn)
	if !ok {
		return errors.ErrUnsupported
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	var failure error
	err = raw.Control(func(fd uintptr) { failure = do(int(fd)) })
	return errors.Join(err, failure)
}
