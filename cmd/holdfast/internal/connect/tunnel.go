package connect

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// view is what the node at an endpoint knows of its cluster.
type view struct {
	node    uint64
	nodes   []*kvpb.RoutingNode
	leaders []uint64
}

// checkTunnel fails if the endpoints lead to some nodes through a forwarded port or a load
// balancer, while a leader cannot be reached at all. The client would wait for that leader in
// silence. Any other trouble may pass, and is left to the client's timeout.
func (o *Options) checkTunnel(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, min(o.Timeout, 2*attemptTimeout))
	defer cancel()
	views := make(chan *view, len(o.Endpoints))
	for _, endpoint := range o.Endpoints {
		go func() { views <- viewFrom(ctx, endpoint) }()
	}
	isEndpoint := func(n *kvpb.RoutingNode) bool { return slices.Contains(o.Endpoints, n.Address) }
	var last view
	var reached []uint64
	for range o.Endpoints {
		if v := <-views; v != nil {
			if slices.ContainsFunc(v.nodes, isEndpoint) {
				return nil
			}
			last, reached = *v, append(reached, v.node)
		}
	}
	missing := slices.IndexFunc(last.leaders, func(id uint64) bool { return id != 0 && !slices.Contains(reached, id) })
	if missing < 0 || len(last.nodes) == 0 || anyOpens(ctx, last.nodes) || ctx.Err() != nil {
		return nil
	}
	var addresses []string
	for _, n := range last.nodes {
		addresses = append(addresses, n.Address)
	}
	err := fmt.Errorf("the command needs node %d, which leads, but this machine cannot reach the nodes at their own addresses: %s",
		last.leaders[missing], strings.Join(addresses, ", "))
	return exit.With(exit.NotApplied, err, "run it where these addresses can be reached, or forward a port to each node and list them all in --endpoints")
}

// viewFrom returns nil if the node does not respond.
func viewFrom(ctx context.Context, endpoint string) *view {
	conn, err := Open(ctx, endpoint)
	if err != nil {
		return nil
	}
	defer conn.Close()
	resp, err := kvpb.NewKVClient(conn).Do(ctx, &kvpb.Request{Kind: kvpb.RequestKind_TABLE})
	if err != nil || resp.Table == nil {
		return nil
	}
	v := &view{node: resp.Node, nodes: resp.Table.Nodes}
	for _, p := range resp.Table.Places {
		v.leaders = append(v.leaders, p.Leader)
	}
	if resp.Table.Partitions == 0 { // The table of an unsharded cluster names no leader.
		status, _ := kvpb.NewClusterClient(conn).Status(ctx, &kvpb.StatusRequest{})
		for _, g := range status.GetGroups() {
			v.leaders = append(v.leaders, g.LeaderNode)
		}
	}
	return v
}

// anyOpens reports whether a connection to one of the nodes opens.
func anyOpens(ctx context.Context, nodes []*kvpb.RoutingNode) bool {
	opened := make(chan bool, len(nodes))
	for _, n := range nodes {
		go func() {
			conn, err := Open(ctx, n.Address)
			opened <- err == nil && closeReady(conn)
		}()
	}
	for range nodes {
		if <-opened {
			return true
		}
	}
	return false
}

// closeReady closes a connection, and reports whether it was ready.
func closeReady(conn *grpc.ClientConn) bool {
	defer conn.Close()
	return conn.GetState() == connectivity.Ready
}
