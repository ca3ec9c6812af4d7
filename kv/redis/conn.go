package redis

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/kv/resp"
)

const (
	// maxWaiting bounds the commands of a connection whose replies have not been written yet.
	maxWaiting = 1024
	// writeChunk is how much of a reply is written at once, so that a slow client shows progress.
	writeChunk = 256 << 10
	// writeTimeout is how long a client may go without reading replies.
	writeTimeout = time.Minute
	// lingerTimeout is how long a client has to close the connection after the last reply. If the
	// server closed it while the client is still sending, replies in transit could be discarded.
	lingerTimeout = time.Second
	// quietPeriod is how long a client must be silent before a stopping node closes its connection.
	// The client is then not in the middle of a pipeline, which it would retry as a whole.
	quietPeriod = 100 * time.Millisecond
	// writeDelay is how long finished replies wait for the next one, to be sent in one packet.
	writeDelay = time.Millisecond
)

// limits bound one command. They allow an MSET of 131,072 keys, which needs most of maxHeld.
var limits = resp.Limits{Args: 1<<18 + 2, Bytes: 32 << 20}

// conn is the connection of one client. Unless noted otherwise, its fields are owned by the reading
// goroutine.
type conn struct {
	server *Server
	// raw is the accepted connection, and stream is the connection that Config.Admit returned for
	// it.
	raw, stream net.Conn
	in          *resp.Reader

	access Access
	// authenticated is set once the client needs no AUTH. Any goroutine may read this field and id.
	authenticated atomic.Bool
	// alive is canceled by kill.
	alive  context.Context
	cancel context.CancelFunc

	id      int64
	name    string
	version resp.Version
	txn     transaction
	work    schedule
	// lastRead is the time after which a stopping node reads no more commands. It is zero until the
	// node begins to stop.
	lastRead time.Time

	// replies passes the calls to the writing goroutine, in the order of their commands.
	replies chan *call
	// unanswered counts those calls, including the one that is being written.
	unanswered atomic.Int64
	// progress signals that a call has been executed or answered.
	progress chan struct{}

	// held is the memory of the connection's commands and replies. Any goroutine may change it.
	held     atomic.Int64
	arriving arrival
	// lastIO is the server's uptime when the client last sent or received something.
	lastIO atomic.Int64
}

// call is a command whose reply is not written yet.
type call struct {
	reply reply
	// size is the memory that is released when the reply is written. working is the additional
	// memory that the call holds until it has been executed.
	size, working int64
	// readOnly is set if the command has no effects, so that its reply may be replaced by an error.
	readOnly bool
	// weight is the call's share of maxReading.
	weight int64
	// done is closed when the reply is ready. It is nil if the reply was ready from the start.
	done <-chan struct{}
}

func newConn(s *Server, raw net.Conn, id int64) *conn {
	c := &conn{
		server: s, raw: raw, stream: raw, id: id, version: resp.V2,
		replies: make(chan *call, maxWaiting), progress: make(chan struct{}, 1),
	}
	c.work = schedule{conn: c, last: map[string]*unit{}, slots: make(chan struct{}, maxWorking)}
	c.work.expected.Store(maxValue)
	c.in = resp.NewReader(eagerReader{c}, limits)
	c.in.SetAdmit(c.admitArg)
	c.noteIO()
	c.alive, c.cancel = context.WithCancel(context.Background())
	if s.cfg.Admit == nil {
		c.setAccess(Access{Trusted: true})
	}
	return c
}

// eagerReader is the connection as the parser sees it. Before it waits for more input, it starts
// the execution of all commands that have arrived.
type eagerReader struct{ *conn }

// Read implements io.Reader.
func (e eagerReader) Read(p []byte) (int, error) {
	e.work.start()
	if e.server.stopping.Load() {
		now := time.Now()
		if e.lastRead.IsZero() {
			e.lastRead = now.Add(lingerTimeout)
		}
		if now.After(e.lastRead) {
			return 0, os.ErrDeadlineExceeded
		}
		_ = e.raw.SetReadDeadline(now.Add(quietPeriod))
	}
	n, err := e.stream.Read(p)
	e.work.received = time.Now()
	e.noteIO()
	return n, err
}

func (c *conn) noteIO() { c.lastIO.Store(int64(c.server.uptime())) }

// stop wakes the reading goroutine, which ends the connection once its client is quiet. Any
// goroutine may call it.
func (c *conn) stop() { _ = c.raw.SetReadDeadline(time.Now().Add(quietPeriod)) }

