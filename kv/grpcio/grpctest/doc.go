// Package grpctest runs gRPC servers, connections and event loops for tests that replace the node
// with a fake. All of them end with the test. Package servertest starts real nodes.
//
// It does not import grpcio, so that the tests of that package can use it.
package grpctest
