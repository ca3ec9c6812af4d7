//go:build linux && (amd64 || arm64)

package kernel

import (
	"time"

	"github.com/holdfastdb/holdfast/attack/relay"
)

type segmentKind int

const (
	payload segmentKind = iota
	syn
	synAck
	ack
	fin
	reset
)

type segment struct {
	kind segmentKind
	data []byte
	// due is the earliest time of arrival. paced is set once the segment has waited for a limited
	// bandwidth.
	due   time.Duration
	paced bool
}

// stream carries the segments of one direction of a connection, in order, under the rule of the
// link on which the connection was opened.
type stream struct {
	world            *World
	link             relay.Link
	direction        relay.Hold
	wire             *wire
	sender, receiver *socket

	segments []segment
	timer    *time.Timer
	// unread counts the bytes that the sender has written and the receiver has not read.
	unread int
	// held is set while the first segment cannot pass, and until its retransmission.
	held      bool
	heldSince time.Duration
	// listed is set while the stream is in network.delayed.
	listed bool
}

func (s *stream) send(g segment) {
	w := s.world
	g.due = w.now() + w.latency(s.wire, s.link, len(g.data))
	s.segments = append(s.segments, g)
	switch {
	case len(s.segments) == 1:
		s.deliverAt(g.due)
	case s.held && s.blocked():
		w.effectsOn(s.link).Held += int64(len(g.data))
	}
}

func (s *stream) deliverAt(due time.Duration) {
	if wait := due - s.world.now(); s.timer == nil {
		s.timer = time.AfterFunc(wait, s.deliver)
	} else {
		s.timer.Reset(wait)
	}
}

func (s *stream) blocked() bool { return s.world.rules[s.link].Hold&s.direction != 0 || s.wire.to.off }

// deliver passes on the segments that are due, as far as the rule of the link permits.
func (s *stream) deliver() {
	w := s.world
	for len(s.segments) > 0 {
		g, rule := &s.segments[0], w.rules[s.link]
		switch {
		case g.due > w.now():
			s.deliverAt(g.due)
			return
		case rule.Cut:
			s.cut()
		case s.blocked():
			w.effectsOn(s.link).Held += int64(max(1, len(g.data)))
			if !s.held {
				s.held, s.heldSince = true, w.now()
			}
			s.enlist()
			return
		case rule.BytesPerSecond > 0 && !g.paced && len(g.data) > 0:
			g.paced, g.due = true, w.transmit(s.wire, s.link, len(g.data))
			s.enlist()
		default:
			arrived := *g
			*g = segment{}
			s.segments, s.held = s.segments[1:], false
			w.effectsOn(s.link).Passed += int64(len(arrived.data))
			s.receiver.arrive(arrived)
		}
	}
}

// enlist has the stream reviewed when the rules change.
func (s *stream) enlist() {
	if !s.listed {
		s.listed = true
		s.world.delayed = append(s.world.delayed, s)
	}
}

// minRetransmission is the time after which TCP first repeats a segment. The time then doubles, so
// a longer outage takes longer to notice its end.
const minRetransmission = 200 * time.Millisecond

// review lets a stream continue, if the rules now permit that. Each one has its own timer for
// retransmissions, so the connections between two nodes come back at different times.
func (s *stream) review() {
	if len(s.segments) == 0 {
		return
	}
	w, first := s.world, &s.segments[0]
	switch {
	case s.held && s.blocked():
		s.enlist()
		return
	case s.held:
		limit := min(max(w.now()-s.heldSince, minRetransmission), w.physics.Retransmission)
		first.due = w.now() + time.Duration(s.wire.retransmitted.Int64N(int64(limit)+1))
	case first.paced:
		first.due = w.now()
	}
	first.paced = false
	s.deliverAt(first.due)
}

// dropUnsent forgets the segments that are still in the memory of the sender's host.
func (s *stream) dropUnsent() {
	if s.held {
		s.segments, s.held = nil, false
	}
}

// cut resets both ends of the connection at once.
func (s *stream) cut() {
	if effects := s.world.effectsOn(s.link); s.sender.state == connected {
		effects.Reset++
	} else {
		effects.Refused++
	}
	for _, end := range []*socket{s.sender, s.receiver} {
		end.wasReset()
		end.out.segments = nil
	}
}
