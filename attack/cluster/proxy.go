package cluster

import (
	"fmt"
	"net"
	"sync"

	"github.com/holdfastdb/holdfast/attack/relay"
)

// This file has what only the network Proxy needs.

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
	for _, l := range n.reserved {
		_ = l.Close() // A listener has nothing to lose.
	}
	n.reserved = nil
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
