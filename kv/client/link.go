package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

const (
	// maxBatchBytes and maxBatchRequests are the approximate limits of one message.
	maxBatchBytes    = 1 << 20
	maxBatchRequests = 1024
	// requestOverhead is the approximate size of a request on the wire, without keys and values.
	requestOverhead = 64
	// reopenMin and reopenMax are the limits of the backoff before a stream is reopened. The
	// backoff is reset after a stream that lasted longer than reopenMax.
	reopenMin = 20 * time.Millisecond
	reopenMax = time.Second
)

// Stream is the client's end of a call of KV.Stream.
type Stream interface {
	Send(*kvpb.RequestBatch) error
	Recv() (*kvpb.ResponseBatch, error)
	CloseSend() error
}

// link keeps a stream to an endpoint open.
type link struct {
	client *Client
	ep     int
	conn   *grpc.ClientConn
	// local is Config.Local if the endpoint is in this process. conn then stays idle.
	local func(context.Context) Stream
	limit int

	// Canceling ctx ends the stream, and canceling closing ends the attempts to open one. Both
	// derive from the client's contexts of the same names.
	ctx, closing        context.Context
	cancel, stopDialing context.CancelFunc

	// staged belongs to the event loop.
	staged []*kvpb.Request
	// disconnected is signaled once the event loop has handled the broken stream.
	disconnected chan struct{}

	mu        sync.Mutex
	queue     []*kvpb.Request
	finishing bool
	// large counts the large requests in queue.
	large    int
	wake     chan struct{}
	renewals renewalQueue
}

// addLink starts connecting to an endpoint.
func (c *Client) addLink(ep int, address string) error {
	if ep == len(c.links) {
		c.links = append(c.links, nil)
	}
	c.addresses.Lock()
	if ep == len(c.addresses.list) {
		c.addresses.list = append(c.addresses.list, "")
	}
	c.addresses.list[ep] = address
	c.addresses.Unlock()
	l := &link{client: c, ep: ep, limit: 2 * c.box.limit, disconnected: make(chan struct{}, 1), wake: make(chan struct{}, 1)}
	l.renewals.wake = make(chan struct{}, 1)
	open := c.secure.Open(c.cfg.Dialer, 0, dial.DeadAfter)
	conn, err := dial.Node(address, func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := open(ctx, address)
		if refused, ok := errors.AsType[*secure.RefusedError](err); ok {
			l.refused(refused.Reason)
		}
		return conn, err
	}, c.secure.TokenOptions()...)
	if err != nil {
		return fmt.Errorf("client: endpoint %q: %w", address, err)
	}
	l.conn = conn
	if address == c.cfg.Endpoints[0] {
		l.local = c.cfg.Local
	}
	l.ctx, l.cancel = context.WithCancel(c.ctx)
	l.closing, l.stopDialing = context.WithCancel(c.closing)
	c.links[ep] = l
	c.linksDone.Go(l.run)
	return nil
}

// enqueue queues requests for the sender, and returns the IDs of those that do not fit. Requests
// that are queued while the stream is broken are later returned by reset. It overwrites reqs.
func (l *link) enqueue(reqs []*kvpb.Request) (dropped []uint64) {
	l.mu.Lock()
	reqs = l.renewals.divert(reqs, l.limit)
	n := min(len(reqs), max(l.limit-len(l.queue), 0))
	l.queue = append(l.queue, reqs[:n]...)
	l.large += countLarge(reqs[:n])
	l.mu.Unlock()
	for _, r := range reqs[n:] {
		dropped = append(dropped, r.Id)
	}
	sleep.Wake(l.wake)
	return dropped
}

// reset clears the queue and returns the IDs of the requests that were in it.
func (l *link) reset() []uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	var ids []uint64
	for _, r := range l.queue {
		ids = append(ids, r.Id)
	}
	clear(l.queue)
	l.queue, l.large = l.queue[:0], 0
	return ids
}

// finish makes the sender stop once its queue is empty.
func (l *link) finish() {
	l.mu.Lock()
	l.finishing = true
	l.mu.Unlock()
	sleep.Wake(l.wake)
}

// hangUp closes the link once its queue is empty, or after closeGrace. The loop calls it once.
func (l *link) hangUp() {
	l.finish()
	l.stopDialing()
	time.AfterFunc(closeGrace, l.cancel)
}

// run keeps reopening the stream until the client or the link is closed.
func (l *link) run() {
	defer func() {
		l.conn.Close()
		l.stopDialing()
		l.cancel()
		if l.client.closing.Err() == nil {
			l.client.box.post(event{kind: evHungUp, ep: l.ep})
		}
	}()
	pause := reopenMin
	for l.closing.Err() == nil {
		opened := time.Now()
		if err := l.serveStream(); err == nil || time.Since(opened) > reopenMax {
			pause = reopenMin
		}
		sleep.For(l.closing, pause/2+rand.N(pause/2))
		pause = min(2*pause, reopenMax)
	}
}

// refused notifies the event loop that the node and the client do not accept each other's
// credentials.
func (l *link) refused(why string) { l.client.box.post(event{kind: evRefused, ep: l.ep, why: why}) }

