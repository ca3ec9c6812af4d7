package redis

import (
	"bufio"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

const (
	// maxWaiting bounds the calls in an outbox. Finished replies are merged if the client does not
	// read them, so a connection may have many more unanswered commands.
	maxWaiting = 1024
	// mergedSize is the size at which a merged reply is complete. Larger replies are not copied.
	mergedSize = 32 << 10
	// stallDelay is how long a write must block before the client counts as not reading.
	stallDelay = 100 * time.Millisecond
	// writeChunk is how much of a reply is written at once, so that a slow client shows progress.
	writeChunk = 256 << 10
	// writeTimeout is how long a client may go without reading replies or extending its pipeline.
	writeTimeout = time.Minute
	// writeDelay is how long finished replies wait for the next one, to be sent in one packet.
	writeDelay = time.Millisecond
)

// outbox passes calls from the reading goroutine to the writing goroutine, in the order of their
// commands.
type outbox struct {
	mu     sync.Mutex
	calls  []*call
	closed bool
	// changed wakes the writing goroutine.
	changed chan struct{}
	// unanswered counts the calls, including the one that is being written.
	unanswered atomic.Int64
	// writingSince is the server's uptime when the current write began, or 0 between writes.
	writingSince atomic.Int64
}

func (o *outbox) push(k *call) {
	o.unanswered.Add(1)
	o.mu.Lock()
	o.calls = append(o.calls, k)
	o.mu.Unlock()
	sleep.Wake(o.changed)
}

// repeatLast makes k reply to one more command. It returns false if k is not the last call, or is
// already being written.
func (o *outbox) repeatLast(k *call) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.calls) == 0 || o.calls[len(o.calls)-1] != k {
		return false
	}
	k.repeats++
	return true
}

func (o *outbox) close() {
	o.mu.Lock()
	o.closed = true
	o.mu.Unlock()
	sleep.Wake(o.changed)
}

// next waits for the oldest call and removes it. It returns nil if the outbox is closed and empty.
func (o *outbox) next() *call {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.calls) == 0 {
		if o.closed {
			return nil
		}
		o.mu.Unlock()
		<-o.changed
		o.mu.Lock()
	}
	k := o.calls[0]
	o.calls[0], o.calls = nil, o.calls[1:]
	return k
}

// merge concatenates the small finished replies at the head of the outbox, so that they no longer
// hold the memory of their commands. It returns the number of calls that it has removed, and the
// memory that they have freed.
func (o *outbox) merge() (removed int, freed int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	kept, i := o.calls[:0], 0
	for ; i < len(o.calls) && o.calls[i].isFinished(); i++ {
		k := o.calls[i]
		if len(kept) == 0 || max(len(k.reply.data), len(kept[len(kept)-1].reply.data)) >= mergedSize {
			kept = append(kept, k)
			continue
		}
		into := kept[len(kept)-1]
		into.reply.data = append(into.reply.data, k.reply.data...)
		size := callOverhead + int64(cap(into.reply.data))
		freed += into.size + k.size - size
		into.size = size
		removed++
	}
	kept = append(kept, o.calls[i:]...)
	clear(o.calls[len(kept):])
	o.calls = kept
	o.unanswered.Add(-int64(removed))
	return removed, freed
}

// isStalled reports whether the client has stopped reading its replies.
func (o *outbox) isStalled(uptime time.Duration) bool {
	since := time.Duration(o.writingSince.Load())
	return since != 0 && uptime-since >= stallDelay
}

// write sends the replies in order. After a write has failed, it only waits for the remaining calls
// to finish.
func (c *conn) write() {
	out := bufio.NewWriter(deadlineWriter{c})
	flushTimer := time.NewTimer(writeDelay)
	defer flushTimer.Stop()
	closing := false
	for k := c.out.next(); k != nil; k = c.out.next() {
		if !k.isFinished() {
			flushTimer.Reset(writeDelay)
			select {
			case <-k.done:
			case <-flushTimer.C:
				_ = out.Flush() // the error stays in out
				<-k.done
			}
		}
		_, err := out.Write(k.reply.data)
		for ; k.repeats > 0 && err == nil; k.repeats-- {
			_, err = out.Write(k.reply.data)
		}
		if err == nil && c.out.unanswered.Load() == 1 {
			err = out.Flush()
			if !closing && c.overflowed.Load() {
				closing = true
				c.stop()
			}
		}
		if err != nil {
			c.kill() // so that nothing more is read
		}
		k.reply.data = nil
		c.held.Add(-k.size)
		c.out.unanswered.Add(-1)
		sleep.Wake(c.progress)
	}
	_ = out.Flush()
}

// deadlineWriter writes to the connection in chunks, and gives the client writeTimeout to read
// them.
type deadlineWriter struct{ *conn }

// Write implements io.Writer.
func (s deadlineWriter) Write(p []byte) (written int, err error) {
	defer s.out.writingSince.Store(0)
	err = s.stream.SetWriteDeadline(time.Now().Add(writeTimeout))
	for err == nil && written < len(p) {
		var n int
		s.out.writingSince.Store(int64(max(s.server.uptime(), 1)))
		n, err = s.stream.Write(p[written:min(written+writeChunk, len(p))])
		written += n
		s.noteIO()
	}
	return written, err
}
