package memnet

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"
)

// segment is a piece of a stream. If end is set, the stream ends with that error.
type segment struct {
	data []byte
	end  error
	due  time.Time
}

// stream is one direction of a connection.
type stream struct {
	route    *route
	segments []segment
	// arrived is the number of leading segments that the reader's machine has.
	arrived int
	unread  int
	// last is when the newest segment is due, and busy is when a throttled link has sent it.
	last, busy time.Time
	// finished is set once the stream has an end. Later segments are dropped.
	finished bool
}

// held reports whether the link holds back the next segment that has not arrived.
func (s *stream) held() bool {
	most := s.route.MaxWrite
	return s.route.Blocked || most > 0 && s.arrived < len(s.segments) && len(s.segments[s.arrived].data) > most
}

// settle lets the segments that are due arrive, unless they are held.
func (s *stream) settle(now time.Time) {
	for !s.held() && s.arrived < len(s.segments) && !s.segments[s.arrived].due.After(now) {
		s.arrived++
	}
}

// conn is one end of a connection. It implements net.Conn.
type conn struct {
	net     *Network
	owner   *Process
	address netip.AddrPort
	peer    *conn
	in      stream
	out     *stream
	// reading and writing are where Read and Write wait.
	reading, writing waiter
	// failure is the error of all further reads and writes.
	failure             error
	closed, writeClosed bool
	// resetSeen is set once a write has reported the peer's reset (MNET-6).
	resetSeen bool
}

func newConn(owner *Process, address netip.AddrPort, in *route) *conn {
	c := &conn{net: owner.net, owner: owner, address: address, in: stream{route: in}}
	c.reading.changed.L, c.writing.changed.L = &c.net.mu, &c.net.mu
	c.net.conns[c] = struct{}{}
	return c
}

// waiter lets goroutines wait for a change or a time (MNET-2).
type waiter struct {
	changed  sync.Cond
	timer    *time.Timer
	deadline time.Time
}

// wait releases the network's mutex until something changes, or until the earliest of the deadline
// and the given times. Zero times are ignored.
func (w *waiter) wait(now time.Time, times ...time.Time) {
	until := w.deadline
	for _, t := range times {
		if !t.IsZero() && (until.IsZero() || t.Before(until)) {
			until = t
		}
	}
	switch {
	case until.IsZero():
	case w.timer == nil:
		w.timer = time.AfterFunc(until.Sub(now), func() {
			w.changed.L.Lock()
			defer w.changed.L.Unlock()
			w.changed.Broadcast()
		})
	default:
		w.timer.Reset(until.Sub(now))
	}
	w.changed.Wait()
}

func (w *waiter) expired(now time.Time) bool { return !w.deadline.IsZero() && !now.Before(w.deadline) }

func (c *conn) wake() {
	c.reading.changed.Broadcast()
	c.writing.changed.Broadcast()
}

// Read implements net.Conn. It returns at most one segment, so readers see short reads.
func (c *conn) Read(p []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for {
		now := time.Now()
		timeout := c.checkTimeout(now)
		if err := c.usable(&c.reading, now); err != nil {
			return 0, c.opError("read", err)
		}
		var next time.Time
		c.in.settle(now)
		switch {
		case len(p) == 0:
			return 0, nil
		case c.owner.paused && !c.resetSeen:
		case c.in.arrived > 0:
			return c.take(p)
		case len(c.in.segments) > 0 && !c.in.held():
			next = c.in.segments[0].due
		}
		c.reading.wait(now, next, timeout)
	}
}

// take consumes bytes that have arrived, or returns the end of the stream.
func (c *conn) take(p []byte) (int, error) {
	s := &c.in
	head := &s.segments[0]
	switch head.end {
	case nil:
	case io.EOF:
		return 0, io.EOF
	default:
		c.abort(head.end)
		return 0, c.opError("read", c.failure)
	}
	n := copy(p, head.data)
	head.data = head.data[n:]
	if len(head.data) == 0 {
		*head = segment{}
		s.segments, s.arrived = s.segments[1:], s.arrived-1
	}
	s.unread -= n
	c.peer.writing.changed.Broadcast()
	return n, nil
}

// Write implements net.Conn.
func (c *conn) Write(p []byte) (written int, err error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for {
		now := time.Now()
		timeout := c.checkTimeout(now)
		reset := c.checkReset(now)
		if err = c.usable(&c.writing, now); err == nil && (c.writeClosed || reset.Equal(now)) {
			err, c.resetSeen = errBrokenPipe, reset.Equal(now)
			c.reading.changed.Broadcast()
		}
		if err != nil {
			return written, c.opError("write", err)
		}
		if room := c.net.options.BufferBytes - c.out.unread; room > 0 && !c.owner.paused {
			n := min(room, len(p)-written)
			c.send(p[written:written+n], now)
			written += n
			if written == len(p) {
				return written, nil
			}
			continue
		}
		c.writing.wait(now, timeout, reset)
	}
}

func (c *conn) usable(w *waiter, now time.Time) error {
	switch {
	case c.closed:
		return net.ErrClosed
	case c.failure != nil:
		return c.failure
	case w.expired(now):
		return os.ErrDeadlineExceeded
	}
	return nil
}

