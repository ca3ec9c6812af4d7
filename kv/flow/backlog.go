package flow

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

const (
	// minBacklog is the number of responses that a Backlog always admits. One that its client does
	// not read must not block the others.
	minBacklog = 4
	// frameBytes is how much of a response a connection sends before it turns to the next one.
	frameBytes = 16 << 10
	// The rate of a Backlog is the average over half of ratePeriod up to all of it.
	ratePeriod = 10 * time.Second
)

// Backlog follows the responses that wait for one connection. They cannot be withdrawn from it, so
// the Backlog has to foresee which would be too late (FLOW-4). The zero value is ready for use.
type Backlog struct {
	responses, bytes int
	// The connection has been busy since busySince, and has sent so many bytes meanwhile.
	busySince env.Instant
	sent      int
	shedder   Shedder
}

// Admit adds a response and returns true, unless the response should be shed.
func (b *Backlog) Admit(now env.Instant, size int, deadline env.Instant) bool {
	switch busy := now.Sub(b.busySince); {
	case b.responses == 0:
		b.busySince = now
		b.sent = 0
	case busy > ratePeriod:
		b.busySince = now.Add(-busy / 2)
		b.sent /= 2
	}
	if deadline != env.Never && b.sheds(now, size, deadline) {
		return false
	}
	b.responses++
	b.bytes += size
	return true
}

func (b *Backlog) sheds(now env.Instant, size int, deadline env.Instant) bool {
	busy := now.Sub(b.busySince)
	timeout := deadline.Sub(now)
	// A short pause of the link says nothing about its rate.
	if b.responses < minBacklog || busy < min(timeout, ratePeriod)/2 {
		return false
	}
	// A small response does not wait for the whole of a large one.
	ahead := min(b.bytes, b.responses*max(size, frameBytes))
	wait := float64(busy) * float64(ahead) / float64(max(b.sent, 1))
	turn := now.Add(time.Duration(min(wait, float64(timeout))))
	// The buffers of the network add an unknown latency, so an overload leaves them most of the time.
	return b.shedder.Sheds(turn, now, deadline, timeout)
}

// Sent records that a part of a response has been sent.
func (b *Backlog) Sent(bytes int) {
	b.bytes -= bytes
	b.sent += bytes
}

// Remove records the end of a response, of which so many bytes were not sent.
func (b *Backlog) Remove(unsent int) {
	b.responses--
	b.bytes -= unsent
}
