package redis

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// lingerTimeout is how long a client has to close the connection after the last reply. If the
	// server closed it while the client is still sending, replies in transit could be discarded.
	lingerTimeout = time.Second
	// quietPeriod is how long a client must be silent before a stopping node closes its connection.
	// The client is then not in the middle of a pipeline, which it would retry as a whole.
	quietPeriod = 100 * time.Millisecond
	// minExtension is the size of a read that shows that the client is still sending a pipeline.
	minExtension = 1 << 10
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

	caller service.Caller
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

	backlog backlog
	out     outbox
	// progress signals that a call has been executed or answered. awaitTimer belongs to await.
	progress   chan struct{}
	awaitTimer *time.Timer
	// overflowed is set once a pipeline has exceeded the memory for it. Any goroutine may read it.
	overflowed atomic.Bool

	// held is the memory of the connection's commands and replies. Any goroutine may change it.
	held     service.Account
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
	// repeats is the number of further commands that get the same reply.
	repeats int
}

func (k *call) isFinished() bool {
	select {
	case <-k.done:
		return true
	default:
		return k.done == nil
	}
}

func newConn(s *Server, raw net.Conn, id int64) *conn {
	c := &conn{
		server: s, raw: raw, stream: raw, id: id, version: resp.V2,
		progress: make(chan struct{}, 1), awaitTimer: time.NewTimer(stallDelay),
	}
	c.held.Budget, c.held.Allowance, c.backlog.held.Budget = &s.held, allowance, &s.held
	c.out.changed = make(chan struct{}, 1)
	c.work = schedule{conn: c, last: map[string]*unit{}}
	c.work.outages.timeout, c.work.outages.partitionOf = s.cfg.Timeout, s.store.PartitionOf
	c.work.expected.Store(maxValue)
	c.in = resp.NewReader(eagerReader{c}, limits)
	c.in.SetAdmit(c.admitArg)
	c.noteIO()
	c.alive, c.cancel = context.WithCancel(context.Background())
	if s.cfg.Admit == nil {
		c.setCaller(service.Trusted())
	}
	return c
}

// eagerReader is the connection as the parser sees it. Before it waits for more input, it starts
// the execution of all commands that have arrived.
type eagerReader struct{ *conn }

// Read implements io.Reader.
func (e eagerReader) Read(p []byte) (int, error) {
	e.work.start()
	b := &e.backlog
	if len(b.chunks) == 0 && b.pending != nil {
		e.appendToBacklog(<-b.pending)
	}
	switch {
	case len(b.chunks) > 0 && e.alive.Err() != nil:
		return 0, net.ErrClosed
	case len(b.chunks) > 0:
		return e.readBacklog(p), nil
	case b.err != nil:
		return 0, b.err
	}
	if err := e.prepareRead(); err != nil {
		return 0, err
	}
	n, err := e.receive(p)
	e.work.received = time.Now()
	return n, err
}

// prepareRead sets the deadline of the next read if the node is stopping. It returns an error if
// nothing more may be read.
func (c *conn) prepareRead() error {
	if !c.server.cfg.Service.Stopping() {
		return nil
	}
	now := time.Now()
	if c.lastRead.IsZero() {
		c.lastRead = now.Add(lingerTimeout)
	}
	if now.After(c.lastRead) {
		return os.ErrDeadlineExceeded
	}
	_ = c.raw.SetReadDeadline(now.Add(quietPeriod))
	return nil
}

// receive reads from the connection. A client that is still sending its pipeline gets more time to
// read the replies. Any goroutine may call it.
func (c *conn) receive(p []byte) (int, error) {
	n, err := c.stream.Read(p)
	c.noteIO()
	if n >= minExtension && c.out.writingSince.Load() != 0 && !c.overflowed.Load() {
		_ = c.raw.SetWriteDeadline(time.Now().Add(writeTimeout))
	}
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
	// After QUIT or a protocol error, the client may not read before it has sent the rest.
	discarded := c.discardInput()
	c.work.start()
	c.out.close()
	writing.Wait()
	c.work.drain()
	c.resetTxn()
	c.hangUp(discarded)
}

// admit runs Config.Admit, and reports whether the client may send commands. If it may not, admit
// sends the reason and closes the connection.
func (c *conn) admit() bool {
	if c.server.cfg.Admit == nil {
		return true
	}
	_ = c.raw.SetDeadline(time.Now().Add(max(admitTimeout, c.server.cfg.Timeout)))
	stream, caller, err := c.server.cfg.Admit(c.raw)
	if stream != nil {
		c.stream = stream
	}
	if err != nil {
		if stream != nil {
			_, _ = stream.Write(resp.AppendError(nil, err.Error()))
		}
		c.hangUp(c.discardInput())
		return false
	}
	c.setCaller(caller)
	return true
}

// discardInput drops all input that has not been parsed, and all that still arrives. The result is
// closed when the input has ended. The stream never has two readers at a time.
func (c *conn) discardInput() <-chan struct{} {
	pending, discarded := c.backlog.pending, make(chan struct{})
	c.dropBacklog()
	go func() {
		defer close(discarded)
		if pending != nil {
			<-pending
		}
		_, _ = io.Copy(io.Discard, c.stream) // a deadline or Close is expected to end this
	}()
	return discarded
}

// hangUp closes the connection after the client has had a chance to read everything. discarded is
// the result of discardInput.
func (c *conn) hangUp(discarded <-chan struct{}) {
	if half, ok := c.stream.(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_ = c.raw.SetReadDeadline(time.Now().Add(lingerTimeout))
		<-discarded
	}
	_ = c.stream.Close()
	<-discarded
}

// read handles commands until the client closes the connection, sends QUIT, violates the
// protocol or overflows its pipeline.
func (c *conn) read() {
	for n := 0; n < maxUnauthenticatedCommands || c.authenticated.Load(); n++ {
		if c.overflowed.Load() {
			c.rejectRest()
			return
		}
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
	for c.out.unanswered.Load() >= maxWaiting && !c.overflowed.Load() {
		c.awaitProgress()
	}
	c.out.push(k)
}

// answer queues a reply that is already complete. size is memory that has been counted, and is
// released when the reply is written.
func (c *conn) answer(r reply, size int64) {
	k := &call{reply: r, size: size}
	c.executed(k)
	c.add(k)
}

func (c *conn) reply() reply { return reply{version: c.version} }
