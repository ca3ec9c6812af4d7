package grpcio

import (
	"container/list"
	"context"
	"log/slog"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	grpcpeer "google.golang.org/grpc/peer"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// idleAfter is how long a client's connection must be idle before a new client can replace it.
	idleAfter = 30 * time.Second
	// connWarningEvery is the minimum interval between warnings about closed or rejected
	// connections.
	connWarningEvery = time.Minute
)

// Conns are a node's incoming connections. Each takes a file descriptor, and a node without free
// descriptors cannot open the files of its engine and fails. So all connections but those of other
// nodes are bounded (GRPC-9).
//
// A connection counts as a client's from its first KV request, and as another node's once its Hello
// is accepted. Until then its kind is unknown. Only a few connections of unknown kind are allowed,
// and the oldest is closed when there are more, so that a flood of silent connections cannot lock
// out other nodes.
type Conns struct {
	log *slog.Logger
	// started is the origin of all times in this file.
	started time.Time
	// slots counts and bounds the connections, except those of other nodes.
	slots service.Budget

	// held is the memory held for clients.
	held service.Budget

	mu      sync.Mutex
	clients map[*conn]struct{}
	// unknown has a list for each kind that is not yet connClient or connNode, oldest connection
	// first.
	unknown [connClient]list.List
	ended   bool
	// noneIdleUntil is the time before which no client can have been idle for idleAfter.
	noneIdleUntil time.Duration
	// dropped counts the connections closed or rejected since the last warning.
	dropped int
	warned  time.Duration
	// readersChecked is the time of the last check for slow readers.
	readersChecked time.Time
}

// connKind classifies the other end of a connection.
type connKind uint32

const (
	// connSilent has sent nothing yet, or is in its TLS handshake. It costs little memory.
	connSilent connKind = iota
	// connUnauthenticated has finished its handshake with a secure node without a valid
	// certificate.
	connUnauthenticated
	// connOther has finished its handshake, but has not made a KV request or sent a Hello.
	connOther
	connClient
	connNode
	connClosed
)

// conn is one incoming connection.
type conn struct {
	net.Conn
	conns  *Conns
	remote connAddr
	// kind only changes while Conns.mu is held. place is the connection's element in Conns.unknown.
	kind  atomic.Uint32
	place *list.Element
	// received counts bytes from the other side, up to prefaceBytes.
	received atomic.Int64
	// speaksGRPC is set once the HTTP/2 preface has arrived. awaitsPreface is set between the TLS
	// handshake and the first bytes of either protocol.
	speaksGRPC, awaitsPreface atomic.Bool
	// used is the time of a client's last request.
	used atomic.Int64
	// unsent is roughly how many bytes of responses gRPC has accepted but not written yet.
	unsent atomic.Int64
	out    outflow
}

// connAddr is the remote address. gRPC passes it to the services, which find the connection by it.
type connAddr struct {
	net.Addr
	conn *conn
}

// NewConns returns a Conns that allows at most maximum connections, but at least 2, in addition to
// the connections of other nodes.
func NewConns(maximum int, log *slog.Logger) *Conns {
	return &Conns{
		log: log, started: time.Now(), slots: service.Budget{Limit: int64(maximum)},
		clients: make(map[*conn]struct{}), warned: -connWarningEvery,
	}
}

// limits returns the bounds on the connections of clients and on those of unknown kind. The latter
// may also use the free slots of clients, unless they are silent.
func (c *Conns) limits() (maxClients, maxOthers int) {
	all := int(c.slots.Capacity())
	maxOthers = min(max(1, all/4), 1024)
	return max(1, all-maxOthers), maxOthers
}

// Listen returns l with its connections counted and bounded.
func (c *Conns) Listen(l net.Listener) net.Listener { return &connListener{Listener: l, conns: c} }

type connListener struct {
	net.Listener
	conns *Conns
}

// Accept implements net.Listener.
func (l *connListener) Accept() (net.Conn, error) {
	raw, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	dial.SetUserTimeout(raw, dial.DeadAfter) // gRPC only does this for a plain *net.TCPConn
	return l.conns.add(raw), nil
}

