package intake

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/flow"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
)

// Account counts the responses that gRPC holds for one connection.
type Account interface {
	// RemoveUnsent must not block.
	RemoveUnsent(bytes int)
}

// outbox follows the responses of a connection until gRPC has let go of them (INTAKE-6). Intake.mu
// guards it.
type outbox struct {
	account Account
	// discarded is the unsent part of the responses whose streams are closed.
	discarded int
	// backlog has the responses that Enqueue has admitted. Its time counts from epoch.
	backlog flow.Backlog
	epoch   time.Time
}

// Enqueue reports whether the connection is likely to deliver the response of a unary call in time.
// If so, TrackUnsent must follow. While its socket is full, gRPC writes responses long after their
// calls have been canceled, so they must not reach it in the first place.
func Enqueue(ctx context.Context, size int) bool {
	c := callOf(ctx)
	c.conn.intake.mu.Lock()
	defer c.conn.intake.mu.Unlock()
	if c.isClosed || c.inBacklog > 0 {
		return true
	}
	out := &c.conn.outbox
	if out.epoch.IsZero() {
		out.epoch = time.Now()
	}
	deadline := env.Never
	if at, ok := ctx.Deadline(); ok {
		deadline = env.Instant(at.Sub(out.epoch))
	}
	if !out.backlog.Admit(env.Instant(time.Since(out.epoch)), size, deadline) {
		return false
	}
	c.inBacklog = size
	return true
}

// dequeue notes that up to size bytes of a call's response have been written. The caller holds
// Intake.mu.
func (o *outbox) dequeue(c *call, size int) {
	if c.inBacklog == 0 {
		return
	}
	size = min(size, c.inBacklog)
	c.inBacklog -= size
	o.backlog.Sent(size)
	if c.inBacklog == 0 {
		o.backlog.Remove(0)
	}
}

// TrackUnsent removes size bytes from an account as the call's responses are written, or when they
// are discarded. The call must have passed through an Intake, and all calls of its connection must
// use the same account.
func TrackUnsent(ctx context.Context, size int, account Account) {
	c := callOf(ctx)
	c.conn.intake.mu.Lock()
	defer c.conn.intake.mu.Unlock()
	if c.isClosed { // gRPC rejects the response
		account.RemoveUnsent(size)
		return
	}
	c.conn.outbox.account = account
	c.conn.tracked.Add(int64(size))
	c.unsent += size
}

// release removes up to size bytes from a part of conn.tracked. The caller holds Intake.mu.
func (n *conn) release(part *int, size int) {
	size = min(size, *part)
	if size > 0 {
		*part -= size
		n.tracked.Add(int64(-size))
		n.outbox.account.RemoveUnsent(size)
	}
}

// sendingData notes the header of an outgoing DATA frame.
func (n *conn) sendingData(h *frameHeader) {
	if n.tracked.Load() == 0 {
		return
	}
	n.intake.mu.Lock()
	defer n.intake.mu.Unlock()
	if c := n.calls[h.stream()]; c != nil {
		n.release(&c.unsent, h.length())
		n.outbox.dequeue(c, h.length())
	}
}

// discard notes that the stream of a call is closed. gRPC drops its responses on the goroutine that
// writes, so a client that does not read cannot free them by canceling. The caller holds Intake.mu.
func (n *conn) discard(c *call) {
	if c.inBacklog > 0 {
		n.outbox.backlog.Remove(c.inBacklog)
		c.inBacklog = 0
	}
	n.outbox.discarded += c.unsent
	if !n.behind.Load() {
		n.release(&n.outbox.discarded, c.unsent)
	}
}

// wrote is called after each write. gRPC writes less than its whole buffer only when it has caught
// up. Until then, a client works off its discarded responses by reading others.
func (n *conn) wrote(size int) {
	behind := size >= dial.BufferBytes
	n.behind.Store(behind)
	if n.tracked.Load() == 0 {
		return
	}
	n.intake.mu.Lock()
	defer n.intake.mu.Unlock()
	if !behind {
		size = n.outbox.discarded
	}
	n.release(&n.outbox.discarded, size)
}
