package main

import (
	"errors"
	"flag"
	"io/fs"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
)

const storeFile = "raft.db"

func main() {
	listen := flag.String("listen", "", "address for clients")
	peer := flag.String("peer", "", "address for the other nodes")
	peers := flag.String("peers", "", "addresses of all nodes, separated by commas")
	reads := flag.String("reads", "barrier", "what precedes a read: barrier, or verify, which is not enough")
	flag.Parse()
	s := &service{state: &state{values: map[string]string{}}, barrier: *reads == "barrier"}
	var err error
	if s.raft, err = startRaft(s.state, *peer, strings.Split(*peers, ",")); err != nil {
		log.Fatal(err)
	}
	log.Fatal(http.ListenAndServe(*listen, s.routes()))
}

// startRaft keeps its files in the working directory.
func startRaft(machine raft.FSM, self string, all []string) (*raft.Raft, error) {
	config := raft.DefaultConfig()
	config.LocalID, config.LogLevel = raft.ServerID(self), "INFO"
	if err := createStore(); err != nil {
		return nil, err
	}
	// Every start does this, since an earlier one may have been killed just after it named the store.
	if err := syncDirectory(); err != nil {
		return nil, err
	}
	store, storeErr := boltdb.NewBoltStore(storeFile)
	snapshots, snapshotErr := raft.NewFileSnapshotStore(".", 2, os.Stderr)
	transport, transportErr := raft.NewTCPTransport(self, nil, 3, 5*time.Second, os.Stderr)
	if err := errors.Join(storeErr, snapshotErr, transportErr); err != nil {
		return nil, err
	}
	var members raft.Configuration
	for _, address := range all {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(address), Address: raft.ServerAddress(address)})
	}
	err := raft.BootstrapCluster(config, store, store, snapshots, transport, members)
	if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return nil, err
	}
	return raft.NewRaft(config, machine, store, store, snapshots, transport)
}

// createStore creates the store under another name, unless it exists. bbolt writes its first pages
// in place, so a power loss could otherwise leave a file that never opens.
func createStore() error {
	const unfinished = storeFile + ".new"
	if _, err := os.Stat(storeFile); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.RemoveAll(unfinished); err != nil {
		return err
	}
	store, err := boltdb.NewBoltStore(unfinished)
	if err != nil {
		return err
	}
	if err := store.Close(); err != nil {
		return err
	}
	return os.Rename(unfinished, storeFile)
}

func syncDirectory() error {
	dir, err := os.Open(".")
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