func (c *Conns) add(raw net.Conn) *conn {
	n := &conn{Conn: raw, conns: c}
	n.remote = connAddr{Addr: raw.RemoteAddr(), conn: n}
	c.mu.Lock()
	n.place = c.unknown[connSilent].PushBack(n)
	c.slots.Add(1)
	excess := c.excess()
	if c.ended {
		excess = n
	}
	c.mu.Unlock()
	excess.drop()
	return n
}

// The connections of kind connUnauthenticated may use the free slots of clients, within these
// bounds. A client with a token connects to all nodes, and may never make a call on most of them.
// It would reopen each connection that is closed.
const minUnauthenticated, maxUnauthenticated = 256, 4096

// excess returns a connection of unknown kind that must be closed since there are too many, or nil.
// Silent connections are closed first. The caller holds mu.
func (c *Conns) excess() *conn {
	total := 0
	for i := range c.unknown {
		total += c.unknown[i].Len()
	}
	maxClients, maxOthers := c.limits()
	free := max(0, maxClients-len(c.clients))
	full := total > maxOthers+free
	unauthenticated := max(min(minUnauthenticated, maxOthers), min(free, maxUnauthenticated))
	for kind, most := range [connClient]int{connSilent: maxOthers, connUnauthenticated: unauthenticated, connOther: total} {
		if n := c.unknown[kind].Len(); n > most || full && n > 0 {
			c.warn()
			return c.unknown[kind].Front().Value.(*conn)
		}
	}
	return nil
}

// drop closes a surplus connection, which may be nil or already closed.
func (n *conn) drop() {
	if n != nil {
		_ = n.Close()
	}
}

// handshakeDone records that a connection has begun to speak HTTP/2, or has completed its TLS
// handshake. kind is connOther or connUnauthenticated.
func (n *conn) handshakeDone(kind connKind) {
	if n == nil {
		return
	}
	c := n.conns
	c.mu.Lock()
	if connKind(n.kind.Load()) == connSilent {
		n.setKind(kind)
	}
	excess := c.excess()
	c.mu.Unlock()
	excess.drop()
}

// warn logs that connections are closed or rejected, at a limited rate. The caller holds mu.
func (c *Conns) warn() {
	c.dropped++
	now := time.Since(c.started)
	if now-c.warned < connWarningEvery {
		return
	}
	c.log.Warn("too many client connections: closing idle ones and refusing new ones; to allow more, raise the limit on open files (ulimit -n)",
		"limit", c.slots.Capacity(), "clients", len(c.clients), "closed_or_refused", c.dropped)
	c.warned, c.dropped = now, 0
}

// prefaceBytes is the minimum that an HTTP/2 client sends on its own: the preface and an empty
// SETTINGS frame.
const prefaceBytes = 24 + 9

// EndSilent closes all connections that have not sent the HTTP/2 preface, now and later. gRPC would
// wait for them before it stops.
func (c *Conns) EndSilent() {
	c.mu.Lock()
	c.ended = true
	var all []*conn
	for kind := range c.unknown {
		for e := c.unknown[kind].Front(); e != nil; e = e.Next() {
			if n := e.Value.(*conn); kind == int(connSilent) || n.received.Load() < prefaceBytes || n.awaitsPreface.Load() {
				all = append(all, n)
			}
		}
	}
	c.mu.Unlock()
	for _, n := range all {
		_ = n.Close() // it may be closed already
	}
}

// Count returns the number of connections of clients and of unknown kind.
func (c *Conns) Count() (clients, others int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.unknown {
		others += c.unknown[i].Len()
	}
	return len(c.clients), others
}

// RemoteAddr implements net.Conn.
func (n *conn) RemoteAddr() net.Addr { return &n.remote }

// Close implements net.Conn.
func (n *conn) Close() error {
	n.conns.mu.Lock()
	n.setKind(connClosed)
	n.conns.mu.Unlock()
	n.RemoveUnsent(math.MaxInt)
	return n.Conn.Close()
}

// addUnsent charges the connection for a response.
func (n *conn) addUnsent(size int) {
	n.unsent.Add(int64(size))
	n.conns.held.Add(int64(size))
	if connKind(n.kind.Load()) == connClosed {
		n.RemoveUnsent(math.MaxInt)
	}
}

// Unsent returns how many of the bytes passed to addUnsent have not been written yet.
func (n *conn) Unsent() int {
	if n == nil {
		return 0
	}
	return int(n.unsent.Load())
}

