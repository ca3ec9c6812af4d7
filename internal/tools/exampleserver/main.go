package main

import (
	"bufio"
	"fmt"
	"log"
	"log/slog"
	"os"

	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/kv/storage"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
)

func main() {
	var ports testport.Pool
	for requests := bufio.NewScanner(os.Stdin); requests.Scan(); {
		address, err := ports.Address()
		if err != nil {
			log.Fatal(err)
		}
		_, err = server.Start(server.Config{
			Node: 1, ClusterName: "example", Members: map[env.NodeID]string{1: address}, New: true, Partitions: 4, Replicas: 1,
			// Files in memory also work on a system that runs no servers.
			Dir: "data", FS: storage.Files(memfs.NewDisk(1).Mount()), Logger: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(address)
	}
}