// checkReset returns when a reset from the peer arrives: now if it has, and zero if none is on its
// way.
func (c *conn) checkReset(now time.Time) time.Time {
	s := &c.in
	if len(s.segments) == 0 || s.segments[len(s.segments)-1].end != errReset {
		return time.Time{}
	}
	s.settle(now)
	switch {
	case s.arrived == len(s.segments):
		return now
	case s.held():
		return time.Time{}
	}
	return s.last
}

// checkTimeout aborts the connection if its bytes have been undeliverable for Options.UserTimeout.
// Otherwise it returns when that would be the case, or zero.
func (c *conn) checkTimeout(now time.Time) time.Time {
	s, limit := c.out, c.net.options.UserTimeout
	first := s.arrived
	if !s.route.Blocked && !c.peer.owner.machine.off {
		if s.route.MaxWrite == 0 {
			return time.Time{}
		}
		for first < len(s.segments) && len(s.segments[first].data) <= s.route.MaxWrite {
			first++
		}
	}
	if limit == 0 || c.failure != nil || first == len(s.segments) {
		return time.Time{}
	}
	at := s.segments[first].due.Add(limit)
	if now.Before(at) {
		return at
	}
	s.route.stats.TimedOut++
	c.abort(errTimedOut)
	return time.Time{}
}

// send puts bytes on the link, which may split them or break the connection.
func (c *conn) send(data []byte, now time.Time) {
	n, r := c.net, c.out.route
	if len(data) == 0 {
		return
	}
	r.stats.Writes++
	r.stats.Bytes += int64(len(data))
	if r.Blocked {
		r.stats.Blocked++
	}
	data = bytes.Clone(data)
	switch {
	case !c.out.finished && n.chance(r.Break):
		r.stats.Broken++
		// The ends are the likeliest cuts: a whole request without a response, or a lost response.
		cut := []int{0, len(data), n.random.IntN(len(data))}[n.random.IntN(3)]
		c.push(segment{data: data[:cut]}, now)
		c.sendReset()
		c.peer.sendReset()
	case n.chance(r.Fragment):
		cut := n.random.IntN(len(data))
		c.push(segment{data: data[:cut]}, now)
		c.push(segment{data: data[cut:]}, now)
	default:
		c.push(segment{data: data}, now)
	}
	if gone := c.peer.closed || c.peer.failure != nil; gone && !r.Blocked {
		c.peer.sendReset()
	}
	if r.Blocked || r.MaxWrite > 0 || c.peer.owner.machine.off {
		c.reading.changed.Broadcast() // to watch for the timeout
	}
}

// push appends a segment to the outgoing stream.
func (c *conn) push(seg segment, now time.Time) {
	s := c.out
	if seg.end == nil && (s.finished || len(seg.data) == 0) {
		return
	}
	if rate := s.route.BytesPerSecond; rate > 0 {
		if s.busy.After(now) {
			now = s.busy
		}
		now = now.Add(time.Duration(int64(len(seg.data)) * int64(time.Second) / rate))
		s.busy = now
	}
	if seg.due = now.Add(c.net.latency(&s.route.Link)); seg.due.Before(s.last) {
		seg.due = s.last
	}
	s.segments, s.last, s.unread = append(s.segments, seg), seg.due, s.unread+len(seg.data)
	s.finished = s.finished || seg.end != nil
	if len(s.segments) == 1 || seg.end != nil {
		c.peer.wake()
	}
}

// sendReset ends the outgoing stream with a reset, unless the machine is off.
func (c *conn) sendReset() {
	s := c.out
	if c.owner.machine.off || len(s.segments) > 0 && s.segments[len(s.segments)-1].end == errReset {
		return
	}
	c.push(segment{end: errReset}, time.Now())
}

// abort makes the connection fail at this end, and drops what the peer has not received.
func (c *conn) abort(err error) {
	if c.failure == nil {
		c.failure = err
		c.out.settle(time.Now())
		for _, seg := range c.out.segments[c.out.arrived:] {
			c.out.unread -= len(seg.data)
		}
		c.out.segments = c.out.segments[:c.out.arrived]
		c.sendReset()
		c.wake()
	}
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	c.close()
	return nil
}

// close closes this end. As in TCP, the peer gets a reset if there are unread bytes.
func (c *conn) close() {
	if c.closed {
		return
	}
	if c.in.unread > 0 {
		c.sendReset()
	}
	c.finish()
	c.closed = true
	delete(c.net.conns, c)
	c.wake()
}

// CloseWrite closes the outgoing direction, like the method of net.TCPConn.
func (c *conn) CloseWrite() error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.closed {
		return c.opError("close", net.ErrClosed)
	}
	c.finish()
	c.writeClosed = true
	c.wake()
	return nil
}

func (c *conn) finish() {
	if !c.out.finished && !c.owner.machine.off {
		c.push(segment{end: io.EOF}, time.Now())
	}
}

func (c *conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(c.address) }

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return c.peer.LocalAddr() }

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error { return c.setDeadline(t, &c.reading, &c.writing) }

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error { return c.setDeadline(t, &c.reading) }

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(t time.Time) error { return c.setDeadline(t, &c.writing) }

func (c *conn) setDeadline(t time.Time, waiters ...*waiter) error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.closed {
		return c.opError("set", net.ErrClosed)
	}
	for _, w := range waiters {
		w.deadline = t
		w.changed.Broadcast()
	}
	return nil
}
