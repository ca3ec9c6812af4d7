//go:build amd64 || arm64

package sandbox

import (
	"encoding/binary"
	"errors"
	"io"
	"os"
	"syscall"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// protocolIP is the EtherType of IPv4, in network byte order.
var protocolIP = binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_IP))

// openPacketSocket returns a socket for the IPv4 packets of a link, without their Ethernet headers.
func openPacketSocket(link netlink.Link) (int, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	err = errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, receiveBufferBytes),
		// The link's queue drops packets until the kernel has noticed the carrier.
		unix.SetsockoptInt(fd, unix.SOL_PACKET, unix.PACKET_QDISC_BYPASS, 1),
		unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: protocolIP, Ifindex: link.Attrs().Index}),
	)
	if err != nil {
		return -1, errors.Join(err, unix.Close(fd))
	}
	return fd, nil
}

// device is the caller's end of an Interface.
type device struct {
	*os.File
	raw     syscall.RawConn
	nearEnd unix.SockaddrLinklayer
}

// newDevice takes over the socket that the guard has opened for an interface.
func newDevice(socket int, i *Interface) (io.ReadWriteCloser, error) {
	d := &device{File: os.NewFile(uintptr(socket), "packet socket")}
	bound, err := unix.Getsockname(socket)
	if err == nil {
		d.raw, err = d.SyscallConn()
	}
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	d.nearEnd = *bound.(*unix.SockaddrLinklayer)
	copy(d.nearEnd.Addr[:], i.hardwareAddress())
	return d, nil
}

// Write sends one packet into the namespace. It fails instead of waiting for room.
func (d *device) Write(packet []byte) (int, error) {
	to := d.nearEnd // Sendto writes to its argument.
	var sendErr error
	err := d.raw.Control(func(fd uintptr) { sendErr = unix.Sendto(int(fd), packet, 0, &to) })
	if err = errors.Join(err, sendErr); err != nil {
		return 0, err
	}
	return len(packet), nil
}
