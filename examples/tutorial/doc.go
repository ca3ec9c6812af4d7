// Command tutorial is the program of docs/start/tutorial.md. It sells tickets in transactions while
// it holds a distributed lock, and follows the remaining stock with a watch. It keeps running when
// a node of the cluster is killed.
//
// Start a cluster with `go run ./cmd/holdfast dev`, and then run `go run ./examples/tutorial`.
package main
