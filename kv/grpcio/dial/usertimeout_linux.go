package dial

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// SetUserTimeout bounds how long data may remain unacknowledged by the other side's kernel. Without
// it a dead client is only noticed by gRPC's pings.
func SetUserTimeout(c net.Conn, d time.Duration) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
		})
	}
}

// Retransmitting reports whether the other side's kernel has failed to acknowledge data several
// times in a row. That is not the case if only its program has stopped reading.
func Retransmitting(c net.Conn) (retransmitting bool) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return false
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
			retransmitting = err == nil && info.Retransmits >= 3 && info.Last_ack_recv >= uint32(DeadAfter.Milliseconds())
		})
	}
	return retransmitting
}