// kill closes the connection immediately.
func (c *conn) kill() {
	c.cancel()
	_ = c.raw.Close()
}

func (c *conn) serve() {
	if !c.admit() {
		return
	}
	var writing sync.WaitGroup
	writing.Go(c.write)
	c.read()
	c.work.start()
	close(c.replies)
	writing.Wait()
	c.work.drain()
	c.resetTxn()
	c.hangUp()
}

// admit runs Config.Admit, and reports whether the client may send commands. If it may not, admit
// sends the reason and closes the connection.
func (c *conn) admit() bool {
	if c.server.cfg.Admit == nil {
		return true
	}
	_ = c.raw.SetDeadline(time.Now().Add(max(admitTimeout, c.server.cfg.Timeout)))
	stream, access, err := c.server.cfg.Admit(c.raw)
	if stream != nil {
		c.stream = stream
	}
	if err != nil {
		if stream != nil {
			_, _ = stream.Write(resp.AppendError(nil, err.Error()))
		}
		c.hangUp()
		return false
	}
	c.setAccess(access)
	return true
}

// hangUp closes the connection after the client has had a chance to read everything.
func (c *conn) hangUp() {
	if half, ok := c.stream.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_ = c.raw.SetReadDeadline(time.Now().Add(lingerTimeout))
		_, _ = io.Copy(io.Discard, c.stream) // the deadline is expected to end this
	}
	_ = c.stream.Close()
}

// read handles commands until the client closes the connection, sends QUIT or violates the
// protocol.
func (c *conn) read() {
	for n := 0; n < maxUnauthenticatedCommands || c.authenticated.Load(); n++ {
		command, err := c.in.Next()
		if err != nil {
			if !c.reject(err) {
				return
			}
		} else if !c.handle(command) {
			return
		}
	}
}

// reject replies to a command that could not be read. It reports whether the next command can be
// read.
func (c *conn) reject(err error) bool {
	c.commandSkipped()
	_, tooLarge := errors.AsType[*resp.TooLargeError](err)
	_, malformed := errors.AsType[*resp.ProtocolError](err)
	r := c.reply()
	switch {
	case errors.Is(err, resp.ErrNotAdmitted):
		r.outcome(errNoMemory)
	case tooLarge, malformed:
		r.fail("ERR " + err.Error())
	default:
		return false
	}
	c.txn.aborted = true
	c.answer(r, c.commandArrived())
	return !malformed
}

// add passes a call to the writing goroutine. It blocks while too many calls are waiting.
func (c *conn) add(k *call) {
	c.unanswered.Add(1)
	select {
	case c.replies <- k:
	default:
		c.work.start() // otherwise no reply would ever be written
		c.replies <- k
	}
}

// answer queues a reply that is already complete. size is memory that has been counted, and is
// released when the reply is written.
func (c *conn) answer(r reply, size int64) {
	k := &call{reply: r, size: size}
	c.executed(k)
	c.add(k)
}

func (c *conn) reply() reply { return reply{version: c.version} }

// write sends the replies in order. After a write has failed, it only waits for the remaining calls
// to finish.
func (c *conn) write() {
	out := bufio.NewWriter(deadlineWriter{c})
	flushTimer := time.NewTimer(writeDelay)
	defer flushTimer.Stop()
	for k := range c.replies {
		if k.done != nil {
			flushTimer.Reset(writeDelay)
			select {
			case <-k.done:
			case <-flushTimer.C:
				_ = out.Flush() // the error stays in out
				<-k.done
			}
		}
		_, err := out.Write(k.reply.data)
		if err == nil && len(c.replies) == 0 {
			err = out.Flush()
		}
		if err != nil {
			c.kill() // so that nothing more is read
		}
		k.reply.data = nil
		c.hold(-k.size)
		c.unanswered.Add(-1)
		c.signalProgress()
	}
	_ = out.Flush()
}

// deadlineWriter writes to the connection in chunks, and gives the client writeTimeout to read
// them.
type deadlineWriter struct{ *conn }

// Write implements io.Writer.
func (s deadlineWriter) Write(p []byte) (written int, err error) {
	err = s.stream.SetWriteDeadline(time.Now().Add(writeTimeout))
	for err == nil && written < len(p) {
		var n int
		n, err = s.stream.Write(p[written:min(written+writeChunk, len(p))])
		written += n
		s.noteIO()
	}
	return written, err
}
