package stream

import (
	"bytes"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// NoWatch is the ID in a response that belongs to no single watch.
const NoWatch = -1

// These are etcd's reasons for rejecting a watch.
const (
	reasonCompacted = "etcdserver: mvcc: required revision has been compacted"
	reasonEmpty     = "mvcc: watcher range is empty"
	reasonDuplicate = "mvcc: duplicate watch ID provided on the WatchStream"
)

// Stream holds the watches of one client. After each call of one of its methods, and after each
// call of wake, the shell calls Next until that returns nothing. It may call the other methods
// between two calls of Next, unless Busy is true.
type Stream struct {
	hub     *Hub
	wake    func()
	watches map[int64]*watch
	nextID  int64
	// active has the watches that are not idle, in the order in which they take turns.
	active []*watch
	// out has the responses without events that wait to be sent.
	out []*etcdpb.WatchResponse
	// progress is the least revision of the progress notification that was requested, or 0. waiting
	// is set while the stream is in Hub.waiting.
	progress int64
	waiting  bool
	// reading is set while the first active watch waits for Answer, or for the rest of a revision.
	reading bool
	// bytes is the approximate memory of the watches.
	bytes int
}

// NewStream returns a stream without watches. The hub calls wake when the stream has work.
func (h *Hub) NewStream(wake func()) *Stream {
	return &Stream{hub: h, wake: wake, watches: map[int64]*watch{}}
}

func response(id, revision int64) *etcdpb.WatchResponse {
	return &etcdpb.WatchResponse{Header: &etcdpb.ResponseHeader{Revision: revision}, WatchId: id}
}

// Normalize gives a request without a key the smallest key, as etcd does.
func Normalize(req *etcdpb.WatchCreateRequest) {
	if len(req.Key) == 0 {
		req.Key = []byte{0}
	}
}

// Create starts a watch, which keeps the request. now is the reply to an empty query that began
// after the request arrived, so a watch without a start revision misses nothing that follows it.
func (s *Stream) Create(req *etcdpb.WatchCreateRequest, now *etcdpb.Reply) {
	Normalize(req)
	id, end := req.WatchId, req.RangeEnd
	switch {
	case req.StartRevision < 0:
		s.Reject(reasonCompacted, now)
		return
	case len(end) > 0 && !bytes.Equal(end, []byte{0}) && bytes.Compare(req.Key, end) >= 0:
		s.Reject(reasonEmpty, now)
		return
	case id != 0 && s.watches[id] != nil:
		s.Reject(reasonDuplicate, now)
		return
	case id == 0:
		for s.watches[s.nextID] != nil {
			s.nextID++
		}
		id = s.nextID
		s.nextID++
	}
	w, created := newWatch(s, id, req, now), response(id, now.Revision)
	created.Created = true
	s.out, s.active, s.watches[id] = append(s.out, created), append(s.active, w), w
	s.hub.add(w, now.Revision)
	s.bytes += w.memory()
	if w.next.Revision < now.Compacted {
		s.end(w, 0).CompactRevision = now.Compacted
	}
}

// Reject responds to a request for a watch that is not created.
func (s *Stream) Reject(reason string, now *etcdpb.Reply) {
	resp := response(NoWatch, now.Revision)
	resp.Created, resp.Canceled, resp.CancelReason = true, true, reason
	s.out = append(s.out, resp)
}

// Cancel ends a watch, if it exists. reason is empty if the client has asked for it.
func (s *Stream) Cancel(id int64, reason string) {
	if w := s.watches[id]; w != nil {
		s.end(w, s.hub.revision()).CancelReason = reason
	}
}

// end removes a watch, and returns the response that says so, which the caller may complete.
func (s *Stream) end(w *watch, revision int64) *etcdpb.WatchResponse {
	if w.slot == notIdle {
		at := slices.Index(s.active, w)
		s.active, s.reading = slices.Delete(s.active, at, at+1), s.reading && at > 0
	}
	delete(s.watches, w.id)
	s.bytes -= w.memory()
	s.hub.remove(w)
	if len(s.watches) == 0 {
		s.stopWaiting()
	}
	resp := response(w.id, revision)
	resp.Canceled = true
	s.out = append(s.out, resp)
	return resp
}

func (s *Stream) stopWaiting() {
	if s.waiting {
		s.hub.waiting = slices.DeleteFunc(s.hub.waiting, func(other *Stream) bool { return other == s })
	}
	s.progress, s.waiting = 0, false
}

// Close ends all watches, without responses.
func (s *Stream) Close() {
	for _, w := range s.sorted() {
		s.hub.remove(w)
	}
	s.stopWaiting()
	clear(s.watches)
	s.active, s.out, s.reading = nil, nil, false
}

func (s *Stream) sorted() (all []*watch) {
	for _, id := range slices.Sorted(maps.Keys(s.watches)) {
		all = append(all, s.watches[id])
	}
	return all
}

// Watch returns the request of a watch, or nil if it does not exist.
func (s *Stream) Watch(id int64) *etcdpb.WatchCreateRequest {
	if w := s.watches[id]; w != nil {
		return w.req
	}
	return nil
}

// Watches returns the number of watches.
func (s *Stream) Watches() int { return len(s.watches) }

// Bytes returns the approximate memory of the watches, and of the events that they have not sent.
func (s *Stream) Bytes() int {
	if len(s.active) > 0 {
		return s.bytes + s.active[0].bytes
	}
	return s.bytes
}

// Busy reports whether the stream is in the middle of something that only Next and Answer may
// continue: a query, or a revision.
func (s *Stream) Busy() bool { return s.reading || len(s.out) > 0 }

// RequestProgress asks for a notification once all watches have caught up. now is as for Create.
func (s *Stream) RequestProgress(now *etcdpb.Reply) {
	for _, w := range s.watches {
		if w.req.StartRevision > now.Revision {
			return // as in etcd, the client has to ask again
		}
	}
	if len(s.watches) > 0 {
		s.progress = now.Revision
	}
}

// Tick sends the periodic notifications to the idle watches that want them, and that have had no
// events since the last tick.
func (s *Stream) Tick() {
	for _, w := range s.sorted() {
		if w.req.ProgressNotify && w.quiet && s.hub.covers(w) {
			s.out = append(s.out, response(w.id, s.hub.revision()))
		}
		w.quiet = true
	}
}

// covers reports whether a watch has sent exactly the events up to the hub's revision (STREAM-4).
func (h *Hub) covers(w *watch) bool {
	return w.slot != notIdle && w.next.Revision <= h.cursor.Revision && w.req.StartRevision <= h.revision()
}

// Next returns a response to send, or else a query to execute as a linearizable read, whose reply
// must be passed to Answer. Both are nil if the stream has nothing to do.
func (s *Stream) Next() (*etcdpb.WatchResponse, *etcdpb.Query) {
	for len(s.out) == 0 && len(s.active) > 0 {
		if resp, query := s.advance(s.active[0]); resp != nil || query != nil {
			return resp, query
		}
	}
	if len(s.out) == 0 {
		return s.reportProgress(), nil
	}
	resp := s.out[0]
	s.out = s.out[1:]
	return resp, nil
}

// advance takes one step with the first active watch. It stays the first until it has sent all
// events that it has read, so only one watch of a stream holds any (STREAM-6).
func (s *Stream) advance(w *watch) (*etcdpb.WatchResponse, *etcdpb.Query) {
	h := s.hub
	if resp := w.take(h.limits.Response); resp != nil {
		s.reading = len(w.pending) > 0
		if !s.reading {
			s.active = append(s.active[1:], w)
		}
		return resp, nil
	}
	events, inWindow := h.eventsFor(w)
	s.reading = false
	switch {
	case w.bytes > h.limits.Revision:
		resp := s.end(w, 0)
		resp.CompactRevision, resp.CancelReason = w.next.Revision+1, "the events of a revision are too large for one response: allow fragments"
	case w.next.Index == 0 && w.next.Revision >= h.cursor.Revision+min(int64(h.cursor.Index), 1):
		s.active = s.active[1:]
		h.addIdle(w)
	case inWindow:
		w.readWindow(events, h)
	default:
		s.reading = true
		return nil, w.query(h.limits.Page)
	}
	return nil, nil
}

// Answer consumes the reply to the query of Next, which is either successful or COMPACTED.
func (s *Stream) Answer(reply *etcdpb.Reply) {
	w := s.active[0]
	if reply.Failure == etcdpb.Failure_COMPACTED {
		s.end(w, 0).CompactRevision = reply.Compacted
		return
	}
	for _, e := range reply.Events {
		w.examine(e)
	}
	w.next = reply.Next
	if len(w.pending) == 0 { // other watches need not wait for a long search
		s.active, s.reading = append(s.active[1:], w), false
	}
}

// reportProgress returns the requested notification, if it is due. All watches must be idle.
func (s *Stream) reportProgress() *etcdpb.WatchResponse {
	if s.progress == 0 {
		return nil
	}
	h := s.hub
	due := h.revision() >= s.progress
	for _, w := range s.watches {
		due = due && h.covers(w)
	}
	if due {
		s.stopWaiting()
		return response(NoWatch, h.revision())
	}
	if !s.waiting {
		s.waiting, h.waiting = true, append(h.waiting, s)
	}
	return nil
}
