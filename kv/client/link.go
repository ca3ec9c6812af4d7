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

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

const (
	// maxBatchBytes and maxBatchRequests bound one message, approximately.
	maxBatchBytes    = 1 << 20
	maxBatchRequests = 1024
	// requestOverhead is the size of a request on the wire besides keys and values.
	requestOverhead = 64
	// reopenMin and reopenMax bound the pause before a stream is reopened; it starts over after a
	// stream that lasted reopenMax.
	reopenMin = 20 * time.Millisecond
	reopenMax = time.Second
)

// link keeps a stream to an endpoint open.
type link struct {
	client *Client
	ep     int
	conn   *grpc.ClientConn
	limit  int

	// ctx ends the stream; closing ends attempts to open one. Both end with those of the client.
	ctx, closing        context.Context
	cancel, stopDialing context.CancelFunc

	// staged belongs to the loop.
	staged []*kvpb.Request
	// disconnected signals that the loop knows of the broken stream.
	disconnected chan struct{}

	mu        sync.Mutex
	queue     []*kvpb.Request
	finishing bool
	// large counts the large requests in queue.
	large int
	wake  chan struct{}
}

// addLink starts to connect to an endpoint.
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
	l.ctx, l.cancel = context.WithCancel(c.ctx)
	l.closing, l.stopDialing = context.WithCancel(c.closing)
	c.links[ep] = l
	c.linksDone.Add(1)
	go l.run()
	return nil
}

// enqueue queues requests for the sender and returns the ids of those that do not fit. reset
// returns what is queued while the stream is broken.
func (l *link) enqueue(reqs []*kvpb.Request) (refused []uint64) {
	l.mu.Lock()
	n := min(len(reqs), max(l.limit-len(l.queue), 0))
	l.queue = append(l.queue, reqs[:n]...)
	l.large += countLarge(reqs[:n])
	l.mu.Unlock()
	for _, r := range reqs[n:] {
		refused = append(refused, r.Id)
	}
	l.signal()
	return refused
}

func (l *link) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// reset clears the queue and returns the ids of its requests.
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

// finish ends the sender when its queue is empty.
func (l *link) finish() {
	l.mu.Lock()
	l.finishing = true
	l.mu.Unlock()
	l.signal()
}

// hangUp closes the link once its queue is empty, or after closeGrace. The loop calls it once.
func (l *link) hangUp() {
	l.finish()
	l.stopDialing()
	time.AfterFunc(closeGrace, l.cancel)
}

// run opens the stream again and again until the client or the link is closed.
func (l *link) run() {
	defer l.client.linksDone.Done()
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
		if err := l.once(); err == nil || time.Since(opened) > reopenMax {
			pause = reopenMin
		}
		t := time.NewTimer(pause/2 + rand.N(pause/2))
		select {
		case <-t.C:
		case <-l.closing.Done():
			t.Stop()
		}
		pause = min(2*pause, reopenMax)
	}
}

// refused tells the loop that the node refuses this client, or the client the node.
func (l *link) refused(why string) { l.client.box.post(event{kind: evRefused, ep: l.ep, why: why}) }

// once opens one stream and serves it until it breaks.
func (l *link) once() error {
	ctx, cancel := context.WithCancel(l.ctx)
	defer cancel()
	stop := context.AfterFunc(l.closing, cancel)
	l.connect(ctx)
	token := l.client.secure.Token()
	stream, err := kvpb.NewKVClient(l.conn).Stream(ctx, grpc.WaitForReady(true))
	if err != nil {
		stop()
		return err
	}
	if !stop() {
		return l.closing.Err()
	}
	l.client.box.post(event{kind: evConnected, ep: l.ep})
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		l.send(ctx, stream)
	}()
	for {
		batch, recvErr := stream.Recv()
		if recvErr != nil {
			err = recvErr
			break
		}
		l.client.box.post(event{kind: evResponses, ep: l.ep, batch: batch})
	}
	cancel()
	<-sent
	if posted, _ := l.client.box.post(event{kind: evDisconnected, ep: l.ep}); posted {
		<-l.disconnected
	}
	if dial.Refused(err) && !l.client.secure.RetryWithNewToken(l.closing, token, err) {
		l.refused(status.Convert(err).Message())
	}
	return err
}

// connect waits for the connection, and tells the loop if an attempt fails.
func (l *link) connect(ctx context.Context) {
	told := false
	for state := l.conn.GetState(); state != connectivity.Ready; state = l.conn.GetState() {
		if state == connectivity.TransientFailure && !told {
			told = true
			l.client.box.post(event{kind: evUnreachable, ep: l.ep})
		}
		l.conn.Connect() // does nothing unless it is idle
		if !l.conn.WaitForStateChange(ctx, state) {
			return
		}
	}
}

// take returns what to send next: all small requests, and one large one after them, so that small
// ones never wait for several; the caller holds mu.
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

// largeRequest is the size from which a request lets small ones go first.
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
func (l *link) send(ctx context.Context, stream grpc.BidiStreamingClient[kvpb.RequestBatch, kvpb.ResponseBatch]) {
	var batch []*kvpb.Request
	for {
		l.mu.Lock()
		batch = l.take(batch)
		finishing := l.finishing
		l.mu.Unlock()
		for rest := batch; len(rest) > 0; {
			n := prefix(rest)
			if stream.Send(&kvpb.RequestBatch{Requests: rest[:n]}) != nil {
				// What was passed to Send may have been sent; the rest was not.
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
			// Operations that are ready to run get into the same message: requests that arrive
			// together are written to disk together.
			runtime.Gosched()
		case <-ctx.Done():
			return
		}
	}
}

// prefix returns how many of the requests, at least one, fit into one message.
func prefix(reqs []*kvpb.Request) int {
	size := 0
	for i, r := range reqs {
		size += requestOverhead + len(r.ScanPrefix) + len(r.ScanAfter)
		for _, op := range r.Ops {
			size += requestOverhead + len(op.Key) + len(op.Value) + len(op.CondValue)
		}
		if i > 0 && size > maxBatchBytes || i == maxBatchRequests {
			return i
		}
	}
	return len(reqs)
}
