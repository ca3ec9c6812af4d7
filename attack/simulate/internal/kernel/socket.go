//go:build linux && (amd64 || arm64)

package kernel

import (
	"bytes"
	"fmt"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// socket is a socket of TCP or UDP. All sockets are non-blocking, as those of package net are.
type socket struct {
	world *World
	host  *host
	// owner and fd are not set for a connection until its handshake has ended.
	owner *Process
	fd    uintptr

	udp           bool
	local, remote netip.AddrPort
	binding       binding
	// failure is the error that the next call reports.
	failure errno
	options map[[2]uintptr]int32
	poller
	connection
	datagrams []datagram
}

func (w *World) isSocket(fd uintptr) bool { return fd >= firstSocket && fd < w.nextSocket }

// adopt gives a socket its descriptor.
func (p *Process) adopt(s *socket) {
	w := p.world
	s.owner, s.fd = p, w.nextSocket
	w.sockets[s.fd] = s
	w.nextSocket++
}

func (p *Process) openSocket(c *call) (uintptr, errno) {
	family, kind := c.Args[0], c.Args[1]&^(unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
	switch {
	// Package net tries these two, and does without them.
	case family == unix.AF_INET6:
		return 0, unix.EAFNOSUPPORT
	case c.Args[2] == unix.IPPROTO_MPTCP:
		return 0, unix.EPROTONOSUPPORT
	case family != unix.AF_INET || kind != unix.SOCK_STREAM && kind != unix.SOCK_DGRAM:
		names := map[uintptr]string{unix.AF_UNIX: "a Unix socket", unix.AF_NETLINK: "netlink, which lists the interfaces"}
		if names[family] == "" {
			names[family] = fmt.Sprintf("family %d, type %d", family, kind)
		}
		p.world.noteUnsupported(names[family])
		return 0, unix.ENOSYS
	}
	s := &socket{world: p.world, host: p.host, udp: kind == unix.SOCK_DGRAM}
	p.adopt(s)
	return s.fd, 0
}

func (p *Process) callSocket(c *call) (uintptr, errno) {
	s := p.world.sockets[c.Args[0]]
	switch {
	case s == nil:
		return 0, unix.EBADF
	case s.owner != p && c.Number != unix.SYS_CLOSE: // A pool may close the idle connections of all.
		p.world.cfg.Abandon(fmt.Sprintf("%v uses a socket of %v in %s. Real processes would each have their own",
			p, s.owner, p.world.places.fullStack()[0]))
	}
	switch c.Number {
	case unix.SYS_READ:
		n, _, e := s.receive(buffer(c, 1), 0)
		return n, e
	case unix.SYS_RECVFROM:
		n, from, e := s.receive(buffer(c, 1), c.Args[3])
		putAddress(c.Pointer(4), argument[uint32](c, 5), from)
		return n, e
	case unix.SYS_RECVMSG:
		return s.receiveMessage(argument[unix.Msghdr](c, 1), c.Args[2])
	case unix.SYS_WRITE:
		return s.send(bytes.Clone(buffer(c, 1)), netip.AddrPort{})
	case unix.SYS_WRITEV:
		return s.send(gather(vectors(c, 1)), netip.AddrPort{})
	case unix.SYS_SENDTO:
		return s.send(bytes.Clone(buffer(c, 1)), getAddress(c.Pointer(4)))
	case unix.SYS_SENDMSG:
		m := argument[unix.Msghdr](c, 1)
		return s.send(gather(unsafe.Slice(m.Iov, m.Iovlen)), getAddress(unsafe.Pointer(m.Name)))
	case unix.SYS_BIND:
		return 0, s.bind(getAddress(c.Pointer(1)))
	case unix.SYS_LISTEN:
		return 0, s.listen()
	case unix.SYS_CONNECT:
		return 0, s.connect(getAddress(c.Pointer(1)))
	case unix.SYS_ACCEPT4:
		accepted, e := s.accept()
		if e != 0 {
			return 0, e
		}
		putAddress(c.Pointer(1), argument[uint32](c, 2), accepted.remote)
		return accepted.fd, 0
	case unix.SYS_GETSOCKNAME:
		local := s.local
		if !local.IsValid() {
			local = netip.AddrPortFrom(anyAddress, 0)
		}
		putAddress(c.Pointer(1), argument[uint32](c, 2), local)
	case unix.SYS_GETPEERNAME:
		if !s.remote.IsValid() || !s.udp && s.state != connected {
			return 0, unix.ENOTCONN
		}
		putAddress(c.Pointer(1), argument[uint32](c, 2), s.remote)
	case unix.SYS_SETSOCKOPT:
		s.setOption(c)
	case unix.SYS_GETSOCKOPT:
		s.getOption(c)
	case unix.SYS_SHUTDOWN:
		return 0, s.shutDown(c.Args[1])
	case unix.SYS_CLOSE:
		s.close()
	case unix.SYS_FCNTL:
		if c.Args[1] == unix.F_DUPFD || c.Args[1] == unix.F_DUPFD_CLOEXEC {
			return p.refuse(c)
		}
	default:
		return p.refuse(c)
	}
	return 0, 0
}

// getAddress reads a struct sockaddr_in, which may be nil.
func getAddress(at unsafe.Pointer) netip.AddrPort {
	if at == nil {
		return netip.AddrPort{}
	}
	raw := (*unix.RawSockaddrInet4)(at)
	return netip.AddrPortFrom(netip.AddrFrom4(raw.Addr), swapBytes(raw.Port))
}

// putAddress writes a struct sockaddr_in and its length, unless the caller does not want them.
func putAddress(at unsafe.Pointer, length *uint32, address netip.AddrPort) {
	switch {
	case at == nil:
	case !address.IsValid():
		*length = 0
	default:
		*(*unix.RawSockaddrInet4)(at) = unix.RawSockaddrInet4{Family: unix.AF_INET, Port: swapBytes(address.Port()), Addr: address.Addr().As4()}
		*length = unix.SizeofSockaddrInet4
	}
}

func swapBytes(port uint16) uint16 { return port<<8 | port>>8 }

// setOption keeps an option for getOption. Only a linger time of 0 has an effect.
func (s *socket) setOption(c *call) {
	option := [2]uintptr{c.Args[1], c.Args[2]}
	switch {
	case option == [2]uintptr{unix.SOL_SOCKET, unix.SO_LINGER}:
		s.abortOnClose = *argument[unix.Linger](c, 3) == unix.Linger{Onoff: 1}
	case c.Args[4] == 4:
		if s.options == nil {
			s.options = map[[2]uintptr]int32{}
		}
		s.options[option] = *argument[int32](c, 3)
	}
}

func (s *socket) getOption(c *call) {
	option := [2]uintptr{c.Args[1], c.Args[2]}
	value := s.options[option]
	if option == [2]uintptr{unix.SOL_SOCKET, unix.SO_ERROR} {
		value = int32(s.takeFailure())
	}
	if *argument[uint32](c, 4) >= 4 {
		*argument[int32](c, 3) = value
	}
}

func (s *socket) takeFailure() errno {
	failure := s.failure
	s.failure = 0
	return failure
}

func (s *socket) receive(into []byte, flags uintptr) (n uintptr, from netip.AddrPort, e errno) {
	peek := flags&unix.MSG_PEEK != 0
	if s.udp {
		return s.readDatagram(into, peek)
	}
	n, e = s.readStream(into, peek)
	return n, from, e
}

// receiveMessage is recvmsg without control messages.
func (s *socket) receiveMessage(m *unix.Msghdr, flags uintptr) (uintptr, errno) {
	var into []byte
	if m.Iovlen > 0 {
		into = unsafe.Slice(m.Iov.Base, m.Iov.Len) // Package net only passes one vector.
	}
	m.Controllen, m.Flags = 0, 0
	if len(s.datagrams) > 0 && len(s.datagrams[0].data) > len(into) {
		m.Flags = unix.MSG_TRUNC
	}
	n, from, e := s.receive(into, flags)
	putAddress(unsafe.Pointer(m.Name), &m.Namelen, from)
	return n, e
}

func (s *socket) send(data []byte, to netip.AddrPort) (uintptr, errno) {
	if s.udp {
		return s.writeDatagram(data, to)
	}
	return s.writeStream(data)
}

// connect begins a connection of TCP, or sets the peer of a socket of UDP.
func (s *socket) connect(to netip.AddrPort) errno {
	to = destination(to)
	target, source := s.world.route(s.host, to.Addr())
	if target == nil {
		return unix.ENETUNREACH
	}
	if !s.local.IsValid() {
		if e := s.bind(netip.AddrPortFrom(source, 0)); e != 0 {
			return unix.EADDRNOTAVAIL
		}
	}
	if s.local.Addr() == anyAddress {
		s.local = netip.AddrPortFrom(source, s.local.Port())
	}
	s.remote = to
	if s.udp {
		return 0
	}
	return s.dial(target)
}

func (s *socket) close() {
	delete(s.world.sockets, s.fd)
	if s.host.bound[s.binding] == s {
		delete(s.host.bound, s.binding)
	}
	if !s.udp {
		s.hangUp()
	}
	s.datagrams = nil
	s.wakeAll()
}
