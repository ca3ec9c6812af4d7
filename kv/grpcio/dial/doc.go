// Package dial opens gRPC connections to nodes, for clients and other nodes, and has the codec of
// both ends. It imports no server code, so that programs with the Go client do not contain any.
package dial
