package redis

import (
	"bytes"
	"errors"
	"io"
	"time"

	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/kv/service"
)

// Many clients write a whole pipeline before they read any reply. A server that stops reading when
// it has no room for more replies would deadlock with them. A connection therefore first merges its
// finished replies, which suits short replies, and then stores the remaining commands unparsed,
// which suits long ones. If those do not fit either, it rejects them (REDIS-12).
const (
	// chunkSize is the most that a backlog reads at once.
	chunkSize = 32 << 10
	// maxFullWait bounds how long a connection with a full backlog waits for its client to read.
	// Otherwise it waits for Config.Timeout, which is less than evictStalled allows.
	maxFullWait = 2 * time.Second

	errPipelineTooLong = "ERR pipeline too long, not applied: send fewer commands before reading their replies"
)

// backlog is input that has been read from the connection ahead of the parser.
type backlog struct {
	chunks []chunk
	// pending delivers the read that is in progress. It is nil if there is none.
	pending chan chunk
	// err is the error that follows the chunks.
	err error
	// held is the memory of the chunks. It is part of Server.held, but not of conn.held: it
	// must not keep commands from starting, which is what frees it. Any goroutine may read it.
	held service.Account
}

// chunk is the result of one read from the connection.
type chunk struct {
	data     []byte
	err      error
	received time.Time
	// size is the memory of the chunk.
	size int64
}

// await waits until a command of the connection has been executed or answered, until there is new
// room for replies, or until the pipeline has overflowed. Meanwhile it extends the backlog if the
// client would otherwise block forever. It also does so during an outage, so that the timeouts of
// the waiting commands begin (REDIS-13).
func (c *conn) await() {
	timeout, began := c.server.cfg.Timeout, c.server.uptime()
	for lastArrival := began; ; {
		now := c.server.uptime()
		// Whatever was executed before this point is finished when the replies are merged.
		idle, stalled := c.work.running.Load() == 0, c.out.isStalled(now)
		if stalled && c.mergeReplies() {
			return
		}
		deadlocked := idle && stalled
		switch full := len(c.backlog.chunks) > 0 && c.server.held.Bytes() > maxBacklogs(c.server.held.Limit); {
		case c.backlog.err != nil:
		case !full && (deadlocked || now-began > timeout/3):
			c.readAhead()
		case full && deadlocked && now-lastArrival > min(timeout, maxFullWait):
			c.overflowed.Store(true)
			return
		}
		c.awaitTimer.Reset(stallDelay)
		select {
		case <-c.progress:
			return
		case next := <-c.backlog.pending:
			c.appendToBacklog(next)
			lastArrival = c.server.uptime()
		case <-c.awaitTimer.C:
		}
	}
}

// mergeReplies merges the finished replies, and reports whether that has made room.
func (c *conn) mergeReplies() bool {
	removed, freed := c.out.merge()
	c.held.Add(-freed)
	return removed > 0
}

// readAhead starts a read for the backlog, unless one is in progress.
func (c *conn) readAhead() {
	b := &c.backlog
	if b.pending != nil {
		return
	}
	if b.err = c.prepareRead(); b.err != nil {
		return
	}
	pending := make(chan chunk, 1)
	b.pending = pending
	go func() {
		data := make([]byte, chunkSize)
		n, err := c.receive(data)
		data = data[:n]
		if n < chunkSize {
			data = bytes.Clone(data)
		}
		pending <- chunk{data: data, err: err, received: time.Now(), size: int64(cap(data)) + argOverhead}
	}()
}

// appendToBacklog adds the result of the pending read.
func (c *conn) appendToBacklog(next chunk) {
	b := &c.backlog
	b.pending, b.err = nil, next.err
	if len(next.data) > 0 {
		b.chunks = append(b.chunks, next)
		c.backlog.held.Add(next.size)
	}
}

// readBacklog moves the oldest bytes of a backlog that is not empty into p.
func (c *conn) readBacklog(p []byte) int {
	b := &c.backlog
	first := &b.chunks[0]
	n := copy(p, first.data)
	first.data, c.work.received = first.data[n:], first.received
	if len(first.data) == 0 {
		c.backlog.held.Add(-first.size)
		*first = chunk{}
		b.chunks = b.chunks[1:]
		if len(b.chunks) == 0 {
			b.chunks = nil
		}
	}
	return n
}

// dropBacklog releases the commands that will never be parsed.
func (c *conn) dropBacklog() {
	c.backlog.chunks, c.backlog.pending, c.backlog.err = nil, nil, io.EOF
	c.backlog.held.Add(-c.backlog.held.Bytes())
}

// rejectRest rejects all further commands of a connection whose pipeline has overflowed, in
// constant memory. No later command is executed, because it may depend on a rejected one, such as
// MULTI. The writing goroutine ends the connection once the client has read all replies.
func (c *conn) rejectRest() {
	c.work.start()
	c.in.SetAdmit(func(int) bool { return false })
	var last *call
	for {
		_, err := c.in.Next()
		if _, tooLarge := errors.AsType[*resp.TooLargeError](err); err != nil && !tooLarge && !errors.Is(err, resp.ErrNotAdmitted) {
			return
		}
		if last == nil || !c.out.repeatLast(last) {
			last = &call{}
			last.reply.fail(errPipelineTooLong)
			c.out.push(last)
		}
	}
}

// maxBacklogs returns the memory of a server beyond which no backlog grows.
func maxBacklogs(limit int64) int64 { return limit / 4 * 3 }
