package core

import (
	"cmp"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/flow"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// minWriteBytes and maxWriteBytes are the bounds of a writeWindow. The upper one is half of
	// what a node accepts from one stream, so that renewals do not have to wait for room there.
	minWriteBytes, maxWriteBytes = 32 << 10, 8 << 20
	initialWriteBytes            = 256 << 10
	// maxTarget bounds usualTarget.
	maxTarget = 1500 * time.Millisecond
)

// writeWindow limits the bytes of the writes that have a sequence number, apart from large ones, to
// what completes within a third of their timeout, or three quarters on slow machines (CORE-43).
// More would wait in the buffers of a connection, where nothing can overtake them, and where nobody
// notices that they have expired.
//
// Each group has a limit of its own, because the quick responses of a nearby leader say nothing
// about the connection to another one.
type writeWindow struct{ used int }

// hasRoom reports whether a group, which is one of so many, may send another write. Each group can
// use its share, so that one without a leader does not stop the others.
func (w *writeWindow) hasRoom(g *group, groups int) bool {
	total := maxWriteBytes
	switch {
	case g.writeLimit == 0:
		total = initialWriteBytes
	case g.writeBytes >= g.writeLimit:
		total = minWriteBytes
	}
	return w.used < total || g.writeBytes <= total/groups
}

// charge counts a write until it is released.
func (w *writeWindow) charge(o *op) {
	w.used += o.smallBytes
	o.group.writeBytes += o.smallBytes
	o.windowUsed = o.group.writeBytes
}

// releaseWrite reverses writeWindow.charge, if the operation was charged.
func (c *Core) releaseWrite(o *op) {
	if o.windowUsed > 0 {
		c.writes.used -= o.smallBytes
		o.group.writeBytes -= o.smallBytes
		o.windowUsed = 0
		c.groups.touch(o.group)
	}
}

// observe adapts the limit of a write's group to its latency. shedding says whether calls have
// recently expired.
func (w *writeWindow) observe(now env.Instant, o *op, latency time.Duration, shedding bool) {
	if o.windowUsed == 0 || o.smallBytes == 0 {
		return
	}
	floor := &o.group.writeFloor
	if o.windowMinimal() {
		floor.Raise(latency)
	}
	// Writes that have waited behind many others can only lower the floor.
	if o.windowUsed <= minWriteBytes+o.smallBytes || latency < floor.Value() {
		floor.Add(now, latency)
	}
	// A window that was hardly used says little about the capacity.
	if max(o.windowUsed, w.used) < minWriteBytes/2 {
		return
	}
	limit := flow.Scale(o.windowUsed, latency, o.targetLatency())
	if o.unqueued(latency) {
		limit = max(limit, o.group.writeLimit)
	}
	if shedding {
		// A write also seems fast if those ahead of it were shed, so the limit must grow in steps.
		limit = min(limit, max(o.group.writeLimit, minWriteBytes)+o.smallBytes/4)
	}
	if o.atFloor(latency) {
		limit = max(limit, o.reopenedLimit(latency))
	}
	o.group.writeLimit = max(limit, 1)
}

// atFloor reports whether a write has met the target, and was about as fast as through a minimal
// window. The margin allows for a few other writes in its batch.
func (o *op) atFloor(latency time.Duration) bool {
	return latency <= o.group.writeFloor.Value()*9/8 && latency < o.targetLatency()
}

// reopenedLimit returns a limit with room for one more write, which can double the window in a
// round trip. On slow machines the floor is close to the target, so scaling alone would take about
// ten round trips to reopen a window.
func (o *op) reopenedLimit(latency time.Duration) int {
	// The writes must meet their deadlines even if the bandwidth is already used up.
	inTime := flow.Scale(o.windowUsed, latency, o.giveUpAt().Sub(o.submitted))
	return min(o.group.writeLimit+o.smallBytes, 2*o.windowUsed, inTime)
}

