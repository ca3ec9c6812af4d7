package rafttest

import (
	"errors"
	"iter"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/raftcheck"
)

// errChecked rejects a disk that no step of the specification has written.
var errChecked = errors.New("the specification cannot follow a replica whose disk is replaced: " +
	"reach the state by a run, or use add-replicas with specification=false (Cluster.SkipSpecification)")

var program = raftcheck.Compile()

// specification executes spec/raft.spec next to the replicas of a Cluster (TEST-7).
type specification struct {
	// group is nil if the cluster is not checked.
	group *raftcheck.Group
}

// attachSpecification makes each rejected step a violation. No replica may have started.
func (c *Cluster) attachSpecification() {
	c.spec.group = raftcheck.NewGroup(program)
	c.spec.group.OnRejection = func(r *raftcheck.Rejection) { c.violate("specification/%s: %w", r.Rule, r) }
}

// SkipSpecification ends the check against the specification, for a test that invents disks or
// messages that no replica has written or sent. The other invariants are still checked.
func (c *Cluster) SkipSpecification() { c.spec.group = nil }

// Checked reports whether each step so far was checked against the specification.
func (c *Cluster) Checked() bool { return c.spec.group != nil }

// Steps yields the name of each step of the specification, and how often the replicas have taken
// it. It yields nothing unless the cluster is Checked.
func (c *Cluster) Steps() iter.Seq2[string, int64] {
	if !c.Checked() {
		return func(func(string, int64) bool) {}
	}
	return c.spec.group.Taken()
}

func (s *specification) written(id raft.ReplicaID, p *raft.Persist) {
	if s.group != nil {
		s.group.Replica(id).Written(p)
	}
}

// observer passes the events of one replica on for as long as the cluster is checked.
type observer struct {
	spec *specification
	id   raft.ReplicaID
}

// Observe implements raft.Observer.
func (o observer) Observe(e raft.Event) {
	if o.spec.group != nil {
		o.spec.group.Replica(o.id).Observe(e)
	}
}
