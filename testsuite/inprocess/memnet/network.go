package memnet

import (
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"
)

// Link describes one direction between two machines. The zero value delivers everything at once.
type Link struct {
	// Each write takes Delay, and up to Jitter more.
	Delay, Jitter time.Duration
	// Tail is the probability that a write takes up to TailMax longer. Later writes wait for it.
	Tail    float64
	TailMax time.Duration
	// BytesPerSecond limits each connection; 0 means no limit.
	BytesPerSecond int64
	// Blocked holds back all bytes and new connections, as a router that drops packets does.
	Blocked bool
	// Rejects makes a blocked link reset connections and refuse new ones, as a firewall does.
	Rejects bool
	// MaxWrite, unless it is 0, holds back a larger write and all that follows it on its connection,
	// as a path does that drops full-size packets.
	MaxWrite int
	// Break is the probability that a write breaks its connection. Nothing, a part or all of the
	// write is delivered, although the write succeeds.
	Break float64
	// Fragment is the probability that a write arrives in two parts.
	Fragment float64
}

// Stats counts what happened on links.
type Stats struct {
	// Connections counts the established connections, Writes all writes to them, and Bytes their data.
	Connections, Writes, Bytes int64
	// Blocked counts the writes and connection attempts that a blocked link held back or rejected.
	Blocked int64
	// Broken counts the connections that Link.Break broke, and TimedOut those that reached
	// Options.UserTimeout.
	Broken, TimedOut int64
}

func (s *Stats) add(o *Stats) {
	s.Connections += o.Connections
	s.Blocked += o.Blocked
	s.Writes += o.Writes
	s.Bytes += o.Bytes
	s.Broken += o.Broken
	s.TimedOut += o.TimedOut
}

// Options configure a Network.
type Options struct {
	Seed uint64
	// BufferBytes is how many unread bytes one direction of a connection holds before writes wait;
	// 0 means 256 KiB.
	BufferBytes int
	// UserTimeout ends a connection whose bytes have been undeliverable for that long, like
	// TCP_USER_TIMEOUT; 0 means never.
	UserTimeout time.Duration
}

// Route is one direction between two machines.
type Route struct{ From, To netip.Addr }

// route is the state of a Route.
type route struct {
	Link
	stats Stats
}

// Network connects machines. In a bubble of testing/synctest it must be created in that bubble.
type Network struct {
	options Options

	// mu guards everything in this package. Nothing waits while holding it.
	mu       sync.Mutex
	random   *rand.Rand
	links    func(Route) Link
	routes   map[Route]*route
	machines map[netip.Addr]*machine
	conns    map[*conn]struct{}
	// changed is closed and replaced whenever a waiting Dial might succeed.
	changed chan struct{}
}

// New returns a network whose links are all perfect.
func New(o Options) *Network {
	if o.BufferBytes == 0 {
		o.BufferBytes = 256 << 10
	}
	return &Network{
		options: o, random: rand.New(rand.NewPCG(o.Seed, 0)), links: func(Route) Link { return Link{} },
		routes: map[Route]*route{}, machines: map[netip.Addr]*machine{}, conns: map[*conn]struct{}{},
		changed: make(chan struct{}),
	}
}

// SetLinks replaces the description of all links. The network calls links at any later time, so it
// must always return the same link for a route, and must not call the network. The link from a
// machine to itself never fails.
func (n *Network) SetLinks(links func(Route) Link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	now := time.Now()
	for c := range n.conns {
		c.in.settle(now)
	}
	n.links = links
	for r, state := range n.routes {
		if r.From != r.To {
			state.Link = links(r)
		}
	}
	for c := range n.conns {
		if r := c.out.route; r.Blocked && r.Rejects && c.failure == nil {
			r.stats.Blocked++
			c.abort(errReset)
			c.peer.abort(errReset)
		}
	}
	n.resetOrphans()
	n.wakeAll()
}

// resetOrphans resets the connections whose bytes now reach a machine that has forgotten them.
func (n *Network) resetOrphans() {
	for c := range n.conns {
		if c.peer.closed && c.out.unread > 0 && !c.out.route.Blocked {
			c.peer.sendReset()
		}
	}
}

// Stats returns the sum of the counters of some routes, or of all routes if none is given.
func (n *Network) Stats(routes ...Route) (sum Stats) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, r := range routes {
		sum.add(&n.route(r).stats)
	}
	if len(routes) == 0 {
		for _, state := range n.routes {
			sum.add(&state.stats)
		}
	}
	return sum
}

func (n *Network) route(r Route) *route {
	state := n.routes[r]
	if state == nil {
		state = &route{Link: loopback}
		if r.From != r.To {
			state.Link = n.links(r)
		}
		n.routes[r] = state
	}
	return state
}

// wakeAll makes every waiting operation look at the network again.
func (n *Network) wakeAll() {
	close(n.changed)
	n.changed = make(chan struct{})
	for c := range n.conns {
		c.wake()
	}
}

// loopback is the link from a machine to itself. It takes some time, so that a loop of requests
// cannot keep virtual time from advancing.
var loopback = Link{Delay: 50 * time.Microsecond}

func (n *Network) chance(p float64) bool { return p > 0 && n.random.Float64() < p }

func (n *Network) upTo(d time.Duration) time.Duration {
	return time.Duration(n.random.Int64N(int64(d) + 1))
}

// latency draws the time that one packet takes.
func (n *Network) latency(l *Link) time.Duration {
	d := l.Delay + n.upTo(l.Jitter)
	if n.chance(l.Tail) {
		d += n.upTo(l.TailMax)
	}
	return d
}