// usualTarget returns the latency that the windows aim at, unless the machines are slow.
func usualTarget(timeout time.Duration) time.Duration { return min(timeout/3, maxTarget) }

// targetLatency returns the latency of a write that the window aims at.
func (o *op) targetLatency() time.Duration {
	timeout := o.giveUpAt().Sub(o.submitted)
	target := usualTarget(timeout)
	// On slow machines, even a write that waits for no other can take longer than that.
	return max(target, min(o.group.writeFloor.MinTarget(), timeout*3/4))
}

// unqueued reports whether the latency of a write is no sign of a queue.
func (o *op) unqueued(latency time.Duration) bool {
	return o.group.writeFloor.Explains(latency) && latency < o.targetLatency()
}

// windowMinimal reports whether a write was sent through a window that is within one write of its
// minimum. It may never get closer: the last write overshoots the limit, and scaling what was in
// flight can then return the same limit again and again.
func (o *op) windowMinimal() bool {
	smallest := minWriteBytes + o.smallBytes
	return o.group.writeLimit > 0 && o.group.writeLimit <= smallest && o.windowUsed <= smallest+o.smallBytes
}

// noteExpiry handles an operation that is given up, if its time is over. It may have been canceled,
// because the caller's context often ends before the timer does. Its place goes to the next
// operation although its request may still be on the way, so the throttled operations would
// otherwise all be sent, and all too late.
func (c *Core) noteExpiry(now env.Instant, o *op) {
	if o.deadline == 0 || o.cur.id == 0 && !o.throttled() {
		return
	}
	// The deadline of a remote caller is earlier than its copy here, by the time in transit.
	if o.deadline.Sub(now) > o.deadline.Sub(o.submitted)/10 {
		return
	}
	c.shedder.Expired(now, o.deadline.Sub(o.submitted))
	half := o.windowUsed / 2
	if half == 0 {
		return
	}
	if o.cur.id != 0 {
		inFlight := now.Sub(o.cur.sent)
		if o.windowMinimal() {
			// If all writes are sent too late, this is the only way to learn how long they take.
			o.group.writeFloor.Raise(inFlight)
		}
		if inFlight < min(o.group.writeFloor.MinTarget(), o.targetLatency()) {
			// On a machine that is known to be this slow, the write has lost its time in the client.
			// A smaller window would make the next ones wait even longer.
			return
		}
	}
	o.group.writeLimit = min(cmp.Or(o.group.writeLimit, half), half)
}

// mayWrite reports whether another write of the group can get a sequence number.
func (c *Core) mayWrite(g *group) bool {
	return g.sess.hasRoom() && c.writes.hasRoom(g, len(c.groups.all))
}

// throttled reports whether the operation waits behind other operations of this client, rather than
// for a leader or a session.
func (o *op) throttled() bool {
	switch o.state {
	case awaitingSession:
		return o.group.sess.id != 0
	case paced:
		return o.group.leader.confirmed
	}
	return o.state == queued || o.state == awaitingRoom
}

// expectedLatency returns how long an operation will take once it is sent, or 0 if that is unknown.
func (o *op) expectedLatency() time.Duration {
	if o.state == awaitingRoom {
		return o.heldBy.floor.Value()
	}
	if o.group == nil || o.smallBytes == 0 {
		return 0
	}
	// On average, a write waits for half of the batch before its own.
	return o.group.writeFloor.Value() * 3 / 2
}

// shed ends a throttled operation that is no longer worth sending (FLOW-2), and reports whether it
// has.
func (c *Core) shed(now env.Instant, o *op) bool {
	if !o.throttled() || o.deadline == 0 || !c.shedder.Sheds(now, o.submitted, o.deadline, o.expectedLatency()) {
		return false
	}
	if now < o.deadline {
		o.rejection = kvpb.Reason_WAITED_TOO_LONG
	}
	if o.state == awaitingRoom && o.parent != nil {
		c.fanOut.noteShed(now, o.parent)
	}
	c.giveUp(now, o, ReasonDeadline, o.deadlineMessage(nil))
	return true
}
