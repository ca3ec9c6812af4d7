package measure

import (
	"maps"
	"net"

	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/relay"
)

// limitLinks puts a proxy at the address at which each server is known to the others, and limits
// the traffic between them. The traffic of clients has no limit. No server may run yet.
func (c *cluster) limitLinks() error {
	c.links = relay.New(relay.Owners(func() map[int]uint64 {
		c.launching.Lock()
		defer c.launching.Unlock()
		return maps.Clone(c.serverOfPID)
	}))
	nemesis.Limit(c.links, servers, c.store.bandwidth)
	for i := range c.nodes {
		n := &c.nodes[i]
		public := n.Peers[i]
		if c.store.OnePort {
			public = n.Clients[i]
		}
		var err error
		if n.Listen, err = c.ports.Address(); err != nil {
			return err
		}
		listener, err := net.Listen("tcp", public)
		if err != nil {
			return err
		}
		c.links.Front(uint64(n.ID), listener, n.Listen)
	}
	return nil
}
