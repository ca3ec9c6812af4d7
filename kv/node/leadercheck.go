package node

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// leaderChecks confirms the ReadIndex rounds of all groups that this node leads (NODE-24). One
// leadership check per peer node replaces a heartbeat from each group. While a check is in flight,
// new reads are held, so that they share the next check. Reads of many partitions then need no more
// messages than reads of one.
//
// Heartbeats confirm rounds too, so a check may be lost. If too few nodes respond to checks, as
// older versions do not, the leader sends heartbeats at once.
type leaderChecks struct {
	cfg    *Config
	host   env.Host
	groups *groups

	// held are the reads that wait for the next check, at most until holdUntil.
	held      []heldRead
	holdUntil env.Instant
	// begun holds the groups whose round began in this turn.
	begun []*group
	peers map[env.NodeID]*checkPeer
	// recipients holds the peers that get a check in this turn.
	recipients []*checkPeer
}

// maxHold limits how long a read is held, and thus the latency that batching adds on a slow
// network.
const maxHold = 5 * time.Millisecond

type heldRead struct {
	replica *replica.Replica
	reader  replica.Reader
}

// readRound identifies a ReadIndex round of a leader. The zero value means no round.
type readRound struct{ term, round uint64 }

// checkPeer is a node to which this node sends leadership checks.
type checkPeer struct {
	id env.NodeID
	// unresponsiveAt is when the peer starts to count as unresponsive. It does so until its first
	// response, and again an election timeout after a check that got no response.
	unresponsiveAt env.Instant
	// checks are about to be sent to the peer.
	checks []envelope.LeaderCheck
}

// read passes a linearizable read to the leader, either now or when the check in flight completes.
func (c *leaderChecks) read(r *replica.Replica, reader replica.Reader) {
	if c.holdUntil == 0 || len(c.held) >= c.cfg.MaxWaitingReads {
		c.groups.Use(r).Read(reader)
		return
	}
	c.held = append(c.held, heldRead{r, reader})
}

// release passes on the held reads, unless they must wait longer. It always returns env.Never,
// because send determines the next deadline.
func (c *leaderChecks) release(now env.Instant) env.Instant {
	if now < c.holdUntil {
		return env.Never
	}
	held := c.held
	c.held, c.holdUntil = nil, 0
	for _, h := range held {
		c.groups.Use(h.replica).Read(h.reader)
	}
	clear(held)
	c.held = held[:0]
	return env.Never
}

// stop passes on all held reads.
func (c *leaderChecks) stop() { c.release(env.Never) }

// note records the round that a group's reads wait for. The end of any round releases the held
// reads, so that no group waits for a slower one.
func (c *leaderChecks) note(g *group) {
	var current readRound
	if r := g.replica; r != nil && !r.Stopped() && r.Raft().ReadRound() != 0 {
		current = readRound{r.Raft().Term(), r.Raft().ReadRound()}
	}
	if current == g.confirming {
		return
	}
	if g.confirming.round != 0 {
		c.holdUntil = 0
	}
	g.confirming = current
	if current.round != 0 {
		c.begun = append(c.begun, g)
	}
}

// send sends the checks for the rounds that began in this turn. It returns when the node needs
// another turn.
func (c *leaderChecks) send(now env.Instant) env.Instant {
	next := env.Never
	for _, g := range c.begun {
		if !c.addChecks(now, g) {
			c.groups.Use(g.replica).AnnounceRound(now)
			next = now
		} else if c.holdUntil == 0 && len(c.held) == 0 {
			c.holdUntil = now.Add(maxHold)
		}
	}
	c.begun = c.begun[:0]
	for _, p := range c.recipients {
		c.host.Send(p.id, env.ChannelControl, envelope.AppendLeaderChecks(nil, envelope.KindLeaderCheck, p.checks))
		p.checks, p.unresponsiveAt = p.checks[:0], min(p.unresponsiveAt, now.Add(c.cfg.ElectionTimeout))
	}
	c.recipients = c.recipients[:0]
	if len(c.held) > 0 {
		next = min(next, max(now, c.holdUntil))
	}
	return next
}

// addChecks queues a check of a group's round for each of its other members, and reports whether a
// quorum is expected to respond.
func (c *leaderChecks) addChecks(now env.Instant, g *group) bool {
	core, allResponsive := g.replica.Raft(), true
	members := core.Configuration().Members
	for i := range members {
		id := raft.ReplicaID(members[i].ID)
		if id == g.replica.ID() {
			continue
		}
		p := c.peer(id)
		if len(p.checks) == 0 {
			c.recipients = append(c.recipients, p)
		}
		p.checks = append(p.checks, envelope.LeaderCheck{
			Group: g.id, Generation: id.Generation(), Term: g.confirming.term, Round: g.confirming.round,
		})
		allResponsive = allResponsive && now < p.unresponsiveAt
	}
	return allResponsive || core.QuorumWith(func(id raft.ReplicaID) bool { return now < c.peer(id).unresponsiveAt })
}

func (c *leaderChecks) peer(id raft.ReplicaID) *checkPeer {
	node := env.NodeID(id.Node())
	p := c.peers[node]
	if p == nil {
		p = &checkPeer{id: node}
		c.peers[node] = p
	}
	return p
}

func (c *leaderChecks) receive(now env.Instant, from env.NodeID, payload []byte) bool {
	m, err := envelope.Decode(payload)
	switch {
	case err != nil:
		return false
	case m.Kind == envelope.KindLeaderCheck:
		c.receiveChecks(from, m.Checks)
	default:
		c.receiveConfirmations(now, from, m.Checks)
	}
	return true
}

// receiveChecks responds to a leader with those of its checks that pass.
func (c *leaderChecks) receiveChecks(from env.NodeID, checks []envelope.LeaderCheck) {
	checks = slices.DeleteFunc(checks, func(x envelope.LeaderCheck) bool {
		r := c.groups.Replica(x.Group)
		if r == nil || r.Stopped() || r.ID() != raft.MakeReplicaID(uint64(c.cfg.ID), x.Generation) {
			return true
		}
		return r.Raft().Term() > x.Term
	})
	c.host.Send(from, env.ChannelControl, envelope.AppendLeaderChecks(nil, envelope.KindLeaderCheckResponse, checks))
}

// receiveConfirmations counts a node's response towards the rounds that are still open.
func (c *leaderChecks) receiveConfirmations(now env.Instant, from env.NodeID, checks []envelope.LeaderCheck) {
	if p := c.peers[from]; p != nil {
		p.unresponsiveAt = env.Never
	}
	for _, x := range checks {
		g := c.groups.get(x.Group)
		if g == nil || g.replica == nil || g.confirming != (readRound{x.Term, x.Round}) {
			continue
		}
		c.groups.Use(g.replica).ConfirmRound(now, raft.MakeReplicaID(uint64(from), x.Generation), x.Term, x.Round)
		if g.replica.Raft().ReadRound() == 0 {
			c.note(g) // This lets the held reads begin their round in the current turn.
		}
	}
}
