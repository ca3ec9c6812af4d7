package redis

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/service"
)

// Everything that a connection keeps in memory is counted (REDIS-8). The size of a command is known
// when it arrives, but the size of its reply is not. A write therefore reserves its largest
// possible reply before it starts. A read is charged as its values arrive, and fails if they do not
// fit.
const (
	// maxHeld is the default of Config.MaxHeld. Commands that are pipelined after others only start
	// within half of that limit, so that long pipelines leave room for other clients.
	maxHeld = service.DefaultMemory
	// allowance is the memory that each connection may hold even when the limit is reached.
	allowance = 64 << 10
	// maxPipelined is the memory of a connection beyond which its next command waits.
	maxPipelined = 16 << 20

	// callOverhead, argOverhead and workOverhead estimate the bookkeeping for a command, for each
	// of its arguments, and for its execution.
	callOverhead, argOverhead, workOverhead = 512, 256, 8 << 10
	// reserveStep is how much of a command may arrive before memory is reserved for it.
	reserveStep = 16 << 10

	// maxRead bounds the values in one reply. maxReply adds room for framing and small replies.
	maxRead  = 16 << 20
	maxReply = maxRead + 256<<10
	// maxTxnValues bounds the values that a transaction reads, and those that it creates.
	maxTxnValues = 32 << 20

	// evictEvery is the interval at which the server looks for stalled clients.
	evictEvery = 250 * time.Millisecond
	// maxReservePause bounds the pause between two attempts to reserve memory.
	maxReservePause = 32 * time.Millisecond
)

var (
	errNoMemory      = service.Errorf(service.Overloaded, "this node holds too many commands and replies")
	errReplyTooLarge = errors.New("the values have more than 16 MiB: read fewer keys at once")
	errTxnTooLarge   = errors.New("the transaction reads or creates more than 32 MiB of values: split it into smaller ones")
)

// holdPipelined counts memory for a command that follows unanswered ones, and waits for their
// replies while there is no room. It returns false, and has counted nothing, once all of them are
// written or the pipeline has overflowed.
func (c *conn) holdPipelined(size int64) bool {
	for c.out.unanswered.Load() > 0 && !c.overflowed.Load() {
		// The connection's own backlog must leave room for executing it.
		if c.held.Bytes()+size <= maxPipelined && c.held.TryAdd(size, (c.held.Budget.Limit+c.backlog.held.Bytes())/2) {
			return true
		}
		c.awaitProgress()
	}
	return false
}

// reserve counts memory for the command that is being read. It waits for the connection's own
// replies as long as necessary, but only briefly for other connections.
func (c *conn) reserve(size int64) bool {
	if c.holdPipelined(size) || c.held.TryAdd(size, c.held.Budget.Limit) {
		return true
	}
	ctx, cancel := context.WithTimeout(c.alive, c.server.cfg.Timeout/3)
	defer cancel()
	for pause := time.Millisecond; !c.held.TryAdd(size, c.held.Budget.Limit); pause = min(2*pause, maxReservePause) {
		if !sleep.For(ctx, pause) {
			return false
		}
	}
	return true
}

// awaitProgress starts the commands that have arrived, and calls await.
func (c *conn) awaitProgress() {
	c.work.start()
	c.await()
}

// arrival is the memory of the command that is being read, and how much of it is counted already.
type arrival struct{ size, reserved int64 }

// admitArg reports whether the parser may keep another argument of the current command.
func (c *conn) admitArg(size int) bool {
	a := &c.arriving
	a.size += int64(size) + argOverhead
	if missing := a.size - a.reserved; missing > reserveStep {
		if !c.reserve(missing) {
			return false
		}
		a.reserved = a.size
	}
	return true
}

// commandArrived counts the rest of the command that was read, and returns its whole memory. A
// small command is never rejected here: it may be the DISCARD or QUIT that releases memory.
func (c *conn) commandArrived() int64 {
	size := c.arriving.size + callOverhead
	if missing := size - c.arriving.reserved; !c.holdPipelined(missing) {
		c.held.Add(missing)
	}
	c.arriving = arrival{}
	return size
}

// commandSkipped releases the memory of a command that was not read completely.
func (c *conn) commandSkipped() {
	c.held.Add(-c.arriving.reserved)
	c.arriving = arrival{}
}

