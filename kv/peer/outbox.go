package peer

import "github.com/holdfastdb/holdfast/internal/sleep"

// outbox collects the links that were used in the current turn of the loop, and wakes their senders
// once the turn has queued all its messages. Under load, one frame then carries many messages. The
// outbox is owned by the loop.
type outbox struct {
	loop  Loop
	dirty []*link
}

func (o *outbox) add(l *link, m message) {
	l.queue.add(m)
	if l.dirty {
		return
	}
	if len(o.dirty) == 0 {
		o.loop.AtTurnEnd(o.flush)
	}
	l.dirty = true
	o.dirty = append(o.dirty, l)
}

func (o *outbox) flush() {
	for _, l := range o.dirty {
		l.dirty = false
		sleep.Wake(l.queue.wake)
	}
	clear(o.dirty)
	o.dirty = o.dirty[:0]
}
