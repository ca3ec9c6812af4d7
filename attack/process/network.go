package process

import (
	"context"

	"github.com/holdfastdb/holdfast/attack/sandbox"
)

// Network is the network of a cluster, for programs that are not nodes but must reach them.
type Network interface {
	// Join returns the namespaces for one program, or nil if the host's network will do. The caller
	// calls leave when the program has ended.
	Join() (isolation *sandbox.Isolation, leave func())
}

type networkKey struct{}

// WithNetwork returns a context that carries a Network. It passes through drivers that wrap others.
func WithNetwork(ctx context.Context, network Network) context.Context {
	return context.WithValue(ctx, networkKey{}, network)
}

// NetworkFrom returns the Network of a context, or nil.
func NetworkFrom(ctx context.Context) Network {
	network, _ := ctx.Value(networkKey{}).(Network)
	return network
}
