// Command benchmarks compares Holdfast with etcd, NATS JetStream and Redis on this Linux machine,
// and prints tables of ratios. `go run . --help` lists its commands and flags.
//
// It is a separate module, so that users of Holdfast do not depend on the other stores.
package main
