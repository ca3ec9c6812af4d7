package etcd

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcd/stream"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// watchRequestBytes is the memory of the requests that a stream reads ahead, so that they can
	// share a query. A request takes about watchRequestOverhead more than its encoding.
	watchRequestBytes    = 32 << 10
	watchRequestOverhead = 256
)

// watcher carries the messages of one watch stream. Its methods run on one goroutine.
type watcher struct {
	*call
	out    messages
	fanOut fanOut
	// stream may only be used while the feed is locked. work is signaled when it has work.
	stream *stream.Stream
	work   chan struct{}
	// life counts the memory of the stream's watches and of their unsent events.
	life *service.Stream
	// compacted is set once the client has been told that a watch has ended as compacted.
	compacted bool
	// unregister, if set, stops observing the health of the feed.
	unregister func() bool
}

// openWatcher returns a watcher without watches, which the caller must close, and its context.
func (c *call) openWatcher(ctx context.Context, s messages) (context.Context, *watcher) {
	ctx, life := c.openStream(ctx)
	w := &watcher{call: c, out: s, work: make(chan struct{}, 1), life: life}
	var healthy context.Context
	c.feed.locked(func() {
		w.stream = c.feed.hub.NewStream(func() { sleep.Wake(w.work) })
		healthy = c.feed.healthy
	})
	if requiresLeader(ctx) {
		w.unregister = context.AfterFunc(healthy, func() { life.Cancel(context.Cause(healthy)) })
	}
	return ctx, w
}

func (w *watcher) close() {
	if w.unregister != nil {
		w.unregister()
	}
	w.feed.locked(w.stream.Close)
	w.feed.served.remove(w.life)
	w.life.Close()
}

func (c *call) watch(ctx context.Context, s messages) error {
	ctx, w := c.openWatcher(ctx, s)
	defer w.close()
	requests := receive(ctx, s, watchRequestBytes, func(req *etcdpb.WatchRequest) (*etcdpb.WatchRequest, int) {
		return req, watchRequestOverhead + proto.Size(req)
	})
	ticks := time.NewTicker(c.cfg.ProgressInterval)
	defer ticks.Stop()
	lastRequest := false
	for {
		var err error
		select {
		case <-w.work:
		case <-ticks.C:
			c.feed.locked(w.stream.Tick)
		case <-requests.arrived:
			batch, ended := requests.take()
			if ended != nil && ended != io.EOF { // The watches outlast the requests.
				return ended
			}
			lastRequest = ended != nil
			err = w.handleAll(ctx, batch)
		case <-ctx.Done():
			err = ctx.Err()
		}
		if err == nil {
			err = w.step(ctx)
		}
		if err != nil {
			return streamError(ctx, err)
		}
		// Patroni ignores a cancellation, and would wait for events forever. That also happens if it
		// has read the keyspace just before a restore, and watches it just after.
		if lastRequest && w.compacted && w.exhausted() {
			return nil
		}
	}
}

// exhausted reports whether the stream has no watches, and nothing left to send.
func (w *watcher) exhausted() (exhausted bool) {
	w.feed.locked(func() { exhausted = w.stream.Watches() == 0 && !w.stream.Busy() })
	return exhausted
}

// mayWatch returns the permissions that a watch requires.
func (w *watcher) mayWatch(req *etcdpb.WatchCreateRequest) permissions {
	return func(p *auth.Permit) error { return w.checkKeys(p, req.Key, req.RangeEnd, auth.Read) }
}

// handleAll passes requests to the stream. All of them have arrived, so one query tells each the
// current revision.
func (w *watcher) handleAll(ctx context.Context, requests []*etcdpb.WatchRequest) error {
	now := sync.OnceValues(func() (reply, error) { return w.query(ctx, &etcdpb.Query{}) })
	for i, req := range requests {
		if i > 0 {
			if err := w.step(ctx); err != nil {
				return err
			}
		}
		if err := w.handle(req, now); err != nil {
			return err
		}
	}
	return nil
}

