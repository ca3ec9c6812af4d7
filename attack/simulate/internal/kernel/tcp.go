//go:build linux && (amd64 || arm64)

package kernel

import (
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/relay"
)

const (
	// window bounds the bytes of a connection that have been written and not read.
	window = 1 << 20
	// maxSegment is the most that arrives at once, so that a reader also sees partial messages.
	maxSegment = 16 << 10
)

type tcpState int

const (
	unconnected tcpState = iota
	listening
	connecting
	connected
	// disconnected follows a reset or a close.
	disconnected
)

// connection is the state of a socket of TCP.
type connection struct {
	state tcpState
	// backlog has the connections that a listener has not accepted yet.
	backlog []*socket
	// out leads to the peer, and in comes from it.
	out, in  *stream
	received []byte
	// sentEnd and receivedEnd are set once a FIN was sent, and has arrived.
	sentEnd, receivedEnd bool
	abortOnClose         bool
}

func (s *socket) listen() errno {
	if s.udp {
		return unix.EOPNOTSUPP
	}
	s.state = listening
	if !s.local.IsValid() {
		return s.bind(netip.AddrPortFrom(anyAddress, 0))
	}
	return 0
}

func (s *socket) accept() (*socket, errno) {
	switch {
	case s.state != listening:
		return nil, unix.EINVAL
	case len(s.backlog) == 0:
		return nil, unix.EAGAIN
	}
	accepted := s.backlog[0]
	s.backlog = s.backlog[1:]
	return accepted, 0
}

// dial begins the handshake with a host.
func (s *socket) dial(target *host) errno {
	if s.state != unconnected {
		return unix.EISCONN
	}
	w := s.world
	peer := &socket{world: w, host: target, local: s.remote, remote: s.local}
	link := relay.Link{From: s.host.id, To: target.id}
	s.out = &stream{world: w, link: link, direction: relay.HoldForth, wire: w.wire(s.host, target), sender: s, receiver: peer}
	s.in = &stream{world: w, link: link, direction: relay.HoldBack, wire: w.wire(target, s.host), sender: peer, receiver: s}
	peer.out, peer.in = s.in, s.out
	s.state = connecting
	s.out.send(segment{kind: syn})
	return unix.EINPROGRESS
}

// arrive handles a segment from the peer.
func (s *socket) arrive(g segment) {
	switch {
	case g.kind == reset:
		s.wasReset()
	case s.state == disconnected:
		s.abort()
	case g.kind == syn || g.kind == ack:
		s.answerHandshake(g.kind)
	case g.kind == synAck:
		s.state = connected
		s.out.send(segment{kind: ack})
		s.writer.wake()
	case g.kind == fin:
		s.receivedEnd = true
		s.reader.wake()
	case len(g.data) > 0:
		s.received = append(s.received, g.data...)
		s.reader.wake()
	}
}

// answerHandshake handles the first and the third segment of a connection to a listener.
func (s *socket) answerHandshake(kind segmentKind) {
	listener := s.host.socketAt(false, s.local)
	switch {
	case listener == nil || listener.state != listening || kind == ack && listener.owner != s.owner:
		s.abort()
	case kind == syn:
		s.state, s.owner = connecting, listener.owner
		s.out.send(segment{kind: synAck})
	default:
		s.state = connected
		listener.owner.adopt(s)
		listener.backlog = append(listener.backlog, s)
		listener.reader.wake()
		if accepted := s.owner.boot.Accepted; accepted != nil {
			accepted(s.in.link.From)
		}
	}
}

// abort resets the connection, and drops what has not left the host.
func (s *socket) abort() {
	s.state = disconnected
	s.out.dropUnsent()
	s.out.send(segment{kind: reset})
}

func (s *socket) wasReset() {
	switch {
	case s.state == disconnected:
	case s.state == connecting:
		s.failure = unix.ECONNREFUSED
	case s.receivedEnd:
		s.failure = unix.EPIPE
	default:
		s.failure = unix.ECONNRESET
	}
	s.state = disconnected
	s.out.dropUnsent()
	s.wakeAll()
}

// readStream returns what has arrived before it reports the end or a reset, as Linux does.
func (s *socket) readStream(into []byte, peek bool) (uintptr, errno) {
	switch {
	case len(s.received) > 0:
	case s.receivedEnd:
		return 0, 0
	case s.state == disconnected:
		return 0, s.takeFailure()
	case s.state == unconnected || s.state == listening:
		return 0, unix.ENOTCONN
	default:
		return 0, unix.EAGAIN
	}
	n := copy(into, s.received)
	if peek {
		return uintptr(n), 0
	}
	if s.received = s.received[n:]; len(s.received) == 0 {
		s.received = nil
	}
	if s.in.unread >= window {
		s.in.sender.writer.wake()
	}
	s.in.unread -= n
	return uintptr(n), 0
}

func (s *socket) writeStream(data []byte) (uintptr, errno) {
	switch {
	case s.failure != 0:
		return 0, s.takeFailure()
	case s.state == connecting:
		return 0, unix.EAGAIN
	case s.state != connected || s.sentEnd:
		return 0, unix.EPIPE
	case s.out.unread >= window:
		return 0, unix.EAGAIN
	}
	data = data[:min(len(data), window-s.out.unread)]
	s.world.noteSend(s.host, data)
	s.out.unread += len(data)
	for part := range slices.Chunk(data, maxSegment) {
		s.out.send(segment{kind: payload, data: part})
	}
	return uintptr(len(data)), 0
}

func (s *socket) shutDown(how uintptr) errno {
	if s.udp || s.state != connected {
		return unix.ENOTCONN
	}
	if how != unix.SHUT_WR {
		s.receivedEnd = true
	}
	if how != unix.SHUT_RD && !s.sentEnd {
		s.sentEnd = true
		s.out.send(segment{kind: fin})
	}
	s.wakeAll()
	return 0
}

// hangUp ends the connection of a socket that is closed. A host without power tells nobody.
func (s *socket) hangUp() {
	for _, waiting := range s.backlog {
		waiting.abortOnClose = true
		waiting.close()
	}
	switch {
	case s.out == nil:
	case s.host.off || s.state == connecting:
		s.out.dropUnsent()
	case s.state != connected:
	case len(s.received) > 0 || s.abortOnClose:
		s.abort()
	case !s.sentEnd:
		s.out.send(segment{kind: fin})
	}
	s.state, s.backlog, s.received = disconnected, nil, nil
}
