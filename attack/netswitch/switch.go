package netswitch

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net/netip"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// lingering is how long a detached device is still read. The kernel may not yet have sent the last
// packets of the connections that the processes in its namespace had.
const lingering = time.Second

// Config describes the nodes of a Switch.
type Config struct {
	// Nodes is the number of nodes. Their IDs count from 1.
	Nodes int
	// LoopbackOwner returns the node to which a port of 127.0.0.1 belongs, or 0.
	LoopbackOwner func(port uint16) uint64
	// Accepted is called when a node has accepted a connection of another node or of relay.Outside.
	Accepted func(node, from uint64)
}

// Switch connects devices, each of which reads and writes one packet at a time. It is safe for
// concurrent use.
type Switch struct {
	cfg     Config
	ctx     context.Context
	cancel  context.CancelFunc
	workers sync.WaitGroup

	mu      sync.Mutex
	devices map[netip.Addr]*attachment
	rules   map[relay.Link]relay.Rule
	lines   map[direction]*line
	effects map[relay.Link]*relay.Effects
	// changed is closed, and replaced, when the rules change.
	changed chan struct{}
}

// attachment is a device while it is attached.
type attachment struct {
	device io.ReadWriteCloser
	detach context.CancelFunc
}

// New returns a switch without devices.
func New(cfg Config) *Switch {
	s := &Switch{
		cfg:     cfg,
		devices: map[netip.Addr]*attachment{},
		lines:   map[direction]*line{},
		effects: map[relay.Link]*relay.Effects{},
		changed: make(chan struct{}),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Attach gives an address to a device, in place of the device that had it. The switch closes the
// device after it was replaced or detached.
func (s *Switch) Attach(address netip.Addr, device io.ReadWriteCloser) (detach func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		_ = device.Close() // Nothing has been written to it.
		return func() {}
	}
	if old := s.devices[address]; old != nil {
		old.detach()
	}
	attached, detach := context.WithCancel(s.ctx)
	a := &attachment{device: device, detach: detach}
	s.devices[address] = a
	s.workers.Go(func() { s.read(address, device) })
	s.workers.Go(func() {
		<-attached.Done()
		sleep.For(s.ctx, lingering)
		s.remove(address, a)
		_ = device.Close() // The device buffers nothing.
	})
	return detach
}

func (s *Switch) remove(address netip.Addr, a *attachment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.devices[address] == a {
		delete(s.devices, address)
	}
}

// read forwards the packets of a device until it is closed.
func (s *Switch) read(source netip.Addr, device io.Reader) {
	buffer := make([]byte, maxPacketBytes)
	for {
		n, err := device.Read(buffer)
		if err != nil {
			return
		}
		h, ok := parse(buffer[:n])
		if !ok {
			continue
		}
		for _, target := range s.targets(source, h.to) {
			if node := NodeAt(source); node != relay.Outside && h.has(flagSYN|flagACK) {
				s.cfg.Accepted(node, NodeAt(target))
			}
			s.forward(source, target, &h, buffer[:n])
		}
	}
}

// targets returns the addresses of the devices for which a packet is meant.
func (s *Switch) targets(source netip.Addr, to netip.AddrPort) (targets []netip.Addr) {
	switch {
	case to.Addr().IsLoopback():
		return append(targets, NodeAddress(s.cfg.LoopbackOwner(to.Port())))
	case !isGroup(to.Addr()):
		return append(targets, to.Addr())
	}
	for id := range uint64(s.cfg.Nodes) {
		if address := NodeAddress(id + 1); address != source {
			targets = append(targets, address)
		}
	}
	return targets
}

// forward applies the rules to a packet. It does not keep the packet's memory.
func (s *Switch) forward(source, target netip.Addr, h *header, packet []byte) {
	d := direction{from: NodeAt(source), to: NodeAt(target)}
	s.mu.Lock()
	defer s.mu.Unlock()
	p := policyOf(s.rules, d)
	switch {
	case p.cut:
		s.effectsOn(d).Reset++
		s.reset(source, target, h)
	case p.stalled && !p.stalledBack && h.bareAck():
		s.deliver(d, queued{packet: packet, to: target})
	case p.stalled:
		s.effectsOn(d).Held += int64(len(packet))
		if h.tcp {
			s.enqueue(d, p, target, h, packet)
		}
	case s.devices[target] == nil:
		s.reset(source, target, h)
	case p.delay > 0 || p.bytesPerSecond > 0:
		s.effectsOn(d).Late += int64(len(packet))
		s.enqueue(d, p, target, h, packet)
	case s.lines[d] != nil && s.lines[d].draining: // The packet must not overtake earlier ones.
		s.enqueue(d, p, target, h, packet)
	default:
		s.deliver(d, queued{packet: packet, payload: h.payload, to: target})
	}
}

// reset ends the connection of a packet, if it has one (SWITCH-4). It requires mu.
func (s *Switch) reset(source, target netip.Addr, h *header) {
	if !h.tcp {
		return
	}
	s.write(target, h.resetForReceiver())
	if !h.has(flagRST) {
		s.write(source, h.resetForSender())
	}
}

// deliver requires mu.
func (s *Switch) deliver(d direction, q queued) {
	if s.write(q.to, q.packet) {
		s.effectsOn(d).Passed += int64(q.payload)
	}
}

// write reports whether a device has taken a packet. It does not block, and requires mu.
func (s *Switch) write(address netip.Addr, packet []byte) bool {
	a := s.devices[address]
	if a == nil {
		return false
	}
	_, err := a.device.Write(packet)
	return err == nil
}

// enqueue requires mu.
func (s *Switch) enqueue(d direction, p policy, target netip.Addr, h *header, packet []byte) {
	l := s.lines[d]
	if l == nil {
		l = &line{}
		s.lines[d] = l
	}
	l.push(queued{packet: bytes.Clone(packet), payload: h.payload, to: target, due: time.Now().Add(p.delay)}, p)
	if !l.draining {
		l.draining = true
		s.workers.Go(func() { s.drain(d, l) })
	}
}

// drain delivers the packets of a line at their times, until it is empty.
func (s *Switch) drain(d direction, l *line) {
	for s.ctx.Err() == nil {
		due, changed := s.deliverDue(d, l)
		if changed == nil {
			return
		}
		select {
		case <-due:
		case <-changed:
		case <-s.ctx.Done():
		}
	}
}

// deliverDue delivers the packets whose time has come. It returns the channels for the time of the
// next packet and for a change of the rules. Both are nil if the line is empty.
func (s *Switch) deliverDue(d direction, l *line) (due <-chan time.Time, changed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := policyOf(s.rules, d)
	for len(l.queue) > 0 && !p.cut {
		if p.stalled {
			return nil, s.changed
		}
		now := time.Now()
		if wait := l.next(p).Sub(now); wait > 0 {
			return time.After(wait), s.changed
		}
		s.deliver(d, l.pop(p, now))
	}
	*l = line{lastSent: l.lastSent}
	return nil, nil
}

// effectsOn requires mu.
func (s *Switch) effectsOn(d direction) *relay.Effects {
	if s.effects[d.link()] == nil {
		s.effects[d.link()] = &relay.Effects{}
	}
	return s.effects[d.link()]
}

// Set replaces the rules of all links. A limit of the bandwidth is always shared, and there is no
// jitter.
func (s *Switch) Set(rules map[relay.Link]relay.Rule) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rules = maps.Clone(rules)
	close(s.changed)
	s.changed = make(chan struct{})
}

// Effects returns the effects so far on a link. Passed counts the bytes after the headers, and
// Reset counts packets.
func (s *Switch) Effects(link relay.Link) relay.Effects {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.effects[link]; e != nil {
		return *e
	}
	return relay.Effects{}
}

// Close closes all devices (SWITCH-6).
func (s *Switch) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.workers.Wait()
}
