package control

import (
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// levelPings is the feature level from which all nodes respond to pings.
const levelPings = feature.LevelQuotas

// complaints finds the obstacles that the driver cannot see in reports (PLACE-13).
//
// A node becomes a suspect when one of its replicas does not respond to a leader on this node. It
// is then pinged until it responds, even if its replicas have been replaced by then. So the driver
// need not try further moves to learn that the node is reachable again.
type complaints struct {
	local
	dir     *Directory
	monitor *health.Monitor

	suspects map[env.NodeID]suspect
	// ownFor counts the successive reports at which this node had an obstacle of its own.
	ownFor int
	// pending is set if the driver was last sent a complaint that was not empty.
	pending bool
}

type suspect struct {
	// pings counts the pings without a response.
	pings int
	// missed is when a leader last lacked the node's response.
	missed env.Instant
}

// next is called once per report interval. It pings the suspects, and returns the complaint to
// send, or nil.
func (c *complaints) next(now env.Instant, hearsDriver bool) *placement.Complaint {
	c.updateSuspects(now)
	out := &placement.Complaint{Store: c.cfg.Store, Own: c.ownObstacle()}
	for _, id := range slices.Sorted(maps.Keys(c.suspects)) {
		s := c.suspects[id]
		if !hearsDriver {
			s.pings = 0 // This node may be the one that is cut off.
		}
		if s.pings >= reportRounds && len(out.Unreachable) < placement.MaxNodes {
			out.Unreachable = append(out.Unreachable, uint64(id))
		}
		s.pings++
		c.suspects[id] = s
		c.host.Send(id, env.ChannelControl, envelope.AppendPing(nil, false))
	}
	wasPending := c.pending
	c.pending = !out.Empty()
	if !c.pending && !wasPending {
		return nil
	}
	return out
}

// ownObstacle returns the obstacle of this node, once it has lasted for a few reports.
func (c *complaints) ownObstacle() placement.Obstacle {
	obstacle := placement.NoObstacle
	switch {
	case c.monitor.Stalled():
		obstacle = placement.Stalled
	case c.monitor.Space.Short:
		obstacle = placement.Full
	default:
		c.ownFor = 0
	}
	c.ownFor++
	if c.ownFor <= reportRounds {
		return placement.NoObstacle
	}
	return obstacle
}

// updateSuspects compares the suspects with what the leaders on this node have heard.
func (c *complaints) updateSuspects(now env.Instant) {
	heard := map[env.NodeID]bool{}
	for r := range c.replicas.All() {
		if r.Raft().Role() != raft.Leader {
			continue
		}
		for _, p := range r.Raft().Status().Peers {
			id := env.NodeID(p.ID.Node())
			if p.SinceHeard >= activeWithin {
				c.suspects[id] = suspect{pings: c.suspects[id].pings, missed: now}
			} else if p.Match > 0 { // Otherwise the replica may be too new to have been missed.
				heard[id] = true
			}
		}
	}
	maps.DeleteFunc(c.suspects, func(id env.NodeID, s suspect) bool {
		// An older program ignores pings, so it is suspected only while a leader misses it.
		unproven := c.dir.Level() < levelPings && now.Sub(s.missed) >= reportRounds*c.cfg.Sharding.ReportEvery
		return heard[id] || unproven || c.dir.IsRemoved(id) || c.dir.IsUnknown(id)
	})
}

// receivePing responds to a ping, or clears the sender of a response.
func (c *complaints) receivePing(from env.NodeID, response bool) {
	if response {
		delete(c.suspects, from)
		return
	}
	if c.cfg.MaxLevel >= levelPings { // The simulation imitates older programs by a lower MaxLevel.
		c.host.Send(from, env.ChannelControl, envelope.AppendPing(nil, true))
	}
}
