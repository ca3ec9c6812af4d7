package replica

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/raft"
)

// core is the Raft core of a replica, with the few facts that every user of it needs. The Replica
// owns it, and its parts point to it.
type core struct {
	raft *raft.Raft
	// now is the latest time that the replica was given.
	now env.Instant
	// stopped is set by Replica.Stop. The Raft core must not be driven after that.
	stopped bool
	halt    halt

	group           raft.GroupID
	id              raft.ReplicaID
	electionTimeout time.Duration
	limits          Limits
	health          *health.Monitor
}

// advance moves the time forward. An earlier time is ignored.
func (c *core) advance(now env.Instant) { c.now = max(c.now, now) }

// runningLeader reports whether the replica is the leader and has not stopped.
func (c *core) runningLeader() bool { return !c.stopped && c.raft.Role() == raft.Leader }

// leadsIn reports whether the replica is the leader of the given term.
func (c *core) leadsIn(term uint64) bool {
	return c.raft.Role() == raft.Leader && c.raft.Term() == term
}