// handle passes a request to the stream.
func (w *watcher) handle(req *etcdpb.WatchRequest, current func() (reply, error)) error {
	if req.CancelRequest != nil {
		w.feed.locked(func() { w.stream.Cancel(req.CancelRequest.WatchId, "") })
		return nil
	}
	now, err := current()
	switch create := req.CreateRequest; {
	case create != nil && errors.Is(err, errDenied):
		w.feed.locked(func() { w.stream.Reject(errDenied.Error(), &etcdpb.Reply{}) })
	case err != nil:
		return err
	case create != nil:
		stream.Normalize(create)
		if denied := w.from.Caller.Authorize(w.mayWatch(create)); denied != nil {
			w.feed.locked(func() { w.stream.Reject(statusOf(denied).Error(), now.Reply) })
			break
		}
		w.feed.served.add(w.life, now.Revision)
		w.feed.locked(func() { w.stream.Create(create, now.Reply) })
		sleep.Wake(w.feed.watched)
	case req.ProgressRequest != nil:
		w.feed.locked(func() { w.stream.RequestProgress(now.Reply) })
	}
	return nil
}

// step does the stream's next piece of work. If there may be more, it signals w.work, so that the
// requests of the client get their turn in between.
func (w *watcher) step(ctx context.Context) error {
	// A turn of the stream's loop costs about as much as a small response.
	const responsesPerStep = 16
	for n, busy := 0, false; busy || n < responsesPerStep; n++ {
		var (
			resp  *etcdpb.WatchResponse
			query *etcdpb.Query
			req   *etcdpb.WatchCreateRequest
			bytes int
		)
		w.feed.locked(func() {
			resp, query = w.stream.Next()
			req, bytes = w.stream.Watch(resp.GetWatchId()), w.stream.Bytes()
		})
		var err error
		switch {
		case !w.life.Resize(bytes):
			return errOverloaded
		case query != nil:
			err = w.catchUp(ctx, query)
			n = responsesPerStep
		case resp == nil:
			w.fanOut = fanOut{} // An idle stream holds no events.
			return nil
		case len(resp.Events) > 0 && w.from.Caller.AwaitCurrency(ctx, auth.Confirmed) != nil:
			return ctx.Err()
		case len(resp.Events) > 0 && !w.from.Caller.May(w.mayWatch(req)): // GATE-1
			w.feed.locked(func() { w.stream.Cancel(resp.WatchId, errDenied.Error()) })
		default:
			err = w.respond(resp)
		}
		if err != nil {
			return err
		}
		w.feed.locked(func() { busy = w.stream.Busy() })
	}
	sleep.Wake(w.work)
	return nil
}

// respond completes a response, and sends it.
func (w *watcher) respond(resp *etcdpb.WatchResponse) (err error) {
	w.compacted = w.compacted || resp.CompactRevision != 0
	resp.Header = w.header(resp.Header.Revision)
	var message any = resp
	var size int
	if _, isGRPC := w.out.(grpc.ServerStream); !isGRPC {
		size = proto.Size(resp)
	} else if message, size, err = w.fanOut.encode(resp); err != nil {
		return err
	}
	if !w.from.Queue(size, allowance) {
		return errOverloaded
	}
	return w.out.SendMsg(message)
}

// catchUp executes the query of a watch that is behind the hub.
func (w *watcher) catchUp(ctx context.Context, query *etcdpb.Query) error {
	r, err := w.query(ctx, query)
	if err != nil && !errors.Is(err, errCompacted) {
		return err
	}
	w.feed.locked(func() { w.stream.Answer(r.Reply) })
	return nil
}

func (w *watcher) query(ctx context.Context, query *etcdpb.Query) (reply, error) {
	return w.patiently(ctx, func() (reply, error) { return w.readPartNearby(ctx, query, w.anyKey(auth.Data)) })
}
