package client_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/testcache"
	"github.com/holdfastdb/holdfast/kv/client"
)

// exampleServer starts the program that serves the clusters, and returns its input and output. It
// exits with this process.
var exampleServer = sync.OnceValues(func() (io.Writer, io.Reader) {
	const program = "github.com/holdfastdb/holdfast/internal/tools/exampleserver"
	check(testcache.DependOn(context.Background(), program))
	cmd := exec.Command("go", "run", "-buildvcs=false", program)
	cmd.Stderr = os.Stderr
	requests, err := cmd.StdinPipe()
	check(err)
	addresses, err := cmd.StdoutPipe()
	check(err)
	check(cmd.Start())
	return requests, addresses
})

// startCluster starts an empty cluster of one node and four partitions. It returns a client of the
// cluster, and a function that closes it.
func startCluster() (c *client.Client, stop func()) {
	requests, addresses := exampleServer()
	_, err := fmt.Fprintln(requests)
	check(err)
	var address string
	_, err = fmt.Fscanln(addresses, &address)
	check(err)
	c, err = client.Dial(context.Background(), client.Config{Endpoints: []string{address}, RequestTimeout: 10 * time.Minute})
	check(err)
	return c, func() { _ = c.Close() }
}

// check stands in for the error handling of a real program.
func check(err error) {
	if err != nil {
		panic(err)
	}
}
