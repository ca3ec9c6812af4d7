package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"

	"github.com/holdfastdb/holdfast/attack/relay"
)

// assignAddresses chooses the addresses of all nodes.
func (c *Cluster) assignAddresses() error {
	if c.cfg.Network == Hosts {
		return c.nameHosts()
	}
	for _, n := range c.nodes {
		if err := c.openPorts(n); err != nil {
			return err
		}
	}
	return nil
}

// openPorts chooses the ports of a node on 127.0.0.1, and lets the relay serve the public ones.
func (c *Cluster) openPorts(n *node) error {
	c.relay.SetDown(n.ID, true)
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
			c.relay.Forward(n.ID, public, c.dialer(n, address.Listen))
		} else {
			c.relay.ForwardLink(relay.Link{From: relay.Outside, To: n.ID}, public, c.dialer(n, address.Listen))
		}
		n.Ports[name] = address
		n.numbers = append(n.numbers, uint16(public.Addr().(*net.TCPAddr).Port))
	}
	return nil
}

// Set replaces the rules of all links. See CheckLinks.
func (c *Cluster) Set(rules map[relay.Link]relay.Rule) {
	if c.cfg.Machines != nil {
		c.cfg.Machines.Set(rules)
	}
	c.relay.Set(rules)
	c.packets.Set(rules)
}

// Effects returns the total effects so far on some links.
func (c *Cluster) Effects(links ...relay.Link) (sum relay.Effects) {
	for _, link := range links {
		parts := []relay.Effects{c.relay.Effects(link), c.packets.Effects(link)}
		if c.cfg.Machines != nil {
			parts = append(parts, c.cfg.Machines.Effects(link))
		}
		for _, e := range parts {
			sum.Held += e.Held
			sum.Late += e.Late
			sum.Reset += e.Reset
			sum.Refused += e.Refused
			sum.Passed += e.Passed
		}
	}
	return sum
}

// dialer connects to the address at which a node listens, bypassing the relay.
func (c *Cluster) dialer(n *node, address string) relay.Dialer {
	return func(ctx context.Context) (conn net.Conn, err error) {
		l := c.lifeOf(n)
		switch {
		case l == nil:
			return nil, fmt.Errorf("%w: %w", syscall.ECONNREFUSED, ErrDown)
		case l.network != nil:
			conn, err = l.network.Dial(ctx, address)
		default:
			conn, err = new(net.Dialer).DialContext(ctx, "tcp4", address)
		}
		if err == nil {
			l.noteAccepted(relay.Outside)
		}
		return conn, err
	}
}

func (c *Cluster) noteAccepted(id, from uint64) {
	if l := c.lifeOf(c.nodes[id-1]); l != nil {
		l.noteAccepted(from)
	}
}

func (l *life) noteAccepted(from uint64) {
	l.reached.Store(true)
	if from == relay.Outside {
		l.visited.Store(true)
	}
}

// Dial connects to the public address of a node, over the link from relay.Outside. It fails if the
// node does not listen, and for all other addresses (CLUSTER-2).
func (c *Cluster) Dial(ctx context.Context, address string) (net.Conn, error) {
	n, listen := c.resolve(address)
	if n == nil {
		return nil, fmt.Errorf("%q is not the public address of a node", address)
	}
	if c.cfg.Machines != nil {
		return new(net.Dialer).DialContext(ctx, "tcp4", listen)
	}
	conn, err := c.relay.Dial(ctx, relay.Link{From: relay.Outside, To: n.ID}, c.dialer(n, listen))
	if err != nil {
		return nil, fmt.Errorf("connecting to node %d: %w", n.ID, err)
	}
	return conn, nil
}

// resolve returns the node that has a public address, or nil, and the address at which it listens.
func (c *Cluster) resolve(address string) (_ *node, listen string) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, ""
	}
	if host == "localhost" || host == "" {
		host = "127.0.0.1"
	}
	for _, n := range c.nodes {
		if host == n.Host || host == n.IP {
			return n, net.JoinHostPort(n.IP, port)
		}
		for _, a := range n.Ports {
			if a.Public == net.JoinHostPort(host, port) {
				return n, a.Listen
			}
		}
	}
	return nil, ""
}
