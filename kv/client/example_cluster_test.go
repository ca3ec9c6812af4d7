package client_test

import (
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/kv/server/servertest"
	"github.com/holdfastdb/holdfast/kv/storage"
)

// startCluster starts an empty cluster of one node and four partitions in this process. It returns
// a client of the cluster, and a function that stops both.
func startCluster() (c *client.Client, stop func()) {
	var e example
	cluster := servertest.Start(&e, 1, func(cfg *server.Config) {
		cfg.Partitions = 4
		cfg.Replicas = 1
		// Files in memory also work on a system that runs no servers.
		cfg.FS = storage.Files(vfs.NewMem())
	})
	return servertest.Dial(&e, cluster.Endpoints()...), e.stop
}

// example stands in for the testing.T that examples do not have.
type example struct{ cleanups []func() }

func (*example) Helper()            {}
func (*example) Fatal(args ...any)  { panic(fmt.Sprint(args...)) }
func (e *example) Cleanup(f func()) { e.cleanups = append(e.cleanups, f) }

func (e *example) stop() {
	for _, cleanup := range slices.Backward(e.cleanups) {
		cleanup()
	}
}

// check stands in for the error handling of a real program.
func check(err error) {
	if err != nil {
		panic(err)
	}
}
