//go:build linux && (amd64 || arm64)

package kernel

import (
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/attack/netswitch"
	"github.com/holdfastdb/holdfast/attack/relay"
)

// network is the state of all sockets and links.
type network struct {
	sockets map[uintptr]*socket
	// nextSocket is the next descriptor. None is used twice.
	nextSocket uintptr
	rules      map[relay.Link]relay.Rule
	effects    map[relay.Link]*relay.Effects
	// wires has the way from one host to another.
	wires map[[2]uint64]*wire
	// delayed has the streams that a rule or a host without power holds back.
	delayed []*stream
}

func newNetwork() network {
	return network{
		sockets: map[uintptr]*socket{}, nextSocket: firstSocket,
		effects: map[relay.Link]*relay.Effects{}, wires: map[[2]uint64]*wire{},
	}
}

// wire carries what one host sends to another, whichever of the two has opened the connection.
type wire struct {
	from, to                 *host
	latencies, retransmitted *rand.Rand
	// busyUntil is when the bytes that wait for a limited bandwidth will have been sent.
	busyUntil time.Duration
}

func (w *World) wire(from, to *host) *wire {
	key := [2]uint64{from.id, to.id}
	if w.wires[key] == nil {
		w.wires[key] = &wire{
			from: from, to: to,
			latencies: w.stream(streamLatency, from.id, to.id), retransmitted: w.stream(streamRetransmissions, from.id, to.id),
		}
	}
	return w.wires[key]
}

const loopbackLatency = 20 * time.Microsecond

// latency draws the time that some bytes take on a link, and counts those that a rule delays.
func (w *World) latency(on *wire, link relay.Link, bytes int) time.Duration {
	if on.from == on.to {
		return loopbackLatency
	}
	latency := around(on.latencies, w.physics.Latency)
	rule := w.rules[link]
	if rule.Delay+rule.Jitter > 0 {
		w.effectsOn(link).Late += int64(bytes)
		latency += rule.Delay + time.Duration(on.latencies.Int64N(int64(rule.Jitter)+1))
	}
	return latency
}

// transmit queues bytes on a wire of a limited bandwidth, and returns when they will have left it.
func (w *World) transmit(on *wire, link relay.Link, bytes int) time.Duration {
	w.effectsOn(link).Late += int64(bytes)
	on.busyUntil = max(on.busyUntil, w.now()) + time.Duration(bytes)*time.Second/time.Duration(w.rules[link].BytesPerSecond)
	return on.busyUntil
}

func (w *World) effectsOn(link relay.Link) *relay.Effects {
	if w.effects[link] == nil {
		w.effects[link] = new(relay.Effects)
	}
	return w.effects[link]
}

// Effects implements cluster.Machines.
func (w *World) Effects(link relay.Link) relay.Effects { return *w.effectsOn(link) }

// Set implements cluster.Machines.
func (w *World) Set(rules map[relay.Link]relay.Rule) {
	enter()
	defer leave()
	w.rules = maps.Clone(rules)
	for _, on := range w.wires {
		on.busyUntil = 0 // The streams that still have a limit queue again.
	}
	for _, s := range w.openSockets() {
		if s.state == connected && rules[s.out.link].Cut {
			s.out.cut()
		}
	}
	w.reviewDelayed()
}

func (w *World) reviewDelayed() {
	delayed := w.delayed
	w.delayed = nil
	for _, s := range delayed {
		s.listed = false
		s.review()
	}
}

// keepAlive is the time between the probes of an idle connection, as package net sets it.
const keepAlive = 15 * time.Second

// reconnect lets the peers of a host that has its power back find out that it has forgotten their
// connections: by their next retransmission, or else by their next probe.
func (w *World) reconnect(h *host) {
	w.reviewDelayed()
	for _, s := range w.openSockets() {
		if s.state == connected && s.out.wire.to == h {
			time.AfterFunc(time.Duration(s.out.wire.retransmitted.Int64N(int64(keepAlive))), func() {
				if s.state == connected {
					s.out.send(segment{kind: payload})
				}
			})
		}
	}
}

// openSockets returns the sockets in the order of their descriptors.
func (w *World) openSockets() (all []*socket) {
	for _, fd := range slices.Sorted(maps.Keys(w.sockets)) {
		all = append(all, w.sockets[fd])
	}
	return all
}

// Listeners implements cluster.Machines.
func (w *World) Listeners(id uint64) (addresses []netip.AddrPort) {
	for _, s := range w.openSockets() {
		if s.host.id == id && (s.state == listening || s.udp && s.local.IsValid() && !s.remote.IsValid()) {
			addresses = append(addresses, s.local)
		}
	}
	return addresses
}

var (
	anyAddress = netip.IPv4Unspecified()
	loopback   = netip.AddrFrom4([4]byte{127, 0, 0, 1})
)

// destination replaces 0.0.0.0 with the loopback, as Linux does for what is sent there.
func destination(to netip.AddrPort) netip.AddrPort {
	if to.Addr() == anyAddress {
		return netip.AddrPortFrom(loopback, to.Port())
	}
	return to
}

// route returns the host that has an address, or nil, and the address from which h reaches it.
func (w *World) route(h *host, to netip.Addr) (target *host, source netip.Addr) {
	if to.IsLoopback() {
		return h, loopback
	}
	if id := netswitch.NodeAt(to); id < uint64(len(w.hosts)) && w.hosts[id].address == to {
		return w.hosts[id], h.address
	}
	return nil, source
}

// binding is a local address that is in use.
type binding struct {
	udp     bool
	address netip.AddrPort
}

// socketAt returns the socket that receives what is sent to an address of the host, or nil.
func (h *host) socketAt(udp bool, address netip.AddrPort) *socket {
	if s := h.bound[binding{udp, address}]; s != nil {
		return s
	}
	return h.bound[binding{udp, netip.AddrPortFrom(anyAddress, address.Port())}]
}

func (h *host) inUse(udp bool, address netip.AddrPort) bool {
	if address.Addr() != anyAddress {
		return h.socketAt(udp, address) != nil
	}
	return h.socketAt(udp, netip.AddrPortFrom(h.address, address.Port())) != nil || h.socketAt(udp, netip.AddrPortFrom(loopback, address.Port())) != nil
}

// The ephemeral ports are those of Linux.
const firstEphemeral, ephemeralPorts = 32768, 28232

func (s *socket) bind(address netip.AddrPort) errno {
	h, ip := s.host, address.Addr()
	switch {
	case s.local.IsValid():
		return unix.EINVAL
	case ip != h.address && ip != anyAddress && !ip.IsLoopback():
		return unix.EADDRNOTAVAIL
	}
	for left := ephemeralPorts; left > 0 && address.Port() == 0; left-- {
		h.lastPort = (h.lastPort + 1) % ephemeralPorts
		if next := netip.AddrPortFrom(ip, firstEphemeral+h.lastPort); !h.inUse(s.udp, next) {
			address = next
		}
	}
	if address.Port() == 0 || h.inUse(s.udp, address) {
		return unix.EADDRINUSE
	}
	s.local = address
	s.binding = binding{s.udp, address}
	h.bound[s.binding] = s
	return 0
}
