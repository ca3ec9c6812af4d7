package raft

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
)

// Config describes one node.
type Config struct {
	Dir string
	// Client and Peer are the node's own addresses, and Peers those of all nodes.
	Client, Peer string
	Peers        []string
	// Wrap, if it is not nil, changes the transport.
	Wrap func(*raft.NetworkTransport) raft.Transport
}

// Serve runs a node. It only returns with an error.
func Serve(c Config) error {
	logs, err := boltdb.NewBoltStore(filepath.Join(c.Dir, "raft.db"))
	if err != nil {
		return err
	}
	snapshots, err := raft.NewFileSnapshotStore(c.Dir, 2, os.Stderr)
	if err != nil {
		return err
	}
	tcp, err := raft.NewTCPTransport(c.Peer, nil, 3, 5*time.Second, os.Stderr)
	if err != nil {
		return err
	}
	var transport raft.Transport = tcp
	if c.Wrap != nil {
		transport = c.Wrap(tcp)
	}

	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(c.Peer)
	config.LogLevel = "INFO"
	var members raft.Configuration
	for _, peer := range c.Peers {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(peer), Address: raft.ServerAddress(peer)})
	}
	err = raft.BootstrapCluster(config, logs, logs, snapshots, transport, members)
	if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return err
	}
	s := &store{state: state{Values: map[string]string{}, Checksums: map[uint64]uint32{}}}
	if s.raft, err = raft.NewRaft(config, s, logs, logs, snapshots, transport); err != nil {
		return err
	}

	mux := http.NewServeMux()
	mux.HandleFunc("/keys/{key}", s.serveKey)
	return http.ListenAndServe(c.Client, mux)
}

// command writes a key, or reads it if Value is empty. Index and Checksum say what the node that
// proposed the command had applied by then.
type command struct {
	Key, Value string
	Index      uint64
	Checksum   uint32
}

// state is what the commands up to Index have made of the keys.
type state struct {
	Values map[string]string
	Index  uint64
	// Checksums has a checksum of all commands up to each index.
	Checksums map[uint64]uint32
}

// store implements raft.FSM.
type store struct {
	raft  *raft.Raft
	mu    sync.Mutex
	state state
}

// serveKey passes reads through the log too, so that they are linearizable.
func (s *store) serveKey(w http.ResponseWriter, r *http.Request) {
	value, err := io.ReadAll(r.Body)
	if reportError(w, err) {
		return
	}
	s.mu.Lock()
	c := command{r.PathValue("key"), string(value), s.state.Index, s.state.Checksums[s.state.Index]}
	s.mu.Unlock()
	data, err := json.Marshal(c)
	if reportError(w, err) {
		return
	}
	applied := s.raft.Apply(data, time.Second)
	if reportError(w, applied.Error()) {
		return
	}
	if applied.Response() == "" {
		http.NotFound(w, r)
		return
	}
	fmt.Fprint(w, applied.Response())
}

// reportError responds with an error, and reports whether there is one.
func reportError(w http.ResponseWriter, err error) bool {
	switch {
	case errors.Is(err, raft.ErrNotLeader):
		http.Error(w, err.Error(), http.StatusMisdirectedRequest)
	case err != nil:
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
	return err != nil
}

// Apply panics if this node has applied other commands than the node that proposed the entry.
// Clients would only notice that if this node became the leader before the key was overwritten.
func (s *store) Apply(entry *raft.Log) any {
	var c command
	if err := json.Unmarshal(entry.Data, &c); err != nil {
		panic(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state.Checksums[c.Index] != c.Checksum {
		panic(fmt.Sprintf("this node has applied other commands than the leader, up to the index %d", c.Index))
	}
	s.state.Checksums[entry.Index] = crc32.Update(s.state.Checksums[s.state.Index], crc32.IEEETable, entry.Data)
	s.state.Index = entry.Index
	if c.Value != "" {
		s.state.Values[c.Key] = c.Value
	}
	return s.state.Values[c.Key]
}

func (s *store) Snapshot() (raft.FSMSnapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return state{maps.Clone(s.state.Values), s.state.Index, maps.Clone(s.state.Checksums)}, nil
}

func (s *store) Restore(from io.ReadCloser) error {
	var restored state
	if err := json.NewDecoder(from).Decode(&restored); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state = restored
	return nil
}

// Persist implements raft.FSMSnapshot.
func (s state) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// Release implements raft.FSMSnapshot.
func (state) Release() {}
