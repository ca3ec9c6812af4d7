package netswitch

import (
	"net/netip"
	"time"

	"github.com/holdfastdb/holdfast/attack/relay"
)

// The bounds of a line's queue (SWITCH-5).
const (
	maxQueueBytes = 4 << 20
	// Under a limit of the bandwidth, a long queue would delay all connections for seconds. Large
	// packets therefore wait for at most queueTime, unless that is less than minQueueBytes. Small
	// ones, such as heartbeats, are not dropped for the sake of a bulk transfer.
	queueTime        = 100 * time.Millisecond
	minQueueBytes    = 32 << 10
	smallPacketBytes = 1 << 10
	// maxCatchUp is how much lost time a line makes up for. Without that, late timers on a busy
	// machine would lower its bandwidth.
	maxCatchUp = 50 * time.Millisecond
)

// direction is the way from one node to another. All clients count as relay.Outside.
type direction struct{ from, to uint64 }

// link returns the link under which the effects on a direction are counted. Only clients open
// connections between themselves and nodes.
func (d direction) link() relay.Link {
	if d.to == relay.Outside {
		return relay.Link{From: relay.Outside, To: d.from}
	}
	return relay.Link{From: d.from, To: d.to}
}

// policy is what the rules do to one direction.
type policy struct {
	delay          time.Duration
	bytesPerSecond int
	cut            bool
	// stalled is set if the direction is stalled, and stalledBack if the opposite one is.
	stalled, stalledBack bool
}

// policyOf combines the rules of the two links between a pair of nodes. A packet does not show who
// has opened its connection, so a rule applies to all packets that go its way.
func policyOf(rules map[relay.Link]relay.Rule, d direction) policy {
	forth := rules[relay.Link{From: d.from, To: d.to}]
	back := rules[relay.Link{From: d.to, To: d.from}]
	speed := rules[d.link()]
	return policy{
		delay:          speed.Delay,
		bytesPerSecond: speed.BytesPerSecond,
		cut:            forth.Cut || back.Cut,
		stalled:        forth.Hold&relay.HoldForth != 0 || back.Hold&relay.HoldBack != 0,
		stalledBack:    forth.Hold&relay.HoldBack != 0 || back.Hold&relay.HoldForth != 0,
	}
}

// queued is a packet on its way to a device.
type queued struct {
	packet  []byte
	payload int
	to      netip.Addr
	// due is the end of its delay.
	due time.Time
}

// line has the packets that wait in one direction. It reads no clock.
type line struct {
	queue []queued
	bytes int
	// lastSent is when the previous packet had left the line under a limit of the bandwidth.
	lastSent time.Time
	// draining is set while a goroutine delivers the queue.
	draining bool
}

// push adds a packet to the queue, unless that is full.
func (l *line) push(q queued, p policy) {
	limit := maxQueueBytes
	if p.bytesPerSecond > 0 && !p.stalled && len(q.packet) > smallPacketBytes {
		inFlight := int((queueTime + p.delay).Seconds() * float64(p.bytesPerSecond))
		limit = min(limit, max(minQueueBytes, inFlight))
	}
	if l.bytes+len(q.packet) <= limit {
		l.queue = append(l.queue, q)
		l.bytes += len(q.packet)
	}
}

// next returns the time at which the first packet arrives. The queue must not be empty.
func (l *line) next(p policy) time.Time {
	first := &l.queue[0]
	if p.bytesPerSecond == 0 {
		return first.due
	}
	begin := first.due
	if l.lastSent.After(begin) {
		begin = l.lastSent
	}
	return begin.Add(time.Duration(len(first.packet)) * time.Second / time.Duration(p.bytesPerSecond))
}

// pop removes the first packet, whose time has come.
func (l *line) pop(p policy, now time.Time) queued {
	l.lastSent = l.next(p)
	if earliest := now.Add(-maxCatchUp); l.lastSent.Before(earliest) {
		l.lastSent = earliest
	}
	first := l.queue[0]
	l.queue[0] = queued{}
	l.queue = l.queue[1:]
	l.bytes -= len(first.packet)
	return first
}