// executed replaces the memory that a call held for its execution by the memory of its reply. If
// that does not fit, the reply to a command without effects is replaced by an error.
func (c *conn) executed(k *call) {
	growth := int64(cap(k.reply.data)) - k.working
	if growth <= 0 || !k.readOnly {
		c.held.Add(growth)
	} else if !c.held.TryAdd(growth, c.held.Budget.Limit) {
		k.reply.data = nil
		k.reply.outcome(errNoMemory)
		c.held.Add(int64(cap(k.reply.data)) - k.working)
	}
	k.size += int64(cap(k.reply.data))
	k.working = 0
}

// meter charges a call for the memory that its execution turns out to need.
type meter struct {
	conn *conn
	call *call
	// values and reply are the largest amounts that have been charged for values and for the reply.
	values, reply int64
	// err is why the last read was not admitted.
	err error
}

// raise increases one of the amounts to size.
func (m *meter) raise(amount *int64, size int) error {
	if growth := int64(size) - *amount; growth > 0 {
		if !m.conn.held.TryAdd(growth, m.conn.held.Budget.Limit) {
			return errNoMemory
		}
		*amount += growth
		m.call.working += growth
	}
	return nil
}

// limitReads returns a context in which each read is charged for the given number of copies of its
// values. admit may reject a size with an error of its own.
func (m *meter) limitReads(ctx context.Context, copies int, admit func(bytes int) (int, error)) context.Context {
	return client.WithReadLimit(ctx, func(bytes int) bool {
		total, err := admit(bytes)
		if err == nil {
			err = m.raise(&m.values, copies*total)
		}
		m.err = cmp.Or(err, m.err)
		return err == nil
	})
}

// limitTxn is limitReads for a transaction. The Go client keeps the values that a transaction read,
// and may read them twice more to validate them.
func (m *meter) limitTxn(ctx context.Context) context.Context {
	return m.limitReads(ctx, 3, func(bytes int) (int, error) {
		if bytes > maxTxnValues {
			return 0, errTxnTooLarge
		}
		return bytes, nil
	})
}

// chargeReply charges the call for a reply that is being built.
func (m *meter) chargeReply(r *reply) error {
	if len(r.data) > maxReply {
		return errReplyTooLarge
	}
	if cap(r.data) <= workOverhead {
		return nil
	}
	return m.raise(&m.reply, cap(r.data))
}

// explain returns the reason for which the meter made an operation fail, or else err itself. It
// never hides that the outcome of a write is unknown.
func (m *meter) explain(err error) error {
	if err != nil && m.err != nil && !errors.Is(err, client.ErrOutcomeUnknown) {
		return m.err
	}
	return err
}

// evictStalledClients calls evictStalled regularly until the server ends.
func (s *Server) evictStalledClients() {
	ticker := time.NewTicker(evictEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			s.evictStalled(s.uptime())
		case <-s.ending:
			return
		}
	}
}

// evictStalled disconnects clients that hold memory but neither send nor read, the largest first,
// while more than half of the limit is in use. Commands end within Config.Timeout, so a connection
// that is silent for twice as long is waiting for its client.
func (s *Server) evictStalled(now time.Duration) {
	excess := s.held.Bytes() - s.held.Limit/2
	if excess <= 0 {
		return
	}
	type holder struct {
		*conn
		bytes int64
	}
	var stalled []holder
	s.mu.Lock()
	for c := range s.conns {
		bytes := c.held.Bytes() + c.backlog.held.Bytes()
		if bytes > allowance && now-time.Duration(c.lastIO.Load()) > 2*s.cfg.Timeout {
			stalled = append(stalled, holder{c, bytes})
		}
	}
	s.mu.Unlock()
	slices.SortFunc(stalled, func(a, b holder) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, h := range stalled {
		if excess <= 0 {
			return
		}
		excess -= h.bytes
		if h.alive.Err() == nil {
			s.cfg.Logger.Warn("disconnecting a Redis client that holds memory but neither sends nor reads",
				"address", h.raw.RemoteAddr().String(), "bytes", h.bytes)
			h.kill()
		}
	}
}

func (s *Server) uptime() time.Duration { return time.Since(s.started) }
