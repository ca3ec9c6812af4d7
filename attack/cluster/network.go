package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"

	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/attack/sandbox"
)

func closeAll(listeners []net.Listener) {
	for _, l := range listeners {
		_ = l.Close() // A listener has nothing to lose.
	}
}

// openPorts chooses the addresses of a node, and lets the relay serve the public ones.
func (c *Cluster) openPorts(n *node) error {
	c.net.SetDown(n.ID, true)
	for _, name := range c.cfg.Ports {
		public, err := c.cfg.PortRange.reserve()
		if err != nil {
			return err
		}
		address := Address{Listen: public.Addr().String(), Public: public.Addr().String()}
		if c.cfg.Network == Proxy {
			own, err := c.cfg.PortRange.reserve()
			if err != nil {
				return errors.Join(err, public.Close())
			}
			n.reserved, address.Listen = append(n.reserved, own), own.Addr().String()
			c.net.Forward(n.ID, public, c.dialer(n, address, true))
		} else {
			c.net.ForwardLink(relay.Link{From: relay.Outside, To: n.ID}, public, c.dialer(n, address, true))
		}
		n.Ports[name] = address
	}
	return nil
}

// reclaimPorts keeps other programs from taking the addresses of a node while it is down.
func (c *Cluster) reclaimPorts(n *node) error {
	if c.cfg.Network != Proxy || len(n.reserved) == len(n.Ports) {
		return nil
	}
	n.releasePorts()
	for _, address := range n.Ports {
		l, err := net.Listen("tcp4", address.Listen)
		if err != nil {
			return err
		}
		n.reserved = append(n.reserved, l)
	}
	return nil
}

// handOverPorts frees the addresses of a node for its programs. It fails if another program has
// taken one, which the relay would mistake for the node (CLUSTER-2).
func (c *Cluster) handOverPorts(n *node) error {
	defer n.releasePorts()
	if err := c.reclaimPorts(n); err != nil {
		return fmt.Errorf("another program has taken its port: %w", err)
	}
	return nil
}

func (n *node) releasePorts() {
	closeAll(n.reserved)
	n.reserved = nil
}

// connectPeers makes the other nodes reachable in the namespace of a node.
func (c *Cluster) connectPeers(n *node, l *life, network *sandbox.Network) error {
	l.network = network
	for _, peer := range c.nodes {
		if peer == n {
			continue
		}
		for _, address := range peer.Ports {
			listener, err := network.Listen(address.Public)
			if err != nil {
				return err
			}
			l.peers = append(l.peers, listener)
			c.net.ForwardLink(relay.Link{From: n.ID, To: peer.ID}, listener, c.dialer(peer, address, false))
		}
	}
	return nil
}

// dialer connects to a port of a node, bypassing the relay. forClients is set if it may
// connect on behalf of a client.
func (c *Cluster) dialer(n *node, address Address, forClients bool) relay.Dialer {
	return func(ctx context.Context) (conn net.Conn, err error) {
		l := c.lifeOf(n)
		switch {
		case l == nil:
			return nil, fmt.Errorf("%w: %w", syscall.ECONNREFUSED, ErrDown)
		case l.network != nil:
			conn, err = l.network.Dial(ctx, address.Listen)
		default:
			conn, err = new(net.Dialer).DialContext(ctx, "tcp4", address.Listen)
		}
		if err == nil {
			l.reached.Store(true)
			l.visited.CompareAndSwap(false, forClients)
		}
		return conn, err
	}
}

// Dial connects to the public address of a node, over the link from relay.Outside. It fails if the
// node does not listen, and for all other addresses (CLUSTER-2).
func (c *Cluster) Dial(ctx context.Context, address string) (net.Conn, error) {
	public := address
	if host, port, err := net.SplitHostPort(address); err == nil && (host == "localhost" || host == "") {
		public = net.JoinHostPort("127.0.0.1", port)
	}
	for _, n := range c.nodes {
		for name, a := range n.Ports {
			if a.Public != public {
				continue
			}
			conn, err := c.net.Dial(ctx, relay.Link{From: relay.Outside, To: n.ID}, c.dialer(n, a, true))
			if err != nil {
				return nil, fmt.Errorf("connecting to the %s port of node %d: %w", name, n.ID, err)
			}
			return conn, nil
		}
	}
	return nil, fmt.Errorf("%q is not the public address of a node", address)
}

// senders caches the node of each process, since listing the processes is slow.
type senders struct {
	mu sync.Mutex
	// nodes is replaced, and never changed.
	nodes map[int]uint64
}

// sender returns the node whose process has opened a connection to a proxy, or relay.Outside.
func (c *Cluster) sender(conn net.Conn) uint64 {
	if CheckLinks(Proxy) != nil {
		return relay.Outside
	}
	c.senders.mu.Lock()
	known := c.senders.nodes
	c.senders.mu.Unlock()
	if id := relay.Owners(func() map[int]uint64 { return known })(conn); id != relay.Outside {
		return id
	}
	return relay.Owners(c.listProcesses)(conn)
}

func (c *Cluster) listProcesses() map[int]uint64 {
	nodes := map[int]uint64{}
	for _, id := range c.Members() {
		// A node can connect before Start has recorded its life.
		n := c.nodes[id-1]
		n.starting.RLock()
		l := c.lifeOf(n)
		n.starting.RUnlock()
		if l != nil {
			for _, pid := range l.group.PIDs() {
				nodes[pid] = id
			}
		}
	}
	c.senders.mu.Lock()
	defer c.senders.mu.Unlock()
	c.senders.nodes = nodes
	return nodes
}
