package main

import (
	"encoding/json"
	"errors"
	"io"
	"maps"
	"strconv"
	"sync"

	"github.com/hashicorp/raft"
)

// command is an entry of the log.
type command struct {
	Key, Value string
	Increment  bool
}

func (c command) encode() []byte {
	data, _ := json.Marshal(c) // Strings always have an encoding.
	return data
}

// state is the replicated state machine.
type state struct {
	mu     sync.Mutex
	values map[string]string
}

func (s *state) get(key string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if value, exists := s.values[key]; exists {
		return value, nil
	}
	return "", errMissing
}

func (s *state) Apply(entry *raft.Log) any {
	var c command
	if err := json.Unmarshal(entry.Data, &c); err != nil {
		panic(err) // A node that skipped the entry would diverge.
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.Increment {
		n, _ := strconv.Atoi(s.values[c.Key]) // Anything but a number counts as 0.
		c.Value = strconv.Itoa(n + 1)
	}
	s.values[c.Key] = c.Value
	return c.Value
}

func (s *state) Snapshot() (raft.FSMSnapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return snapshot(maps.Clone(s.values)), nil
}

func (s *state) Restore(from io.ReadCloser) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.values)
	return json.NewDecoder(from).Decode(&s.values)
}

type snapshot map[string]string

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (snapshot) Release() {}
