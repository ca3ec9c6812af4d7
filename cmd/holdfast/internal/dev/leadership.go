package dev

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// HandOver asks the leader of an unsharded cluster to transfer leadership to a node, 0 for the best
// candidate.
func (c *Cluster) HandOver(ctx context.Context, from, to env.NodeID) (*kvpb.TransferLeaderResponse, error) {
	conn, err := connect.Node(ctx, c.members[from])
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return kvpb.NewClusterClient(conn).TransferLeader(ctx, &kvpb.TransferLeaderRequest{ToNode: uint64(to)})
}

// AwaitLeader waits until all groups have leaders. It returns false if ctx ends first.
func (c *Cluster) AwaitLeader(ctx context.Context) bool {
	for !c.led(ctx) {
		if !sleep.For(ctx, 10*time.Millisecond) {
			return false
		}
	}
	return true
}

// led reports whether each group has a leader that is running.
func (c *Cluster) led(ctx context.Context) bool {
	// There is one more group: the metadata group, or the only group of an unsharded cluster.
	return len(c.claims(ctx)) >= c.mark.Partitions+1
}

// claim is a node that reports leading a group in a term.
type claim struct {
	node env.NodeID
	term uint64
}

// claims returns, for each group that a running node leads, the claim with the highest term.
func (c *Cluster) claims(ctx context.Context) map[uint64]claim {
	claims := map[uint64]claim{}
	for _, id := range c.IDs() {
		st, err := c.Status(ctx, id)
		if err != nil {
			continue
		}
		for _, g := range st.GetGroups() {
			if g.LeaderNode == uint64(id) && g.Term > claims[g.Group].term {
				claims[g.Group] = claim{id, g.Term}
			}
		}
	}
	return claims
}

// leader returns the node that leads the most groups, or 0 if no node leads any.
func (c *Cluster) leader(ctx context.Context) env.NodeID {
	leads := map[env.NodeID]int{}
	for _, x := range c.claims(ctx) {
		leads[x.node]++
	}
	var most env.NodeID
	for _, id := range c.IDs() {
		if leads[id] > leads[most] {
			most = id
		}
	}
	return most
}
