package node

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// readRounds confirms the reads of all partitions that this node leads (NODE-24). One question to
// another node replaces a heartbeat of each group. While it is on its way, new reads are held back,
// so that they share the next one. Then many partitions need as few messages as one.
//
// Heartbeats confirm rounds, too, so a question may get lost. Where too few nodes answer,
// heartbeats are sent at once: older versions do not know the question.
type readRounds struct {
	node *Node
	// held are the reads that wait for the next question, at most until holdUntil.
	held      []*request
	holdUntil env.Instant
	// due are the groups whose round began in this turn.
	due   []*group
	peers map[env.NodeID]*readPeer
	// asked are the peers that get a question in this turn.
	asked []*readPeer
}

// maxHold bounds how long reads are held back, and so what that adds on a slow network.
const maxHold = 5 * time.Millisecond

// readRound names a round of a leader. The zero value is none.
type readRound struct{ term, round uint64 }

// roundQuestion asks whether a replica of the receiver has a newer term. An answer repeats those
// that have none, so it is true whenever it arrives.
type roundQuestion struct {
	group      raft.GroupID
	generation uint32
	readRound
}

// readPeer is a node that this one asks.
type readPeer struct {
	id env.NodeID
	// silentFrom is when it counts as not answering: from the start, and an election timeout after a
	// question without an answer.
	silentFrom env.Instant
	about      []roundQuestion
}

func (c *readRounds) init(n *Node) { c.node, c.peers = n, map[env.NodeID]*readPeer{} }

// read passes a linearizable read to its leader, now or when the last question is answered.
func (c *readRounds) read(q *request) {
	if c.holdUntil == 0 || len(c.held) >= c.node.cfg.MaxWaitingReads {
		c.node.use(q.replica).Read(q)
		return
	}
	c.held = append(c.held, q)
}

// release passes on the held reads, unless they have to wait longer.
func (c *readRounds) release(now env.Instant) {
	if now < c.holdUntil {
		return
	}
	held := c.held
	c.held, c.holdUntil = nil, 0
	for _, q := range held {
		c.node.use(q.replica).Read(q)
	}
	clear(held)
	c.held = held[:0]
}

// note records the round that a group's reads wait for. The end of any round ends the holding, so
// that no group waits for a slower one.
func (c *readRounds) note(g *group) {
	var x readRound
	if r := g.replica; r != nil && !r.Stopped() && r.Raft().ReadRound() != 0 {
		x = readRound{r.Raft().Term(), r.Raft().ReadRound()}
	}
	if x == g.confirming {
		return
	}
	if g.confirming.round != 0 {
		c.holdUntil = 0
	}
	if g.confirming = x; x.round != 0 {
		c.due = append(c.due, g)
	}
}

// turn asks about the rounds that began in this turn. It returns when the node needs another turn.
func (c *readRounds) turn(now env.Instant) env.Instant {
	next := env.Never
	for _, g := range c.due {
		if !c.ask(now, g) {
			c.node.use(g.replica).AnnounceRound(now)
			next = now
		} else if c.holdUntil == 0 && len(c.held) == 0 {
			c.holdUntil = now.Add(maxHold)
		}
	}
	c.due = c.due[:0]
	for _, p := range c.asked {
		c.node.host.Send(p.id, env.ChannelControl, appendRounds(nil, kindReadQuestion, p.about))
		p.about, p.silentFrom = p.about[:0], min(p.silentFrom, now.Add(c.node.cfg.ElectionTimeout))
	}
	c.asked = c.asked[:0]
	if len(c.held) > 0 {
		next = min(next, max(now, c.holdUntil))
	}
	return next
}

// ask adds a group's round to the questions to its other members, and reports whether enough of
// them are expected to answer.
func (c *readRounds) ask(now env.Instant, g *group) bool {
	core, all := g.replica.Raft(), true
	members := core.Configuration().Members
	for i := range members {
		id := raft.ReplicaID(members[i].ID)
		if id == g.replica.ID() {
			continue
		}
		p := c.peer(id)
		if len(p.about) == 0 {
			c.asked = append(c.asked, p)
		}
		p.about = append(p.about, roundQuestion{g.id, id.Generation(), g.confirming})
		all = all && now < p.silentFrom
	}
	return all || core.QuorumWith(func(id raft.ReplicaID) bool { return now < c.peer(id).silentFrom })
}

func (c *readRounds) peer(id raft.ReplicaID) *readPeer {
	node := env.NodeID(id.Node())
	p := c.peers[node]
	if p == nil {
		p = &readPeer{id: node}
		c.peers[node] = p
	}
	return p
}

// deliverQuestion answers a node that leads these groups.
func (c *readRounds) deliverQuestion(from env.NodeID, about []roundQuestion) {
	n := c.node
	about = slices.DeleteFunc(about, func(x roundQuestion) bool {
		r := n.Replica(x.group)
		if r == nil || r.Stopped() || r.ID() != raft.MakeReplicaID(uint64(n.cfg.ID), x.generation) {
			return true
		}
		return r.Raft().Term() > x.term
	})
	n.host.Send(from, env.ChannelControl, appendRounds(nil, kindReadAnswer, about))
}

// deliverAnswer confirms the rounds that still wait.
func (c *readRounds) deliverAnswer(now env.Instant, from env.NodeID, about []roundQuestion) {
	if p := c.peers[from]; p != nil {
		p.silentFrom = env.Never
	}
	for _, x := range about {
		g := c.node.groups.get(x.group)
		if g == nil || g.replica == nil || g.confirming != x.readRound {
			continue
		}
		c.node.use(g.replica).ConfirmRound(now, raft.MakeReplicaID(uint64(from), x.generation), x.term, x.round)
		if g.replica.Raft().ReadRound() == 0 {
			c.note(g) // so that the held reads begin their round in this turn
		}
	}
}

// appendRounds encodes a question or an answer.
func appendRounds(dst []byte, kind byte, about []roundQuestion) []byte {
	dst = append(slices.Grow(dst, envelopeBytes+8*len(about)), envelopeVersion, kind)
	for _, x := range about {
		dst = binary.AppendUvarint(dst, uint64(x.group))
		dst = binary.AppendUvarint(dst, uint64(x.generation))
		dst = binary.AppendUvarint(dst, x.term)
		dst = binary.AppendUvarint(dst, x.round)
	}
	return dst
}

func decodeRounds(r *canon.Reader) []roundQuestion {
	about := make([]roundQuestion, 0, min(len(r.Rest())/4, maxItems))
	for r.Err() == nil && len(r.Rest()) > 0 {
		if len(about) == maxItems {
			r.Fail(canon.ErrTooLarge)
			break
		}
		about = append(about, roundQuestion{raft.GroupID(r.Number()), uint32(r.Upto(1<<32 - 1)), readRound{r.Number(), r.Number()}})
	}
	return about
}

// DescribeRounds returns a question about reads, or its answer, in words; "" for other payloads. It
// is for tools that watch the traffic.
func DescribeRounds(payload []byte) string {
	var text []byte
	switch {
	case isA(payload, kindReadQuestion):
		text = []byte("still-leader?")
	case isA(payload, kindReadAnswer):
		text = []byte("still-leader")
	default:
		return ""
	}
	r := canon.NewReader(payload[envelopeBytes:])
	for _, x := range decodeRounds(&r) {
		text = fmt.Appendf(text, " [group=%d term=%d round=%d]", x.group, x.term, x.round)
	}
	return string(text)
}
