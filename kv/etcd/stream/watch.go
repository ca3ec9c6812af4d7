package stream

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// watch is one watch of a stream. It is either idle, or in the stream's list of active watches.
type watch struct {
	stream *Stream
	id     int64
	// serial orders the watches of a hub.
	serial int
	req    *etcdpb.WatchCreateRequest
	span   keyspace.Span
	// noPut and noDelete are the filters.
	noPut, noDelete bool
	// compacted is the compacted revision at the creation of the watch.
	compacted int64

	// next is the first change that the watch has not examined. While it is idle, it has also
	// examined all changes before the cursor of the hub.
	next *etcdpb.Position
	// pending are matching events that have not been sent, and bytes is their size.
	pending []*etcdpb.Event
	bytes   int
	// quiet is set if the watch has sent no event since the last tick.
	quiet bool

	// index is the watch's key in Hub.idle, and slot its place in that list.
	index string
	slot  int
}

const notIdle = -1

func newWatch(s *Stream, id int64, req *etcdpb.WatchCreateRequest, now *etcdpb.Reply) *watch {
	w := &watch{
		stream: s, id: id, req: req, span: keyspace.SpanOf(req.Key, req.RangeEnd), compacted: now.Compacted,
		noPut:    slices.Contains(req.Filters, etcdpb.WatchCreateRequest_NOPUT),
		noDelete: slices.Contains(req.Filters, etcdpb.WatchCreateRequest_NODELETE),
		next:     &etcdpb.Position{Revision: req.StartRevision}, quiet: true, slot: notIdle,
	}
	if req.StartRevision == 0 {
		w.next.Revision = now.Revision + 1
	}
	if len(req.RangeEnd) == 0 {
		w.index = string(req.Key)
	}
	return w
}

// memory returns the approximate memory of the watch without its events.
func (w *watch) memory() int {
	const overhead = 640
	return overhead + 3*proto.Size(w.req) + 4*len(w.req.Filters)
}

// examine adds an event to the pending ones if it matches. Events are shared, and never modified.
func (w *watch) examine(e *etcdpb.Event) {
	deleted := e.Type == etcdpb.Event_DELETE
	if !w.span.Contains(e.Kv.Key) || w.noDelete && deleted || w.noPut && !deleted {
		return
	}
	// As in etcd, a previous value is only returned if a read could return it.
	if e.PrevKv != nil && (!w.req.PrevKv || e.Kv.ModRevision <= w.compacted) {
		e = &etcdpb.Event{Type: e.Type, Kv: e.Kv}
	}
	w.pending, w.bytes = append(w.pending, e), w.bytes+sizeOf(e)
}

// readWindow examines whole revisions of the hub's window, until a response is full.
func (w *watch) readWindow(events []*etcdpb.Event, h *Hub) {
	for i, e := range events {
		if revision := e.Kv.ModRevision; w.bytes >= h.limits.Response && revision != events[i-1].Kv.ModRevision {
			w.next = &etcdpb.Position{Revision: revision}
			return
		}
		w.examine(e)
	}
	w.next = &etcdpb.Position{Revision: h.cursor.Revision}
}

// query returns the query with which the watch reads the history by itself.
func (w *watch) query(page uint32) *etcdpb.Query {
	return &etcdpb.Query{
		Changes:  &etcdpb.ChangesRequest{From: w.next, Key: w.req.Key, RangeEnd: w.req.RangeEnd, PrevKv: w.req.PrevKv},
		PageSize: page,
	}
}

// take returns the next response with pending events, or nil if they need the rest of their
// revision first (STREAM-2). A fragment is never the last response of its revision, so the last
// event of an unfinished revision always waits.
func (w *watch) take(limit int) *etcdpb.WatchResponse {
	n, size := 0, 0
	for ; n < len(w.pending); n++ {
		revision := w.pending[n].Kv.ModRevision
		begins := n == 0 || revision != w.pending[n-1].Kv.ModRevision
		unfinished := revision == w.next.Revision && (!w.req.Fragment || n > 0 && begins || n == len(w.pending)-1)
		full := n > 0 && size+sizeOf(w.pending[n]) > limit
		if unfinished || full && (begins || w.req.Fragment) {
			break
		}
		size += sizeOf(w.pending[n])
	}
	if n == 0 {
		return nil
	}
	// A client may resume after the revision in the header, so it must not pass an unsent event.
	resp := response(w.id, w.next.Revision-1)
	resp.Events, w.pending, w.bytes, w.quiet = w.pending[:n:n], w.pending[n:], w.bytes-size, false
	if len(w.pending) == 0 {
		w.pending = nil
	} else {
		resp.Header.Revision = resp.Events[n-1].Kv.ModRevision
		resp.Fragment = w.pending[0].Kv.ModRevision == resp.Header.Revision
	}
	return resp
}