// Disconnected implements service.Conn.
func (n *conn) Disconnected() bool { return n != nil && connKind(n.kind.Load()) == connClosed }

// Read implements net.Conn.
func (n *conn) Read(b []byte) (int, error) {
	size, err := n.Conn.Read(b)
	if n.received.Load() < prefaceBytes {
		n.received.Add(int64(size))
	}
	return size, err
}

// Write implements net.Conn.
func (n *conn) Write(b []byte) (int, error) {
	size, err := n.Conn.Write(b)
	n.out.written.Add(int64(size))
	if !n.speaksGRPC.Load() { // HTTP/1.1 has one response at a time
		n.RemoveUnsent(size)
	}
	return size, err
}

// RemoveUnsent records that size bytes have been written or dropped. It implements intake.Account.
func (n *conn) RemoveUnsent(size int) {
	for {
		unsent := n.unsent.Load()
		if unsent == 0 {
			return
		}
		left := min(unsent, int64(size))
		if n.unsent.CompareAndSwap(unsent, unsent-left) {
			n.conns.held.Add(-left)
			return
		}
	}
}

// setKind changes the kind of the connection. The caller holds mu.
func (n *conn) setKind(to connKind) {
	c := n.conns
	switch is := connKind(n.kind.Load()); {
	case is < connClient:
		c.unknown[is].Remove(n.place)
	case is == connClient:
		delete(c.clients, n)
	case is == connClosed:
		return
	}
	if to > connClient && connKind(n.kind.Load()) <= connClient {
		c.slots.Add(-1)
	}
	n.kind.Store(uint32(to))
	switch {
	case to < connClient:
		n.place = c.unknown[to].PushBack(n)
	case to == connClient:
		c.clients[n] = struct{}{}
	}
}

// connOf returns the connection of a call, or nil if no Conns accepted it.
func connOf(ctx context.Context) *conn {
	if p, ok := grpcpeer.FromContext(ctx); ok {
		return connFrom(p.Addr)
	}
	return nil
}

// connFrom returns the connection with a remote address, or nil if no Conns accepted it.
func connFrom(address net.Addr) *conn {
	if a, ok := address.(*connAddr); ok {
		return a.conn
	}
	return nil
}

// markAsPeer records that a call's connection is from another node.
func markAsPeer(ctx context.Context) {
	n := connOf(ctx)
	if n == nil || connKind(n.kind.Load()) == connNode {
		return
	}
	n.conns.mu.Lock()
	defer n.conns.mu.Unlock()
	n.setKind(connNode)
}

// useConn records a client's request on its connection. It returns the response that rejects the
// request if there are too many clients.
func useConn(ctx context.Context) (rejection *kvpb.Response) {
	n := connOf(ctx)
	if n == nil {
		return nil
	}
	if connKind(n.kind.Load()) < connClient && isForwarded(ctx) && clientOf(ctx).mayBeNode() {
		markAsPeer(ctx)
	}
	if n.use() {
		return nil
	}
	return &kvpb.Response{
		Code: kvpb.Code_OVERLOADED, Message: "this node has too many client connections: use another node, or retry later",
	}
}

// use records a request, and makes the connection a client's. It returns false if there are too
// many clients.
func (n *conn) use() bool {
	if n == nil {
		return true
	}
	now := time.Since(n.conns.started)
	n.used.Store(int64(now))
	if connKind(n.kind.Load()) >= connClient {
		return true
	}
	c := n.conns
	c.mu.Lock()
	var idle *conn
	if maxClients, _ := c.limits(); len(c.clients) >= maxClients {
		c.warn()
		if idle = c.longestIdle(now); idle == nil {
			c.mu.Unlock()
			return false
		}
		idle.setKind(connClosed)
	}
	n.setKind(connClient)
	c.mu.Unlock()
	idle.drop()
	return true
}

// longestIdle returns the client connection that has been idle longest, or nil if none has been
// idle for idleAfter. The caller holds mu.
func (c *Conns) longestIdle(now time.Duration) *conn {
	if now < c.noneIdleUntil {
		return nil
	}
	var idle *conn
	oldest := now
	for n := range c.clients {
		if used := time.Duration(n.used.Load()); used < oldest {
			idle, oldest = n, used
		}
	}
	if now-oldest < idleAfter {
		c.noneIdleUntil = oldest + idleAfter
		return nil
	}
	return idle
}
