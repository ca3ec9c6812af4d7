package peer

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

// sendQueue holds the messages that wait to be sent to one peer on one channel (PEER-1). Any
// goroutine may add messages, and one goroutine takes them.
//
// While the peer is connected, a full queue drops the newest message, so that a series of appends
// has no gap. While it is disconnected, the queue is much smaller and drops the old messages,
// because only recent ones are useful when the peer returns.
type sendQueue struct {
	maxMessages int
	maxBytes    int
	// wake has a token when there may be something to take.
	wake chan struct{}
	// drained has a token when the queue has become empty.
	drained chan struct{}

	mu        sync.Mutex
	payloads  []message
	bytes     int
	connected bool
	dropped   uint64
}

// message is a payload, or a function that encodes the payload when it is sent.
type message struct {
	payload []byte
	encode  func(dst []byte) []byte
	size    int
}

// bytes returns the payload. If it must be encoded first, it is appended to scratch.
func (m *message) bytes(scratch *[]byte) []byte {
	if m.encode == nil {
		return m.payload
	}
	start := len(*scratch)
	*scratch = m.encode(slices.Grow(*scratch, m.size))
	return (*scratch)[start:]
}

// MaxPayloadBytes is the size of the largest payload that is sent. Larger payloads are dropped.
const MaxPayloadBytes = dial.MaxRequestBytes - 64

// disconnectedShare divides the limits of the queue while there is no connection.
const disconnectedShare = 32

func newSendQueue(b QueueBounds) *sendQueue {
	return &sendQueue{
		maxMessages: b.Messages, maxBytes: b.Bytes, wake: make(chan struct{}, 1), drained: make(chan struct{}, 1),
	}
}

// add queues a message, or drops it if it does not fit. An empty queue accepts a message that
// exceeds its limit. The caller signals wake afterwards, once for all the messages that it has
// added.
func (q *sendQueue) add(p message) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if p.size > MaxPayloadBytes {
		q.dropped++
		return
	}
	maxMessages, maxBytes := q.maxMessages, q.maxBytes
	if !q.connected {
		maxMessages, maxBytes = max(1, maxMessages/disconnectedShare), maxBytes/disconnectedShare
	}
	full := len(q.payloads) >= maxMessages || (q.bytes+p.size > maxBytes && len(q.payloads) > 0)
	if full && q.connected {
		q.dropped++
		return
	}
	if full {
		q.clear()
	}
	q.payloads = append(q.payloads, p)
	q.bytes += p.size
}

// take removes and returns the oldest messages, up to maxBytes, but at least one if there is any.
// The result is valid until the next call.
func (q *sendQueue) take(into []message, maxBytes int) []message {
	q.mu.Lock()
	defer q.mu.Unlock()
	clear(into)
	into = into[:0]
	size := 0
	for _, p := range q.payloads {
		if len(into) > 0 && size+p.size > maxBytes {
			break
		}
		into = append(into, p)
		size += p.size
	}
	rest := copy(q.payloads, q.payloads[len(into):])
	clear(q.payloads[rest:])
	q.payloads = q.payloads[:rest]
	q.bytes -= size
	if rest == 0 {
		sleep.Wake(q.drained)
	}
	return into
}

// awaitEmpty waits at most d for the queue to become empty. It returns false if ctx has ended.
func (q *sendQueue) awaitEmpty(ctx context.Context, d time.Duration) bool {
	if messages, _, _ := q.stats(); messages == 0 {
		return ctx.Err() == nil
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	for {
		select {
		case <-q.drained:
			if messages, _, _ := q.stats(); messages == 0 {
				return true
			}
		case <-timer.C:
			return true
		case <-ctx.Done():
			return false
		}
	}
}

// connect and disconnect record the state of the connection. Messages that are queued when it
// breaks are dropped (PEER-2).
func (q *sendQueue) connect() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.connected = true
}

func (q *sendQueue) disconnect() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.connected = false
	q.clear()
}

func (q *sendQueue) clear() {
	q.dropped += uint64(len(q.payloads))
	clear(q.payloads)
	q.payloads, q.bytes = q.payloads[:0], 0
}

// stats returns the number and size of the waiting messages, and the number of messages dropped so
// far.
func (q *sendQueue) stats() (messages, bytes int, dropped uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.payloads), q.bytes, q.dropped
}
