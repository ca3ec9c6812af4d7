package core

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// limitFanOutFor is how long a fanOutLimit lasts after the last operation that was shed.
	limitFanOutFor = time.Second
	// successesPerSlot is the number of successes that raise a fanOutLimit by one operation.
	successesPerSlot = 10
)

// fanOutLimit limits the operations that have parts, while nodes shed such parts (CORE-44). Each
// node sheds on its own, so without a limit nearly every operation would lose one part, and waste
// the others. The client can shed whole operations instead.
type fanOutLimit struct {
	// open is the number of operations with parts.
	open int
	// Until this time, credit/successesPerSlot of them may be open besides the first.
	until  env.Instant
	credit int
}

// admit counts an operation as open, unless the limit is reached.
func (l *fanOutLimit) admit(now env.Instant, o *op) bool {
	if now < l.until && l.open*successesPerSlot > l.credit && o.deadline != 0 {
		l.until = now.Add(limitFanOutFor)
		return false
	}
	l.open++
	o.fansOut = true
	return true
}

// noteShed records that a node has shed a part of an operation.
func (l *fanOutLimit) noteShed(now env.Instant, parent *op) {
	if now >= l.until {
		l.credit = l.open * successesPerSlot
	}
	l.until = now.Add(limitFanOutFor)
	parent.rejection = kvpb.Reason_WAITED_TOO_LONG
}

// release reverses admit. An operation that has failed takes its slot with it.
func (l *fanOutLimit) release(outcome Outcome) {
	l.open--
	if outcome == OK {
		l.credit++
	} else {
		l.credit = max(l.credit-successesPerSlot, 0)
	}
}

// admitFanOut reports whether an operation may be divided into parts, and ends it otherwise.
func (c *Core) admitFanOut(now env.Instant, o *op) bool {
	if o.fansOut || c.fanOut.admit(now, o) {
		return true
	}
	o.rejection = kvpb.Reason_WAITED_TOO_LONG
	c.giveUp(now, o, ReasonDeadline, "the cluster is too busy to serve all partitions in time")
	return false
}
