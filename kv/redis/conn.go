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
	// maxWaiting bounds the commands of a connection whose replies are not written.
	maxWaiting = 1024
	// writeChunk is how much of a reply is written at once, so that a slow client shows progress.
	writeChunk = 256 << 10
	// writeTimeout is how long a client may take no replies.
	writeTimeout = time.Minute
	// lingerFor is how long a client has to hang up after the last reply. Closing earlier could
	// discard replies on their way, if the client sends more at the same time.
	lingerFor = time.Second
	// quietFor is how long a client must send nothing before a stopping node hangs up. Then it is
	// not in the middle of a pipeline, all of which it would repeat.
	quietFor = 100 * time.Millisecond
	// writeDelay is how long finished replies wait for the next one, to be sent in one packet.
	writeDelay = time.Millisecond
)

var limits = resp.Limits{Args: 2*maxKeys + 2, Bytes: 4 << 20}

// conn is one connection. All fields without another note belong to the goroutine that reads.
type conn struct {
	server *Server
	// raw is the accepted connection, stream the same after Config.Admit.
	raw, stream net.Conn
	in          *resp.Reader

	access Access
	// known: the caller needs no AUTH. Any goroutine may read it, and id.
	authenticated atomic.Bool
	// alive ends with kill.
	alive  context.Context
	cancel context.CancelFunc

	id      int64
	name    string
	version resp.Version
	txn     transaction
	work    schedule
	// lastRead is when a stopping node reads no more, zero before.
	lastRead time.Time

	// replies has the calls in the order of their commands, for the goroutine that writes.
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
	// done is closed when the reply is there; nil if it was there from the beginning.
	done <-chan struct{}
}

func newConn(s *Server, raw net.Conn, id int64) *conn {
	c := &conn{
		server: s, raw: raw, stream: raw, id: id, version: resp.V2,
		replies: make(chan *call, maxWaiting), progress: make(chan struct{}, 1),
	}
	c.work = schedule{conn: c, last: map[string]*unit{}, slots: make(chan struct{}, maxWorking)}
	c.work.expected.Store(maxValue)
	c.in = resp.NewReader(eager{c}, limits)
	c.in.SetAdmit(c.admitArg)
	c.noteIO()
	c.alive, c.cancel = context.WithCancel(context.Background())
	if s.cfg.Admit == nil {
		c.setAccess(Access{Trusted: true})
	}
	return c
}

// eager is the connection as the parser reads it: before it waits for more, the work of all
// commands that have arrived begins.
type eager struct{ *conn }

// Read implements io.Reader.
func (e eager) Read(p []byte) (int, error) {
	e.work.start()
	if e.server.stopping.Load() {
		now := time.Now()
		if e.lastRead.IsZero() {
			e.lastRead = now.Add(lingerFor)
		}
		if now.After(e.lastRead) {
			return 0, os.ErrDeadlineExceeded
		}
		_ = e.raw.SetReadDeadline(now.Add(quietFor))
	}
	n, err := e.stream.Read(p)
	e.work.received = time.Now()
	e.noteIO()
	return n, err
}

func (c *conn) noteIO() { c.lastIO.Store(int64(c.server.uptime())) }

// stop wakes the connection, which ends when its client is quiet. Any goroutine may call it.
func (c *conn) stop() { _ = c.raw.SetReadDeadline(time.Now().Add(quietFor)) }

// kill ends the connection at once.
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
	c.work.settle()
	c.resetTxn()
	c.hangUp()
}

// admit finds out whether the client may send commands. If not, it tells why, and closes the
// connection.
func (c *conn) admit() bool {
	if c.server.cfg.Admit == nil {
		return true
	}
	_ = c.raw.SetDeadline(time.Now().Add(max(admitWithin, c.server.cfg.Timeout)))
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

// hangUp closes the connection after the client had a chance to read everything.
func (c *conn) hangUp() {
	if half, ok := c.stream.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_ = c.raw.SetReadDeadline(time.Now().Add(lingerFor))
		_, _ = io.Copy(io.Discard, c.stream) // ends with an error by design
	}
	_ = c.stream.Close()
}

// read takes commands until the client hangs up, sends QUIT or breaks the protocol.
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

// reject replies to a command that could not be read. It reports whether the next one can be.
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
	c.txn.broken = true
	c.answer(r, c.commandArrived())
	return !malformed
}

// add passes a call to the goroutine that writes. It waits while there are too many.
func (c *conn) add(k *call) {
	c.unanswered.Add(1)
	select {
	case c.replies <- k:
	default:
		c.work.start() // or nothing would be written
		c.replies <- k
	}
}

// answer replies at once. size is memory that is already counted, and released with the reply.
func (c *conn) answer(r reply, size int64) {
	k := &call{reply: r, size: size}
	c.executed(k)
	c.add(k)
}

func (c *conn) reply() reply { return reply{version: c.version} }

// write sends the replies in order. Once that fails it only waits for the rest.
func (c *conn) write() {
	out := bufio.NewWriter(stubborn{c})
	patience := time.NewTimer(writeDelay)
	defer patience.Stop()
	for k := range c.replies {
		if k.done != nil {
			patience.Reset(writeDelay)
			select {
			case <-k.done:
			case <-patience.C:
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

// stubborn is a connection whose client has writeTimeout for each piece of the replies.
type stubborn struct{ *conn }

// Write implements io.Writer.
func (s stubborn) Write(p []byte) (written int, err error) {
	err = s.stream.SetWriteDeadline(time.Now().Add(writeTimeout))
	for err == nil && written < len(p) {
		var n int
		n, err = s.stream.Write(p[written:min(written+writeChunk, len(p))])
		written += n
		s.noteIO()
	}
	return written, err
}
