package relay

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// Net is the proxies of one cluster. It is safe for concurrent use.
type Net struct {
	owner func(ours net.Conn) uint64

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu      sync.Mutex
	rules   map[Link]Rule
	effects map[Link]*Effects
	conns   map[*conn]struct{}
	gates   map[*gate]struct{}
	down    map[uint64]bool
	// busyUntil has the time at which each line will have sent the chunks that it has accepted.
	busyUntil map[line]time.Time
	// changed is closed, and replaced, when a rule changes.
	changed chan struct{}
}

// New is a network without nodes. owner returns who opened a connection: a node, or Outside.
func New(owner func(ours net.Conn) uint64) *Net {
	n := &Net{
		owner: owner, rules: make(map[Link]Rule), effects: make(map[Link]*Effects), conns: make(map[*conn]struct{}),
		gates: make(map[*gate]struct{}), down: make(map[uint64]bool), busyUntil: make(map[line]time.Time), changed: make(chan struct{}),
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	return n
}

// Dialer connects to the server behind a proxy.
type Dialer func(context.Context) (net.Conn, error)

// Front puts a proxy with this listener in front of a node's address.
func (n *Net) Front(id uint64, l net.Listener, behind string) {
	n.Forward(id, l, func(ctx context.Context) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "tcp", behind)
	})
}

// Forward is Front for a node that is reached by a function.
func (n *Net) Forward(id uint64, l net.Listener, dial Dialer) {
	n.serve(&gate{listener: l, link: Link{To: id}, shared: true}, dial)
}

// ForwardLink is Forward for a listener that only one sender can reach. It serves until the
// listener or the Net is closed.
func (n *Net) ForwardLink(link Link, l net.Listener, dial Dialer) {
	n.serve(&gate{listener: l, link: link}, dial)
}

// acceptPause follows a failure to accept, which means that the listener refuses connections or
// that too many files are open.
const acceptPause = 10 * time.Millisecond

func (n *Net) serve(g *gate, dial Dialer) {
	removeGate := n.openGate(g)
	closeListener := func() { _ = g.listener.Close() } // It has nothing to lose.
	started := n.spawn(func() {
		defer removeGate()
		defer closeListener()
		defer context.AfterFunc(n.ctx, closeListener)()
		for {
			c, err := g.listener.Accept()
			if err == nil {
				removeFilter(c)
				n.noteAccepted(g)
				n.wg.Go(func() { n.accept(c, n.linkOf(g, c), dial) })
			} else if errors.Is(err, net.ErrClosed) || !sleep.For(n.ctx, acceptPause) {
				return
			} else {
				n.readjust(g)
			}
		}
	})
	if !started {
		removeGate()
		closeListener()
	}
}

func (n *Net) linkOf(g *gate, c net.Conn) Link {
	if g.shared {
		return Link{From: n.owner(c), To: g.link.To}
	}
	return g.link
}

// spawn runs a function in a goroutine for which Close waits, unless the Net is closed.
func (n *Net) spawn(f func()) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		return false
	}
	n.wg.Go(f)
	return true
}

// Set replaces the rules of all links; links without a rule work normally.
func (n *Net) Set(rules map[Link]Rule) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.rules = make(map[Link]Rule, len(rules))
	for l, r := range rules {
		n.rules[l] = r
	}
	for c := range n.conns {
		if n.rules[c.link].Cut {
			n.effect(c.link).Reset++
			c.reset()
			delete(n.conns, c)
		}
	}
	n.announceChange()
}

// Effects returns the total effects so far on the given links, or on all links if none is given.
func (n *Net) Effects(links ...Link) (sum Effects) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(links) == 0 {
		for _, e := range n.effects {
			sum.add(*e)
		}
	}
	for _, l := range links {
		if e := n.effects[l]; e != nil {
			sum.add(*e)
		}
	}
	return sum
}

// Close ends the proxies and all connections.
func (n *Net) Close() {
	n.cancel()
	n.mu.Lock()
	for c := range n.conns {
		c.reset()
	}
	n.mu.Unlock()
	n.wg.Wait()
}

// rule is the link's current rule, with a channel that is closed when rules change.
func (n *Net) rule(l Link) (Rule, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.rules[l], n.changed
}

// effect must be called with mu held.
func (n *Net) effect(l Link) *Effects {
	e := n.effects[l]
	if e == nil {
		e = &Effects{}
		n.effects[l] = e
	}
	return e
}

func (n *Net) note(l Link, e Effects) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.effect(l).add(e)
}

// admit accepts a connection, unless its link is cut or the network closed.
func (n *Net) admit(c *conn) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		return false
	}
	if n.rules[c.link].Cut {
		n.effect(c.link).Refused++
		return false
	}
	n.conns[c] = struct{}{}
	return true
}

func (n *Net) dismiss(c *conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.conns, c)
}
