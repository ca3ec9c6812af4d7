package client_test

import (
	"context"
	"log/slog"
	"net"
	"os"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/server"
)

// startCluster starts an empty cluster of one node and four partitions in this process. It returns
// a client of the cluster, and a function that stops both.
func startCluster() (c *client.Client, stop func()) {
	dir, err := os.MkdirTemp("", "holdfast-example-")
	check(err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	address := listener.Addr().String()
	node, err := server.Start(server.Config{
		Node: 1, ClusterName: "example", Members: map[env.NodeID]string{1: address},
		Listen: func(string, string) (net.Listener, error) { return listener, nil },
		Dir:    dir, New: true, Partitions: 4, Replicas: 1, Logger: slog.New(slog.DiscardHandler),
	})
	check(err)
	// Requests have no timeout, so that a slow machine does not fail an example.
	c, err = client.Dial(context.Background(), client.Config{Endpoints: []string{address}, RequestTimeout: -1})
	check(err)
	return c, func() {
		check(c.Close())
		node.Kill()
		check(os.RemoveAll(dir))
	}
}

// check stands in for the error handling of a real program.
func check(err error) {
	if err != nil {
		panic(err)
	}
}
