package stream

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// Limits bound the memory of a Hub and its streams (STREAM-6).
type Limits struct {
	// Window is the size of the events that the hub remembers.
	Window int
	// Response is the size at which a response takes no further revision, and that of a fragment.
	Response int
	// Revision is the most that one revision may have for a watch that does not allow fragments.
	Revision int
	// Page is etcdpb.Query.PageSize.
	Page uint32
}

// DefaultLimits returns the limits of production.
func DefaultLimits() Limits { return Limits{Window: 8 << 20, Response: 1 << 20, Revision: 64 << 20} }

// Hub follows the changes of one keyspace on behalf of all its watches on a node.
type Hub struct {
	limits Limits
	// watches counts the watches, and previous those that want the previous values. added also
	// counts those that have ended.
	watches, previous, added int
	// idle has the idle watches: those of a single key under that key, and the others under "".
	idle map[string][]*watch
	// waiting has the streams that wait for the hub to reach a revision.
	waiting []*Stream

	// cursor is the first change that the hub has not seen. It is nil without watches. query is the
	// query in progress.
	cursor *etcdpb.Position
	query  *etcdpb.Query
	// window has all events of the revisions from windowFrom up to the cursor, and bytes is their
	// size. They have their previous values from previousFrom on.
	window                   []*etcdpb.Event
	windowFrom, previousFrom int64
	bytes                    int
}

// NewHub returns a hub without watches.
func NewHub(limits Limits) *Hub { return &Hub{limits: limits, idle: map[string][]*watch{}} }

// revision returns the last revision that the hub has seen completely.
func (h *Hub) revision() int64 { return h.cursor.Revision - 1 }

// Query returns the next query for changes, or nil if there are no watches. The shell executes it
// as a read that waits, and passes the reply to Add. It may call Query again instead.
func (h *Hub) Query() *etcdpb.Query {
	h.query = nil
	if h.watches > 0 {
		h.query = &etcdpb.Query{Changes: &etcdpb.ChangesRequest{From: h.cursor, PrevKv: h.previous > 0}, PageSize: h.limits.Page}
	}
	return h.query
}

// Add consumes the reply to a query of the hub, which is either successful or COMPACTED.
func (h *Hub) Add(query *etcdpb.Query, reply *etcdpb.Reply) {
	if query != h.query {
		return // all watches have ended since
	}
	h.query = nil
	from := h.cursor
	if reply.Failure == etcdpb.Failure_COMPACTED {
		// Each watch finds out by itself whether it has missed anything.
		h.wakeAll(from.Revision)
		h.restartAt(max(reply.Compacted, from.Revision))
	} else {
		h.wakeMatching(reply.Events, from.Revision)
		h.cursor = reply.Next
		h.remember(reply.Events, from.Index == 0 && reply.Next.Index == 0, query.Changes.PrevKv)
	}
	for _, s := range h.waiting {
		s.waiting = false
		s.wake()
	}
	h.waiting = nil
}

// restartAt empties the window, and moves the cursor to a revision.
func (h *Hub) restartAt(revision int64) {
	h.cursor = &etcdpb.Position{Revision: revision}
	h.window, h.bytes, h.windowFrom = nil, 0, revision
}

// remember adds the events up to the cursor to the window. A revision that takes several pages is
// too large for it.
func (h *Hub) remember(events []*etcdpb.Event, whole, withPrevious bool) {
	if !withPrevious {
		h.previousFrom = h.cursor.Revision
	}
	if !whole {
		h.window, h.bytes, h.windowFrom = nil, 0, h.cursor.Revision+min(int64(h.cursor.Index), 1)
		return
	}
	h.window, h.bytes = append(h.window, events...), h.bytes+sizeOf(events...)
	for len(h.window) > 0 && (h.bytes > h.limits.Window || h.window[0].Kv.ModRevision < h.windowFrom) {
		oldest := h.window[0]
		h.window[0] = nil
		h.window, h.bytes, h.windowFrom = h.window[1:], h.bytes-sizeOf(oldest), oldest.Kv.ModRevision+1
	}
}

// eventsFor returns the events from a watch's cursor on, and whether the window has all of them.
func (h *Hub) eventsFor(w *watch) (events []*etcdpb.Event, complete bool) {
	if w.next.Index > 0 || w.next.Revision < h.windowFrom || w.req.PrevKv && w.next.Revision < h.previousFrom {
		return nil, false
	}
	at, _ := slices.BinarySearchFunc(h.window, w.next.Revision, func(e *etcdpb.Event, revision int64) int {
		return cmp.Compare(e.Kv.ModRevision, revision)
	})
	return h.window[at:], true
}

// wakeMatching wakes the idle watches whose keys have changed. They have not missed any change
// before the revision from.
func (h *Hub) wakeMatching(events []*etcdpb.Event, from int64) {
	keys := make([][]byte, len(events))
	for i, e := range events {
		keys[i] = e.Kv.Key
		for len(h.idle[string(e.Kv.Key)]) > 0 {
			h.activate(h.idle[string(e.Kv.Key)][0], from)
		}
	}
	if len(keys) == 0 || len(h.idle[""]) == 0 {
		return
	}
	slices.SortFunc(keys, bytes.Compare)
	for i := len(h.idle[""]) - 1; i >= 0; i-- { // backward, because activate moves the last watch
		w := h.idle[""][i]
		if at, _ := slices.BinarySearchFunc(keys, w.span.From, bytes.Compare); at < len(keys) && w.span.Contains(keys[at]) {
			h.activate(w, from)
		}
	}
}

func (h *Hub) wakeAll(from int64) {
	var all []*watch
	for _, list := range h.idle {
		all = append(all, list...)
	}
	slices.SortFunc(all, func(a, b *watch) int { return cmp.Compare(a.serial, b.serial) }) // maps have no order
	for _, w := range all {
		h.activate(w, from)
	}
}

// activate passes an idle watch to its stream.
func (h *Hub) activate(w *watch, from int64) {
	h.removeIdle(w)
	w.next = &etcdpb.Position{Revision: max(w.next.Revision, from)}
	w.stream.active = append(w.stream.active, w)
	w.stream.wake()
}

func (h *Hub) addIdle(w *watch) {
	w.slot = len(h.idle[w.index])
	h.idle[w.index] = append(h.idle[w.index], w)
}

func (h *Hub) removeIdle(w *watch) {
	list := h.idle[w.index]
	last := len(list) - 1
	list[w.slot], list[last].slot = list[last], w.slot
	list[last], w.slot = nil, notIdle
	h.idle[w.index] = list[:last]
	if last == 0 {
		delete(h.idle, w.index)
	}
}

// add counts a new watch. revision is the current revision of the keyspace.
func (h *Hub) add(w *watch, revision int64) {
	if h.watches == 0 {
		h.restartAt(revision + 1)
	}
	h.watches++
	h.added++
	w.serial = h.added
	if w.req.PrevKv {
		h.previous++
	}
}

func (h *Hub) remove(w *watch) {
	if w.slot != notIdle {
		h.removeIdle(w)
	}
	if w.req.PrevKv {
		h.previous--
	}
	h.watches--
	if h.watches == 0 {
		*h = *NewHub(h.limits)
	}
}

// eventOverhead is the approximate memory of an event without its keys and values.
const eventOverhead = 256

func sizeOf(events ...*etcdpb.Event) (size int) {
	for _, e := range events {
		size += eventOverhead + len(e.Kv.Key) + len(e.Kv.Value) + len(e.PrevKv.GetKey()) + len(e.PrevKv.GetValue())
	}
	return size
}
