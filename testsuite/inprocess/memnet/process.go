package memnet

import (
	"context"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// The errors of system calls.
var (
	errReset       = os.NewSyscallError("read", syscall.ECONNRESET)
	errTimedOut    = os.NewSyscallError("read", syscall.ETIMEDOUT)
	errBrokenPipe  = os.NewSyscallError("write", syscall.EPIPE)
	errRefused     = os.NewSyscallError("connect", syscall.ECONNREFUSED)
	errUnreachable = os.NewSyscallError("connect", syscall.EHOSTUNREACH)
	errDown        = os.NewSyscallError("socket", syscall.ENETDOWN)
	errInUse       = os.NewSyscallError("bind", syscall.EADDRINUSE)
	errForeign     = os.NewSyscallError("bind", syscall.EADDRNOTAVAIL)
)

// firstEphemeralPort is the lowest port that the network chooses by itself.
const firstEphemeralPort = 32768

// machine is an IP address.
type machine struct {
	off       bool
	listeners map[uint16]*listener
	ports     uint16
}

func (m *machine) ephemeralPort() uint16 {
	m.ports++
	return firstEphemeralPort + m.ports%firstEphemeralPort
}

// Process owns listeners and connections on one machine.
type Process struct {
	net     *Network
	ip      netip.Addr
	machine *machine
	ended   bool
	// paused processes accept, read and write nothing, although their machine does.
	paused bool
}

// Start returns a new process on a machine, and turns the machine on.
func (n *Network) Start(ip netip.Addr) *Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	m := n.machines[ip]
	if m == nil {
		m = &machine{listeners: map[uint16]*listener{}}
		n.machines[ip] = m
	}
	m.off = false
	n.resetOrphans()
	n.wakeAll()
	return &Process{net: n, ip: ip, machine: m}
}

// Kill ends the process. Its machine closes its connections, and refuses new ones.
func (p *Process) Kill() { p.end(false) }

// PowerOff ends the process, and silences its machine until the next Start.
func (p *Process) PowerOff() { p.end(true) }

func (p *Process) end(off bool) {
	n := p.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if p.ended {
		return
	}
	p.ended, p.machine.off = true, off
	for _, l := range p.machine.listeners {
		if l.owner == p {
			l.unbind()
		}
	}
	for c := range n.conns {
		if c.owner == p {
			c.close()
		}
	}
	n.wakeAll()
}

// SetPaused stops or resumes all input and output of the process, as SIGSTOP and SIGCONT do.
func (p *Process) SetPaused(paused bool) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	p.paused = paused
	for _, l := range p.machine.listeners {
		l.ready.Broadcast()
	}
	p.net.wakeAll()
}

// Listen is like net.Listen. The address must be the machine's IP address with a port.
func (p *Process) Listen(network, address string) (net.Listener, error) {
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: err}
	}
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	if at.Port() == 0 {
		at = netip.AddrPortFrom(at.Addr(), p.machine.ephemeralPort())
	}
	switch {
	case p.ended:
		err = errDown
	case at.Addr() != p.ip:
		err = errForeign
	case p.machine.listeners[at.Port()] != nil:
		err = errInUse
	}
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Addr: net.TCPAddrFromAddrPort(at), Err: err}
	}
	l := &listener{owner: p, address: at, ready: sync.NewCond(&p.net.mu)}
	p.machine.listeners[at.Port()] = l
	return l, nil
}

// Dial connects to an IP address and port. It takes a round trip, and waits while a link is blocked
// or the other machine is off.
func (p *Process) Dial(ctx context.Context, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	c, err := p.dial(ctx, to)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: net.TCPAddrFromAddrPort(to), Err: err}
	}
	return c, nil
}

func (p *Process) dial(ctx context.Context, to netip.AddrPort) (*conn, error) {
	n := p.net
	n.mu.Lock()
	out, back := n.route(Route{p.ip, to.Addr()}), n.route(Route{to.Addr(), p.ip})
	roundTrip := time.NewTimer(n.latency(&out.Link) + n.latency(&back.Link))
	n.mu.Unlock()
	defer roundTrip.Stop()
	select {
	case <-roundTrip.C:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for {
		n.mu.Lock()
		c, err := p.connect(to, out, back)
		changed := n.changed
		n.mu.Unlock()
		if c != nil || err != nil {
			return c, err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// connect makes one attempt to connect. It returns neither a connection nor an error if the caller
// must wait.
func (p *Process) connect(to netip.AddrPort, out, back *route) (*conn, error) {
	if p.ended {
		return nil, errDown
	}
	for _, r := range []*route{out, back} {
		if r.Blocked {
			r.stats.Blocked++
			if r.Rejects {
				return nil, errRefused
			}
			return nil, nil
		}
	}
	m := p.net.machines[to.Addr()]
	switch {
	case m == nil:
		return nil, errUnreachable
	case m.off || p.paused:
		return nil, nil
	}
	l := m.listeners[to.Port()]
	if l == nil {
		return nil, errRefused
	}
	local := newConn(p, netip.AddrPortFrom(p.ip, p.machine.ephemeralPort()), back)
	remote := newConn(l.owner, to, out)
	local.peer, local.out, remote.peer, remote.out = remote, &remote.in, local, &local.in
	out.stats.Connections++
	l.backlog = append(l.backlog, remote)
	l.ready.Broadcast()
	return local, nil
}

// listener implements net.Listener.
type listener struct {
	owner   *Process
	address netip.AddrPort
	ready   *sync.Cond
	backlog []*conn
	closed  bool
}

// Accept implements net.Listener. After the end of the process it waits for Close, since the
// process would not have seen an error.
func (l *listener) Accept() (net.Conn, error) {
	l.ready.L.Lock()
	defer l.ready.L.Unlock()
	for !l.closed && (len(l.backlog) == 0 || l.owner.paused) {
		l.ready.Wait()
	}
	if l.closed {
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.Addr(), Err: net.ErrClosed}
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.ready.L.Lock()
	defer l.ready.L.Unlock()
	if l.closed {
		return &net.OpError{Op: "close", Net: "tcp", Addr: l.Addr(), Err: net.ErrClosed}
	}
	l.closed = true
	l.unbind()
	l.ready.Broadcast()
	return nil
}

// unbind frees the port, and resets the connections that were not accepted.
func (l *listener) unbind() {
	if ports := l.owner.machine.listeners; ports[l.address.Port()] == l {
		delete(ports, l.address.Port())
	}
	for _, c := range l.backlog {
		c.sendReset()
		c.close()
	}
	l.backlog = nil
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.address) }
