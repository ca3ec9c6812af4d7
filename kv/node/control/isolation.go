package control

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/placement"
)

const (
	// IsolationPoll is the interval at which Isolation.CutOff must be called.
	IsolationPoll = 200 * time.Millisecond
	// A node is cut off when it has been out of touch for cutOffTimeouts election timeouts, but at
	// least for minCutOff, which is enough for an election on a busy machine.
	cutOffTimeouts, minCutOff = 3, 2 * time.Second
	// startingPatience is added for a node that has not been in touch yet or has no replica. The
	// former may wait for the others to start, and the latter is slow to find a new driver.
	startingPatience = 8 * time.Second
)

// Isolation decides whether a node is cut off from the majority of its cluster (NODE-31).
//
// A node is out of touch while the leader of the metadata group does not reach it, and at least a
// quarter of its replicas have no leader. Neither is enough by itself: the partitions of a large
// cluster work without the metadata group, and a node on the majority's side of a split loses some
// partitions to the minority. The decision needs no messages of its own, and wakes no group.
type Isolation struct {
	local
	agent *Agent

	// polled is the time of the last call, and responses was Agent.responses then.
	polled    env.Instant
	responses uint64
	// outOfTouch is how long the node has been out of touch.
	outOfTouch time.Duration
	wasInTouch bool
}

// CutOff reports whether the node has been out of touch for longer than an election explains.
func (i *Isolation) CutOff() bool {
	now := i.host.Now()
	// If a call is late, the node itself was paused or overloaded, and could not hear the others.
	elapsed := min(now.Sub(i.polled), 2*IsolationPoll)
	responded := i.agent.responses != i.responses
	i.polled, i.responses = now, i.agent.responses

	inTouch, replicas := i.replicasInTouch(now)
	if inTouch || responded {
		i.outOfTouch, i.wasInTouch = 0, true
		return false
	}
	i.outOfTouch += elapsed
	patience := max(cutOffTimeouts*i.cfg.ElectionTimeout, minCutOff)
	if !i.wasInTouch || replicas == 0 {
		patience += startingPatience
	}
	// An unsharded node without a replica has no way to tell.
	return i.outOfTouch >= patience && (replicas > 0 || i.cfg.sharded())
}

// replicasInTouch reports whether the replicas show that the node is in touch. Unless they do, it
// also counts them.
func (i *Isolation) replicasInTouch(now env.Instant) (inTouch bool, replicas int) {
	if meta := i.replicas.Replica(placement.MetaGroup); meta != nil && meta.Raft().InTouch(time.Duration(now)) {
		return true, 0
	}
	lost := 0
	for r := range i.replicas.All() {
		replicas++
		if !r.Raft().InTouch(time.Duration(now)) {
			lost++
		}
	}
	return 4*lost < replicas, replicas
}
