package keyspaces

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/etcd/stream"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// watcher is a client with a watch stream, together with the part of the server that drives the
// stream.
type watcher struct {
	*server
	client int
	stream *stream.Stream
	view
	// requests wait for their turn. The first may be waiting for its query.
	requests []*request
	// awake is set while a real shell would call Next. At other times the stream must have no work.
	awake bool
	// querying is set while the stream waits for Answer, and stalled while the client does not read.
	querying, stalled bool
	// stall is how long the client will stall after its next response.
	stall time.Duration
}

// request is a request of a client to its stream.
type request struct {
	*Call
	// create is set for a watch. resumed is set if an earlier stream had it.
	create  *etcdpb.WatchCreateRequest
	resumed bool
	// now is the reply to the request's query, if it needs one. asked is set once that has begun.
	now   *etcdpb.Reply
	asked bool
}

// watcherOf returns the watcher of a call, and adds it if it is missing.
func (d *driver) watcherOf(c *Call) *watcher {
	if i := slices.IndexFunc(d.watchers, func(w *watcher) bool { return w.keyspace == c.Keyspace && w.client == c.Client }); i >= 0 {
		return d.watchers[i]
	}
	w := &watcher{server: d.serverOf(c), client: c.Client}
	w.connect()
	d.watchers = append(d.watchers, w)
	return w
}

// connect opens a stream, on which the client resumes the watches of the last one.
func (w *watcher) connect() {
	var resumed []*request
	for _, id := range slices.Sorted(maps.Keys(w.watches)) {
		x := w.watches[id]
		resumed = append(resumed, &request{Call: &Call{Op: Watch}, create: x.resumption(), resumed: true})
	}
	if w.stream != nil {
		w.stream.Close()
	}
	w.requests = append(resumed, w.requests...)
	w.stream, w.view, w.querying = w.hub.NewStream(func() { w.awake = true }), view{watches: map[int64]*watch{}}, false
}

// inject executes a call as an input of the server.
func (w *watcher) inject(c *Call) {
	w.run.WhenUnpaused(func() {
		w.after(0, func() {
			switch g := w.generator(c); c.Op {
			case Stall:
				w.stall = c.Pause
			case Reconnect:
				w.connect()
			case Watch:
				create := g.Watch()
				create.WatchId = plan.Pick[int64](g.Rand, 0, 0, 0, 1, 2)
				w.requests = append(w.requests, &request{Call: c, create: create})
			default:
				w.requests = append(w.requests, &request{Call: c})
			}
		})
	})
}

// step calls the stream once, and reports whether there may be more to do.
func (w *watcher) step() bool {
	switch {
	case w.takesRequest():
		w.execute(w.requests[0])
		w.requests, w.awake = w.requests[1:], true
		return true
	case w.querying || w.stalled:
		return false
	}
	switch resp, q := w.stream.Next(); {
	case resp == nil && q == nil:
		w.awake = false
		return w.takesRequest()
	case !w.awake:
		w.violate("watch/asleep", "the stream of client %d of keyspace %q has work, but its hub has not woken it", w.client, w.keyspace)
		return false
	case resp != nil:
		w.receive(resp)
		if pause := w.pause(w.stall); pause > 0 {
			w.stalled, w.stall = true, 0
			w.after(pause, func() { w.stalled = false })
		}
	default:
		w.answer(q)
	}
	return true
}

// takesRequest reports whether the first request can be executed. It starts the query that the
// request needs for that.
func (w *watcher) takesRequest() bool {
	if len(w.requests) == 0 {
		return false
	}
	r := w.requests[0]
	needsQuery := r.Op == Watch || r.Op == Progress
	if needsQuery && !r.asked {
		r.asked = true
		w.query(&etcdpb.Query{}, 0, func(reply *etcdpb.Reply) { r.now, r.asked = reply, reply != nil })
	}
	return (!needsQuery || r.now != nil) && !w.stream.Busy()
}

func (w *watcher) execute(r *request) {
	switch ids := slices.Sorted(maps.Keys(w.watches)); {
	case r.Op == Watch:
		w.creating = r
		w.stream.Create(r.create, r.now)
	case r.Op == Progress:
		w.expectProgress(r.now.Revision)
		w.stream.RequestProgress(r.now)
	case r.Op == Tick:
		w.stream.Tick()
	case len(ids) > 0:
		id := ids[r.Seed%uint32(len(ids))]
		w.watches[id].canceled = true
		w.stream.Cancel(id, "")
	}
}

// answer executes a query of the stream. If that fails, the stream ends, and its client reconnects.
func (w *watcher) answer(q *etcdpb.Query) {
	asking := w.stream
	w.querying = true
	w.count("queries of lagging watches", 1)
	w.query(q, 0, func(reply *etcdpb.Reply) {
		switch {
		case asking != w.stream:
		case reply == nil:
			w.connect()
		default:
			w.querying, w.awake = false, true
			w.stream.Answer(reply)
		}
	})
}
