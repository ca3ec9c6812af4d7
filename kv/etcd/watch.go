package etcd

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcd/stream"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

// watcher carries the messages of one watch stream. Its methods run on one goroutine.
type watcher struct {
	*call
	out messages
	// stream may only be used while the feed is locked. work is signaled when it has work.
	stream *stream.Stream
	work   chan struct{}
	// life counts the memory of the stream's watches and of their unsent events.
	life *service.Stream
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
	w.life.Close()
}

func (c *call) watch(ctx context.Context, s messages) error {
	ctx, w := c.openWatcher(ctx, s)
	defer w.close()
	requests := receive(ctx, s, 0, func(req *etcdpb.WatchRequest) *etcdpb.WatchRequest { return req })
	arriving := requests.values
	ticks := time.NewTicker(c.cfg.ProgressInterval)
	defer ticks.Stop()
	for {
		var err error
		select {
		case <-w.work:
		case <-ticks.C:
			c.feed.locked(w.stream.Tick)
		case req, open := <-arriving:
			if open {
				err = w.handle(ctx, req)
			} else if requests.err == io.EOF {
				arriving = nil // The watches outlast the requests.
			} else {
				return requests.err
			}
		case <-ctx.Done():
			err = ctx.Err()
		}
		if err == nil {
			err = w.step(ctx)
		}
		if err != nil {
			return streamError(ctx, err)
		}
	}
}

// mayWatch returns the permissions that a watch requires.
func (w *watcher) mayWatch(req *etcdpb.WatchCreateRequest) permissions {
	return func(p *auth.Permit) error { return w.checkKeys(p, req.Key, req.RangeEnd, auth.Read) }
}

// handle passes a request to the stream.
func (w *watcher) handle(ctx context.Context, req *etcdpb.WatchRequest) error {
	if req.CancelRequest != nil {
		w.feed.locked(func() { w.stream.Cancel(req.CancelRequest.WatchId, "") })
		return nil
	}
	now, err := w.query(ctx, &etcdpb.Query{})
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
	for busy := true; busy; {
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
		case resp == nil:
			return nil
		case len(resp.Events) > 0 && !w.from.Caller.May(w.mayWatch(req)): // GATE-1
			w.feed.locked(func() { w.stream.Cancel(resp.WatchId, errDenied.Error()) })
		case !w.from.Queue(proto.Size(resp), allowance):
			return errOverloaded
		default:
			resp.Header = w.header(resp.Header.Revision)
			err = w.out.SendMsg(resp)
		}
		if err != nil {
			return err
		}
		w.feed.locked(func() { busy = w.stream.Busy() })
	}
	sleep.Wake(w.work)
	return nil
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
	return w.patiently(ctx, func() (reply, error) { return w.readPart(ctx, query, w.anyKey(auth.Data)) })
}
