package dev

import (
	"context"
	"fmt"
	"net"
	"sync"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

// Cut simulates network partitions between nodes. Every connection between two nodes is dialed by
// one of them, so it is enough to intercept the dialers.
type Cut struct {
	mu sync.Mutex
	// ids are the nodes by address.
	ids map[string]env.NodeID
	// side maps each node to its side of the network partition. It is nil if there is no partition.
	side  map[env.NodeID]int
	conns map[*cutConn]struct{}
}

// NewCut returns a network of nodes at these addresses.
func NewCut(members map[env.NodeID]string) *Cut {
	c := &Cut{ids: map[string]env.NodeID{}, conns: map[*cutConn]struct{}{}}
	for id, address := range members {
		c.ids[address] = id
	}
	return c
}

// Add adds a node. During a partition it is on the first side.
func (c *Cut) Add(id env.NodeID, address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ids[address] = id
	if c.side != nil {
		c.side[id] = 1
	}
}

func (c *Cut) at(address string) env.NodeID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ids[address]
}

// Dialer opens a node's connections to the others.
func (c *Cut) Dialer(from env.NodeID) dial.Func {
	return func(ctx context.Context, address string) (net.Conn, error) {
		to := c.at(address)
		var d net.Dialer
		conn, err := d.DialContext(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		return c.watch(conn, from, to)
	}
}

// watch tracks a connection, or closes it if the nodes are on different sides.
func (c *Cut) watch(conn net.Conn, from, to env.NodeID) (net.Conn, error) {
	watched := &cutConn{Conn: conn, cut: c, from: from, to: to}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.apart(from, to) {
		_ = conn.Close()
		return nil, fmt.Errorf("node %d and node %d are on different sides of a network partition", from, to)
	}
	c.conns[watched] = struct{}{}
	return watched, nil
}

// Split separates the nodes into sides; nodes that are not named form another one.
func (c *Cut) Split(sides [][]env.NodeID) {
	c.mu.Lock()
	c.side = map[env.NodeID]int{}
	for i, nodes := range sides {
		for _, id := range nodes {
			c.side[id] = i + 1
		}
	}
	var broken []*cutConn
	for conn := range c.conns {
		if c.apart(conn.from, conn.to) {
			broken = append(broken, conn)
		}
	}
	c.mu.Unlock()
	for _, conn := range broken {
		_ = conn.Close()
	}
}

// Heal ends the partition.
func (c *Cut) Heal() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.side = nil
}

// Side is where a node is during a partition.
func (c *Cut) Side(id env.NodeID) (side int, partitioned bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.side[id], c.side != nil
}

func (c *Cut) apart(a, b env.NodeID) bool { return c.side != nil && c.side[a] != c.side[b] }

// cutConn is a connection that its Cut can break.
type cutConn struct {
	net.Conn
	cut      *Cut
	from, to env.NodeID
}

// Close implements net.Conn.
func (c *cutConn) Close() error {
	c.cut.mu.Lock()
	delete(c.cut.conns, c)
	c.cut.mu.Unlock()
	return c.Conn.Close()
}
