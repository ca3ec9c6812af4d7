package raft_test

import (
	"fmt"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/raftcheck"
)

func init() {
	program := raftcheck.Compile()
	raft.NewChecker = func() raft.Checker { return checker{raftcheck.NewGroup(program)} }
}

// checker implements raft.Checker.
type checker struct{ group *raftcheck.Group }

func (c checker) Replica(id raft.ReplicaID) raft.ReplicaChecker { return c.group.Replica(id) }

func (c checker) Save() string { return string(c.group.Save()) }

func (c checker) Load(state string) { c.group.Load(raftcheck.State(state)) }

func (c checker) Err() error {
	if r := c.group.Rejection(); r != nil {
		return fmt.Errorf("specification/%s: %w", r.Rule, r)
	}
	return nil
}
