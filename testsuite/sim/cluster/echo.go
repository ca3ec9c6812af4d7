package cluster

import (
	"bytes"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
)

// echoes has old messages of each link, by type. An echo picks a type first, so that votes and
// other rare messages are repeated as often as heartbeats.
type echoes map[link][]*samples

type link struct{ from, to env.NodeID }

// samples are old messages of one type. Slot i is overwritten by every (8^i)-th message, so they
// are of very different ages.
type samples struct {
	// kind is 0 for the messages of a Raft snapshot.
	kind  raft.MessageType
	count uint64
	slots [4]message
}

type message struct {
	channel env.Channel
	payload []byte
}

// add keeps a message.
func (e echoes) add(l link, kind raft.MessageType, m message) {
	at := slices.IndexFunc(e[l], func(s *samples) bool { return s.kind == kind })
	if at < 0 {
		at, e[l] = len(e[l]), append(e[l], &samples{kind: kind})
	}
	s := e[l][at]
	for i := range s.slots {
		if s.count%(1<<(3*i)) == 0 {
			s.slots[i] = m
		}
	}
	s.count++
}

// pick returns a message of a link that has one.
func (e echoes) pick(l link, choice uint64) message {
	s := e[l][choice%uint64(len(e[l]))]
	return s.slots[choice/uint64(len(e[l]))%uint64(len(s.slots))]
}

// messageType returns the type of a Raft message, or 0 for a message of a Raft snapshot. ok is
// false for all other payloads.
func messageType(to env.NodeID, payload []byte) (t raft.MessageType, ok bool) {
	if to >= netsim.FirstClient {
		return 0, false
	}
	if envelope.KindOf(payload) == envelope.KindTransfer {
		return 0, true
	}
	m, ok := envelope.PeekRaft(payload)
	return m.Type, ok
}

// straggles reports whether a message is delayed, and for how long. The draw is shared by all
// messages of a type on a link for a while, because Raft repeats its requests, and would not notice
// the delay of a single one.
func (q *quirks) straggles(to env.NodeID, kind raft.MessageType) (time.Duration, bool) {
	if q.Straggler == 0 || kind == 0 || kind >= raft.MsgAppend && kind <= raft.MsgHeartbeatResp {
		return 0, false
	}
	chance, most := q.Straggler, slowTimeouts*q.timeout()
	if kind == raft.MsgTimeoutNow {
		// It is the rarest type, and its delay costs little: the leader stays.
		chance *= 3
	}
	period := uint64(q.member.cluster.World.Now()) / uint64(most)
	if draw := netsim.Derive(q.key, "straggler", uint64(to), uint64(kind), period); float64(draw>>11)/(1<<53) >= chance {
		return 0, false
	}
	late, so := q.happens(Straggler, 1, most*3/4)
	return most/4 + late, so
}

// sendOutOfTime sends a message under the quirks Straggler and Echo (ENV-5).
func (h *host) sendOutOfTime(to env.NodeID, channel env.Channel, payload []byte) {
	q, c := h.quirks, h.member.cluster
	kind, ok := messageType(to, payload)
	if !ok {
		h.Host.Send(to, channel, payload)
		return
	}
	if late, so := q.straggles(to, kind); so {
		c.World.After(late, func() { h.Host.Send(to, channel, payload) })
	} else {
		h.Host.Send(to, channel, payload)
	}
	if q.Echo == 0 {
		return
	}
	if c.echoes == nil {
		c.echoes = echoes{}
	}
	l := link{env.NodeID(h.member.Number), to}
	c.echoes.add(l, kind, message{channel, payload})
	if choice, so := q.happens(Echo, q.Echo, 1<<32); so {
		old := c.echoes.pick(l, uint64(choice))
		h.Host.Send(to, old.channel, bytes.Clone(old.payload))
	}
}
