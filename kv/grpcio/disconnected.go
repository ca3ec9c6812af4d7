package grpcio

import "context"

// Disconnected reports whether the connection of a call is closed. That tells a client that has
// lost its connection from one that has canceled the call.
func Disconnected(ctx context.Context) bool {
	n := connOf(ctx)
	return n != nil && connKind(n.kind.Load()) == connClosed
}
