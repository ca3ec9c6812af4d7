//go:build linux && (amd64 || arm64)

package kernel

import (
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/relay"
)

const (
	maxDatagram = 65507
	// A datagram is dropped if its receiver has maxDatagrams unread, or if it would wait for a
	// limited bandwidth for longer than maxQueueing.
	maxDatagrams = 1024
	maxQueueing  = time.Second
)

type datagram struct {
	data []byte
	from netip.AddrPort
}

func (s *socket) readDatagram(into []byte, peek bool) (n uintptr, from netip.AddrPort, e errno) {
	switch {
	case s.failure != 0:
		return 0, from, s.takeFailure()
	case len(s.datagrams) == 0:
		return 0, from, unix.EAGAIN
	}
	first := s.datagrams[0]
	if !peek {
		s.datagrams = s.datagrams[1:]
	}
	return uintptr(copy(into, first.data)), first.from, 0
}

// writeDatagram sends to an address, or to the peer if that is not valid. Each datagram has its own
// latency, so they overtake each other.
func (s *socket) writeDatagram(data []byte, to netip.AddrPort) (uintptr, errno) {
	if !to.IsValid() {
		to = s.remote
	}
	to = destination(to)
	w := s.world
	target, source := w.route(s.host, to.Addr())
	switch {
	case !to.IsValid():
		return 0, unix.EDESTADDRREQ
	case target == nil:
		return 0, unix.ENETUNREACH
	case len(data) > maxDatagram:
		return 0, unix.EMSGSIZE
	case s.failure != 0:
		return 0, s.takeFailure()
	case !s.local.IsValid():
		if e := s.bind(netip.AddrPortFrom(anyAddress, 0)); e != 0 {
			return 0, e
		}
	}
	w.noteSend(s.host, data)
	link, on := relay.Link{From: s.host.id, To: target.id}, w.wire(s.host, target)
	wait := w.latency(on, link, len(data))
	switch rule := w.rules[link]; {
	case rule.Cut || rule.Hold&relay.HoldForth != 0 || on.busyUntil > w.now()+maxQueueing:
		w.effectsOn(link).Held += int64(max(1, len(data)))
		return uintptr(len(data)), 0
	case rule.BytesPerSecond > 0:
		wait += w.transmit(on, link, len(data)) - w.now()
	}
	d := datagram{data, netip.AddrPortFrom(source, s.local.Port())}
	time.AfterFunc(wait, func() { s.deliverDatagram(d, link, to) })
	return uintptr(len(data)), 0
}

func (s *socket) deliverDatagram(d datagram, link relay.Link, to netip.AddrPort) {
	target := s.world.hosts[link.To]
	receiver := target.socketAt(true, to)
	wanted := receiver != nil && (!receiver.remote.IsValid() || receiver.remote == d.from)
	switch {
	case wanted && len(receiver.datagrams) < maxDatagrams:
		s.world.effectsOn(link).Passed += int64(len(d.data))
		receiver.datagrams = append(receiver.datagrams, d)
		receiver.reader.wake()
		if accepted := receiver.owner.boot.Accepted; accepted != nil {
			accepted(link.From)
		}
	case !wanted && !target.off && s.remote == to:
		// Only a connected socket learns that the port is closed.
		s.failure = unix.ECONNREFUSED
		s.reader.wake()
	}
}
