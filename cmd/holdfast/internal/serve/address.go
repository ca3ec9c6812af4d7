package serve

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/server"
)

// checkAdvertise rejects an address that other machines cannot use.
func (o *options) checkAdvertise() error {
	if o.advertise == "" {
		return nil
	}
	const next = "use a name or an address of this machine that the others can reach, e.g. --advertise node4.example.com:7001"
	if err := connect.CheckAddress(o.advertise); err != nil {
		return exit.Usagef(next, "--advertise: %w", err)
	}
	if unspecified(o.advertise) {
		return exit.Usagef(next, "--advertise: %s is not a reachable address", o.advertise)
	}
	return nil
}

// unspecified reports whether an address can only be listened on, such as 0.0.0.0:7001.
func unspecified(address string) bool {
	host, _, err := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	return err == nil && ip != nil && ip.IsUnspecified()
}

// useAddresses adds this node's address to the members from --peers, and returns the address to
// listen on, or "" if that is the same address. A node that has --advertise and is not in --peers
// joins through the other nodes.
func (o *options) useAddresses(members map[env.NodeID]string) (listen string) {
	self := env.NodeID(o.id)
	named := members[self]
	if o.advertise != "" && named == "" && len(members) > 0 && len(o.join) == 0 {
		o.join, o.waitForPeers = slices.Sorted(maps.Values(members)), true
	}
	members[self] = cmp.Or(o.advertise, named, o.listen)
	return cmp.Or(o.listen, named)
}

// correctAddress corrects this node's address in --peers if the node moved to another port.
func (o *options) correctAddress(ctx context.Context, cfg *server.Config) {
	known := cfg.Members[cfg.Node]
	if o.advertise != "" || !o.movedPort(ctx, known) {
		return
	}
	cfg.Logger.Warn("this node's address in --peers is out of date; using --listen", "peers", known, "listen", o.listen)
	cfg.Members[cfg.Node] = o.listen
}

// movedPort reports whether an existing node has moved from its port in --peers: --listen names
// another port, and nothing accepts connections at the old port, which could otherwise belong to a
// proxy.
func (o *options) movedPort(ctx context.Context, known string) bool {
	host, port, err := net.SplitHostPort(known)
	newHost, newPort, newErr := net.SplitHostPort(o.listen)
	if err != nil || newErr != nil || host != newHost || port == newPort || newPort == "0" || !hasData(o.data) {
		return false
	}
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", known)
	if err == nil {
		_ = conn.Close()
		return false
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
