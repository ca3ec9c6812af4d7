package raft

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Checker checks one group against spec/raft.spec. It stands for a raftcheck.Group, which the tests
// in this package cannot import, because raftcheck imports raft.
type Checker interface {
	Replica(ReplicaID) ReplicaChecker
	// Err returns the first step that the specification has rejected.
	Err() error
	Save() string
	Load(string)
}

// ReplicaChecker stands for a raftcheck.Replica.
type ReplicaChecker interface {
	Observer
	Written(*Persist)
}

// NewChecker returns a Checker in the initial state. The external test package sets it.
var NewChecker func() Checker

// skipSpecification ends the check against the specification, for a test that replaces a disk.
func (c *cluster) skipSpecification() { c.checker = nil }

// write makes a write of a replica durable.
func (c *cluster) write(id ReplicaID, p Persist) {
	c.disks[id].write(p)
	if c.checker != nil {
		c.checker.Replica(id).Written(&p)
	}
}

// clusterObserver passes the events of one replica on for as long as its cluster is checked.
type clusterObserver struct {
	cluster *cluster
	id      ReplicaID
}

func (o clusterObserver) Observe(e Event) {
	if o.cluster.checker != nil {
		o.cluster.checker.Replica(o.id).Observe(e)
	}
}

// Goal: the harness fails a test in which the specification rejects a step. Method: a replica
// restarts without the vote that its disk has stored, which no other check of the harness notices.
func TestClusterReportsARejectedStep(t *testing.T) {
	for _, checked := range []bool{true, false} {
		c := newCluster(t, 3, 1, nil)
		id, audit, checker := c.elect().ID(), &verdict{}, c.checker
		if !checked {
			c.skipSpecification()
		}
		c.t = audit
		c.crash(id)
		c.disks[id].State.Vote = 0
		c.start(id)
		require.Equal(t, checked, audit.failed)
		if checked {
			require.ErrorContains(t, checker.Err(), "specification/Restart/keeps-vote")
		}
	}
}
