package intake

import (
	"container/list"
	"context"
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
	// Buffered bounds the received bytes (INTAKE-2). It must exceed the largest message. Small
	// requests and the call that has waited longest may use a quarter more, so that incomplete
	// messages do not block each other. Decoding may use a third more, so that complete ones do
	// not.
	Buffered int

	// decoding lets one large message be decoded at a time, because that needs two more copies.
	decoding sync.Mutex

	// Intake.mu guards the remaining fields. open and buffered leave out the allowances.
	open, buffered int
	// leaving is the memory buffered by calls that were told to end.
	leaving int
	// holders are the other calls with buffered bytes, in the order of their last progress.
	holders list.List
	// room is closed when buffered falls to wakeAt, or the first holder changes. It is nil if
	// nobody waits for that.
	room   chan struct{}
	wakeAt int
	// pressure is closed as long as waiting is not 0.
	pressure chan struct{}
	waiting  int
}

// Limits are the limits of one method, in bytes.
type Limits struct {
	Budget *Budget
	// Streaming is set if the client sends many messages. Such a call waits if the Budget is full,
	// whereas a single large request is rejected.
	Streaming bool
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
	// Failed, if set, is called with the error of a unary call, also if the call was rejected
	// before it reached its handler.
	Failed func(context.Context, error)
	// End, if set, may replace the error that ends a client stream after it has begun.
	End func(error) error
}

// usage is the memory of a connection's calls in one Budget.
type usage struct{ open, buffered int }

// charge changes the usage, and returns the change of the part that exceeds the allowance.
func charge(usage *int, change, allowance int) int {
	before := max(0, *usage-allowance)
	*usage += change
	return max(0, *usage-allowance) - before
}

// call is one HTTP/2 stream.
type call struct {
	conn   *conn
	limits *Limits
	usage  *usage
	// complete is set when the client has announced the end of its messages.
	complete atomic.Bool
	// ended is closed when the call must end; reason says why. closed is closed with the stream.
	ended, closed chan struct{}
	reason        error

	// Intake.mu guards the remaining fields.
	isClosed bool
	// open is the memory that is charged until the call is closed.
	open int
	// unsent is the size of the tracked responses that have not been written, and inBacklog is
	// the part of it that counts in outbox.backlog.
	unsent, inBacklog int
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
	beyond := c.usage.open + size - openAllowance
	if c.isClosed || beyond > 0 && (b.open+min(size, beyond) > b.Open || beyond > b.Open/4*3) {
		return false
	}
	c.open += size
	b.open += charge(&c.usage.open, size, openAllowance)
	return true
}

// hold changes the memory that the call has buffered. The caller holds Intake.mu.
func (c *call) hold(frames, decoded int) {
	b, change := c.limits.Budget, frames+decoded-c.buffered()
	progressed := frames < c.frames || decoded < c.decoded
	first := b.holders.Front()
	c.frames, c.decoded = frames, decoded
	b.buffered += charge(&c.usage.buffered, change, bufferAllowance)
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
	if b.room != nil && (b.buffered <= b.wakeAt || b.holders.Front() != first) {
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
// has read all responses, so the connection is closed if it does not. The caller holds Intake.mu.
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
	c.limits.Budget.open += charge(&c.usage.open, -c.open, openAllowance)
	c.conn.discard(c)
	c.isClosed = true
	if c.grace != nil {
		c.grace.Stop()
	}
	close(c.closed)
}

// awaitFrame waits until the call may buffer a frame of size bytes. It returns false if the call
// has ended instead. The caller holds Intake.mu, which is released while it waits.
func (c *call) awaitFrame(size int) bool {
	in, b := c.conn.intake, c.limits.Budget
	for c.reason == nil && !c.isClosed {
		if c.fits(size, b.Buffered) {
			return true
		}
		in.endStalled(b, b.Buffered)
		first := c.place != nil && c.place == b.holders.Front()
		small := !c.limits.Streaming && c.buffered()+size <= bufferAllowance
		switch {
		case (first || small) && b.buffered <= b.Buffered/4*5:
			return true
		case !c.limits.Streaming && b.buffered-b.leaving > b.Buffered:
			// Clients interleave the frames of their requests, so waiting would stop all of them
			// halfway.
			c.end(in.tooMuchData())
		default:
			c.awaitChange(b.Buffered)
		}
	}
	return false
}

// awaitDecoding is like awaitFrame for the elements of a complete message.
func (c *call) awaitDecoding(size int) bool {
	b := c.limits.Budget
	for limit := b.Buffered / 3 * 4; c.reason == nil && !c.isClosed; c.awaitChange(limit) {
		if c.fits(size, limit) {
			return true
		}
		c.conn.intake.endStalled(b, limit)
	}
	return false
}

func (c *call) fits(size, limit int) bool {
	return c.limits.Budget.buffered <= limit || c.usage.buffered+size <= bufferAllowance
}

// awaitChange releases Intake.mu until the Budget holds at most limit, or the call has another
// reason to look at it again.
func (c *call) awaitChange(limit int) {
	in, b := c.conn.intake, c.limits.Budget
	if b.room == nil {
		b.room = make(chan struct{})
	}
	room := b.room
	b.wakeAt = max(b.wakeAt, limit)
	b.waiting++
	if b.waiting == 1 {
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
	b.waiting--
	if b.waiting == 0 {
		b.pressure = nil
	}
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
		oldest.end(in.tooMuchData())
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

func (in *Intake) tooMuchData() error {
	return in.overloaded("this node is receiving too much data at once: retry later")
}

func (in *Intake) tooLarge(limit int) error {
	return in.invalid("the request is too large: the limit for this method is %d bytes", limit)
}
