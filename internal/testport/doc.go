// Package testport reserves loopback ports for the servers of tests, live runs and benchmarks.
//
// A reservation is an idle connection to the port. The system does not give such a port to another
// program, either for listening or for an outgoing connection. A server can still listen on it, any
// number of times, if it sets SO_REUSEADDR as all Go programs do. The port therefore stays with a
// node while that node is down.
//
// The package does not import testing, because the holdfast program links it.
package testport