// serveStream opens one stream and serves it until it breaks.
func (l *link) serveStream() error {
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	stop := context.AfterFunc(l.closing, cancel)
	l.connect(ctx)
	token := l.client.secure.Token()
	stream, err := l.openStream(ctx, grpc.WaitForReady(true))
	if err != nil {
		stop()
		return err
	}
	if !stop() {
		return l.closing.Err()
	}
	renewed := l.startRenewals(ctx)
	l.client.box.post(event{kind: evConnected, ep: l.ep})
	var sending sync.WaitGroup
	sending.Go(func() { l.send(ctx, stream) })
	err = l.receive(stream)
	cancel()
	sending.Wait()
	<-renewed
	if posted, _ := l.client.box.post(event{kind: evDisconnected, ep: l.ep}); posted {
		<-l.disconnected
	}
	if dial.Refused(err) && !l.client.secure.RetryWithNewToken(l.closing, token, err) {
		l.refused(status.Convert(err).Message())
	}
	return err
}

// openStream opens a stream that lasts at most as long as ctx.
func (l *link) openStream(ctx context.Context, opts ...grpc.CallOption) (Stream, error) {
	if l.local != nil {
		return l.local(ctx), nil
	}
	return kvpb.NewKVClient(l.conn).Stream(ctx, opts...)
}

// receive passes the responses on a stream to the event loop, until the stream ends.
func (l *link) receive(stream Stream) error {
	for {
		batch, err := stream.Recv()
		if err != nil {
			return err
		}
		l.client.box.post(event{kind: evResponses, ep: l.ep, batch: batch})
	}
}

// connect waits for the connection, and notifies the event loop of the first failed attempt.
func (l *link) connect(ctx context.Context) {
	if l.local != nil {
		return
	}
	notified := false
	for state := l.conn.GetState(); state != connectivity.Ready; state = l.conn.GetState() {
		if state == connectivity.TransientFailure && !notified {
			notified = true
			l.client.box.post(event{kind: evUnreachable, ep: l.ep})
		}
		l.conn.Connect() // does nothing unless it is idle
		if !l.conn.WaitForStateChange(ctx, state) {
			return
		}
	}
}

// take returns the requests to send next: all small ones, followed by at most one large one, so
// that a small request never waits behind several large ones. The caller holds mu.
func (l *link) take(into []*kvpb.Request) []*kvpb.Request {
	if l.large <= 1 {
		into, l.queue = l.queue, into[:0]
		if l.large == 1 {
			i := slices.IndexFunc(into, isLarge)
			large := into[i]
			into = append(slices.Delete(into, i, i+1), large)
		}
		l.large = 0
		return into
	}
	var first *kvpb.Request
	into = into[:0]
	l.queue = slices.DeleteFunc(l.queue, func(r *kvpb.Request) bool {
		switch {
		case !isLarge(r):
			into = append(into, r)
		case first == nil:
			first = r
		default:
			return false
		}
		return true
	})
	l.large--
	return append(into, first)
}

// largeRequest is the size from which a request lets small requests go first.
const largeRequest = 64 << 10

func isLarge(r *kvpb.Request) bool {
	size := 0
	for _, op := range r.Ops {
		size += len(op.Value) + len(op.CondValue)
	}
	return size >= largeRequest
}

func countLarge(reqs []*kvpb.Request) (n int) {
	for _, r := range reqs {
		if isLarge(r) {
			n++
		}
	}
	return n
}

// send sends all queued requests, in as few messages as possible.
func (l *link) send(ctx context.Context, stream Stream) {
	var batch []*kvpb.Request
	for {
		l.mu.Lock()
		batch = l.take(batch)
		finishing := l.finishing
		l.mu.Unlock()
		for rest := batch; len(rest) > 0; {
			n := fitInMessage(rest)
			if stream.Send(&kvpb.RequestBatch{Requests: rest[:n]}) != nil {
				// The requests passed to Send may have been sent; the remaining ones were not.
				l.mu.Lock()
				l.queue = append(rest[n:len(rest):len(rest)], l.queue...)
				l.large = countLarge(l.queue)
				l.mu.Unlock()
				return
			}
			rest = rest[n:]
		}
		clear(batch)
		if len(batch) > 0 {
			continue
		}
		if finishing {
			_ = stream.CloseSend() // it never fails; the server then ends the stream
			return
		}
		select {
		case <-l.wake:
			// Let runnable callers add their requests to the same message, because the server
			// writes requests that arrive together to disk together.
			runtime.Gosched()
		case <-ctx.Done():
			return
		}
	}
}

// fitInMessage returns how many of the requests fit into one message, but at least one.
func fitInMessage(reqs []*kvpb.Request) int {
	size := 0
	for i, r := range reqs {
		size += requestOverhead + len(r.ScanPrefix) + len(r.ScanAfter)
		for _, op := range r.Ops {
			size += requestOverhead + len(op.Key) + len(op.Value) + len(op.CondValue) + len(op.RangeEnd) + requestOverhead*len(op.RangeDigests)
		}
		if i > 0 && size > maxBatchBytes || i == maxBatchRequests {
			return i
		}
	}
	return len(reqs)
}
