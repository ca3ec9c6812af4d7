package serve

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/env"
)

// checkAddresses tries to listen on the node's addresses.
func checkAddresses(ctx context.Context, n *hostNeeds) (all []finding) {
	for _, flag := range slices.Sorted(maps.Keys(n.Listen)) {
		address := n.Listen[flag]
		l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
		switch {
		case err == nil:
			_ = l.Close()
			all = append(all, fine("%s %s is free", flag, address))
		case errors.Is(err, syscall.EADDRINUSE):
			all = append(all, n.usedPort(ctx, flag, address))
		default:
			all = append(all, problem("use an address of this machine, or only a port, such as :7001", "cannot listen on %s %s: %v", flag, address, err))
		}
	}
	return all
}

// usedPort reports on a port that is in use, which is fine if the node itself uses it.
func (n *hostNeeds) usedPort(ctx context.Context, flag, address string) finding {
	if host, port, err := net.SplitHostPort(address); err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
		address = net.JoinHostPort("localhost", port)
	}
	if s, err := nodestatus.QueryNode(ctx, address); err == nil && s.Cluster == n.Cluster && s.Node == uint64(n.ID) {
		return fine("the node is running on %s", address)
	}
	return problem("if the node is not running, stop the process that uses the port, or choose another one", "the port of %s %s is in use", flag, address)
}

// checkOthers probes the other nodes concurrently.
func checkOthers(ctx context.Context, n *hostNeeds) []finding {
	all := make([]finding, len(n.Others)+len(n.Seeds))
	var asked sync.WaitGroup
	for i, id := range slices.Sorted(maps.Keys(n.Others)) {
		asked.Go(func() { all[i] = n.look(ctx, id, n.Others[id]) })
	}
	for i, address := range n.Seeds {
		asked.Go(func() { all[len(n.Others)+i] = n.look(ctx, 0, address) })
	}
	asked.Wait()
	return all
}

// dialTime is how long another machine may take to accept or refuse a connection.
const dialTime = 3 * time.Second

// look probes the node at an address. id is 0 if the node's id is unknown.
func (n *hostNeeds) look(ctx context.Context, id env.NodeID, address string) finding {
	name := "the node at " + address
	if id != 0 {
		name = fmt.Sprintf("node %d at %s", id, address)
	}
	conn, err := (&net.Dialer{Timeout: dialTime}).DialContext(ctx, "tcp", address)
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return fine("%s is not running; its machine responds", name)
	case err != nil:
		return problem("check the name and the address, that the machine is up, and that no firewall drops connections to the port", "%s cannot be reached: %v", name, err)
	}
	_ = conn.Close()
	s, err := nodestatus.QueryNode(ctx, address)
	switch {
	case err != nil:
		return problem("check that a node listens on this port, and whether it needs certificates (--tls-dir)", "%s does not respond: %v", name, err)
	case s.Cluster != n.Cluster:
		return problem("correct --cluster or the address", "%s belongs to cluster %q, not to %q", name, s.ClusterName, n.ClusterName)
	case s.Node == uint64(n.ID) && id != n.ID:
		return problem("give each node its own --id", "%s has the id of this node", name)
	case id != 0 && s.Node != uint64(id):
		return problem("correct --peers", "%s is node %d", name, s.Node)
	}
	return fine("%s answers", name)
}
