package intake

import (
	"container/list"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

const (
	// openAllowance and bufferAllowance are what a connection may use of a Budget that is exhausted
	// (INTAKE-3).
	openAllowance   = 128 << 10
	bufferAllowance = 64 << 10
	// recheckEvery is how often a waiting connection looks for stalled calls.
	recheckEvery = 50 * time.Millisecond
)

// Budget is the memory for a group of methods, in bytes.
type Budget struct {
	// Open bounds the open calls (INTAKE-1). One connection may use three quarters of it.
	Open int
	// Buffered bounds the received bytes (INTAKE-2). It must exceed the largest message. Decoding
	// may use a third more, so that buffered messages never keep each other from being decoded.
	Buffered int

	// decoding lets one large message be decoded at a time, because that needs two more copies.
	decoding sync.Mutex

	// Intake.mu guards the remaining fields.
	open, buffered int
	// leaving is the part of buffered that belongs to calls which were told to end.
	leaving int
	// holders are the other calls with buffered bytes, in the order of their last progress.
	holders list.List
	// room is closed when buffered falls to wakeAt. It is nil if nobody waits for that.
	room   chan struct{}
	wakeAt int
	// pressure is closed as long as waiting is not 0.
	pressure chan struct{}
	waiting  int
}

// Limits are the limits of one method, in bytes.
type Limits struct {
	Budget *Budget
	// Call is the memory that an open call takes without its headers and its request.
	Call int
	// Message bounds the encoded size of a message. Elements bounds the memory that its nested
	// messages and list elements take in addition to that size.
	Message, Elements int
	// Queued bounds the bytes that a client may send ahead of the handler. With 0 only flow control
	// and the Budget do.
	Queued int
	// Respond, if set, may turn the error of a unary call into a response.
	Respond func(error) (any, error)
	// End, if set, may replace the error that ends a client stream after it has begun.
	End func(error) error
}

// call is one HTTP/2 stream.
type call struct {
	conn   *conn
	limits *Limits
	// complete is set when the client has announced the end of its messages.
	complete atomic.Bool
	// ended is closed when the call must end; reason says why. closed is closed with the stream.
	ended, closed chan struct{}
	reason        error

	// Intake.mu guards the remaining fields.
	isClosed bool
	// open is the memory that is charged until the call is closed.
	open int
	// unread counts the bytes that were received and not decoded, and frames the memory that they
	// take. decoded is the memory of the message that the handler is working on.
	unread, frames, decoded int
	// place is the call's element of Budget.holders, and progress the time when it moved to the
	// back.
	place    *list.Element
	progress time.Time
	// grace closes the connection if the stream outlives the end of the call.
	grace *time.Timer
}

func (c *call) buffered() int { return c.frames + c.decoded }

// keep charges size bytes to the call until it is closed, and reports whether they fit. The caller
// holds Intake.mu.
func (c *call) keep(size int) bool {
	b := c.limits.Budget
	before := c.conn.open[b]
	more := beyondAllowance(before+size) - beyondAllowance(before)
	if c.isClosed || more > 0 && (b.open+more > b.Open || beyondAllowance(before+size) > b.Open/4*3) {
		return false
	}
	c.open += size
	c.conn.open[b] += size
	b.open += more
	return true
}

// beyondAllowance is the part of a connection's open calls that counts against the Budget.
func beyondAllowance(open int) int { return max(0, open-openAllowance) }

// hold changes the memory that the call has buffered. The caller holds Intake.mu.
func (c *call) hold(frames, decoded int) {
	b, change := c.limits.Budget, frames+decoded-c.buffered()
	progressed := frames < c.frames || decoded < c.decoded
	c.frames, c.decoded = frames, decoded
	c.conn.buffered += change
	b.buffered += change
	switch {
	case c.reason != nil:
		b.leaving += change
	case c.buffered() == 0:
		c.unlist()
	case c.place == nil:
		c.place, c.progress = b.holders.PushBack(c), time.Now()
	case progressed:
		b.holders.MoveToBack(c.place)
		c.progress = time.Now()
	}
	if b.room != nil && b.buffered <= b.wakeAt {
		close(b.room)
		b.room, b.wakeAt = nil, 0
	}
}

func (c *call) unlist() {
	if c.place != nil {
		c.limits.Budget.holders.Remove(c.place)
		c.place = nil
	}
}

// end tells the handler to return an error. gRPC keeps the stream and its buffers until the client
// has taken all responses, so the connection is closed if it does not. The caller holds Intake.mu.
func (c *call) end(reason error) {
	if c.reason != nil || c.isClosed {
		return
	}
	c.reason = reason
	c.unlist()
	c.limits.Budget.leaving += c.buffered()
	c.conn.ending = append(c.conn.ending, c)
	c.grace = time.AfterFunc(c.conn.intake.cfg.Grace, func() { _ = c.conn.Close() })
	close(c.ended)
}

// close releases the memory of a stream that gRPC has closed. The caller holds Intake.mu.
func (c *call) close() {
	c.hold(0, 0)
	b := c.limits.Budget
	before := c.conn.open[b]
	c.conn.open[b] -= c.open
	b.open -= beyondAllowance(before) - beyondAllowance(before-c.open)
	c.isClosed = true
	if c.grace != nil {
		c.grace.Stop()
	}
	close(c.closed)
}

// awaitRoom waits until the call may buffer size more bytes, because the Budget holds at most
// limit. It returns false if the call has ended instead. The caller holds Intake.mu, which is
// released while it waits.
func (c *call) awaitRoom(size, limit int) bool {
	in, b := c.conn.intake, c.limits.Budget
	for c.reason == nil && !c.isClosed {
		if b.buffered <= limit || c.conn.buffered+size <= bufferAllowance {
			return true
		}
		in.endStalled(b, limit)
		if b.room == nil {
			b.room = make(chan struct{})
		}
		room := b.room
		b.wakeAt = max(b.wakeAt, limit)
		if b.waiting++; b.waiting == 1 {
			close(b.pressureSignal())
		}
		in.mu.Unlock()
		select {
		case <-room:
		case <-c.ended:
		case <-c.closed:
		case <-time.After(recheckEvery):
		}
		in.mu.Lock()
		if b.waiting--; b.waiting == 0 {
			b.pressure = nil
		}
	}
	return false
}

func (b *Budget) pressureSignal() chan struct{} {
	if b.pressure == nil {
		b.pressure = make(chan struct{})
	}
	return b.pressure
}

// endStalled ends calls that make no progress until the others fit into limit. The caller holds mu.
func (in *Intake) endStalled(b *Budget, limit int) {
	for b.buffered-b.leaving > limit {
		oldest := b.holders.Front().Value.(*call)
		if time.Since(oldest.progress) < in.cfg.Stalled {
			return
		}
		oldest.end(in.overloaded("this node is receiving too much data at once: retry later"))
	}
}

func (in *Intake) overloaded(message string) error {
	return in.cfg.Status(&kvpb.Response{Code: kvpb.Code_OVERLOADED, Message: message})
}

func (in *Intake) invalid(format string, args ...any) error {
	return in.cfg.Status(&kvpb.Response{Code: kvpb.Code_INVALID, Message: fmt.Sprintf(format, args...)})
}

func (in *Intake) tooManyCalls() error {
	return in.overloaded("too many calls or too much data in flight on this node: retry later")
}

func (in *Intake) tooLarge(limit int) error {
	return in.invalid("the request is too large: the limit for this method is %d bytes", limit)
}
