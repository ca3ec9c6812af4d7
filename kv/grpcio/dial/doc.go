// Package dial opens gRPC connections to nodes, for clients and for other nodes, and provides the
// codec that both ends use. It imports no server code, so that programs that use the Go client do
// not link any.
package dial
