package peer

import (
	"sync/atomic"
)

// counters count the traffic with one peer on one channel.
type counters struct {
	// connected is the number of outgoing streams. It is briefly 2 when the address changes.
	connected        atomic.Int32
	sentMessages     atomic.Uint64
	sentBytes        atomic.Uint64
	sentFrames       atomic.Uint64
	receivedMessages atomic.Uint64
	receivedBytes    atomic.Uint64
	connects         atomic.Uint64
}

// Stats is the traffic with one peer on one channel since the peer became known.
type Stats struct {
	// Connected is set if there is an outgoing stream.
	Connected bool
	// Connects counts outgoing streams that were accepted.
	Connects uint64
	// SentMessages, SentBytes and SentFrames count what was passed to gRPC.
	SentMessages, SentBytes, SentFrames uint64
	// ReceivedMessages and ReceivedBytes count what was delivered to the loop.
	ReceivedMessages, ReceivedBytes uint64
	// Dropped counts messages that found the queue full or were queued when the connection broke.
	Dropped uint64
	// QueuedMessages and QueuedBytes describe the messages that are waiting now.
	QueuedMessages, QueuedBytes int
}

func (l *link) stats() Stats {
	c := l.counters
	s := Stats{
		Connected: c.connected.Load() > 0, Connects: c.connects.Load(),
		SentMessages: c.sentMessages.Load(), SentBytes: c.sentBytes.Load(), SentFrames: c.sentFrames.Load(),
		ReceivedMessages: c.receivedMessages.Load(), ReceivedBytes: c.receivedBytes.Load(),
	}
	s.QueuedMessages, s.QueuedBytes, s.Dropped = l.queue.stats()
	return s
}
