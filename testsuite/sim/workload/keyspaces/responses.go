package keyspaces

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/kv/etcd/stream"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// A hub counts each event of this workload as more than half of eventSize, and less than all of it.
const eventSize = 400

// view is what a client knows of its stream.
type view struct {
	watches map[int64]*watch
	// creating is the request that the next response must answer, or nil.
	creating *request
	// progress is the least revision of the requested notification, or 0. progressDue is set if
	// nothing can keep that notification from coming.
	progress    int64
	progressDue bool
}

// watch is what a client knows of a watch.
type watch struct {
	*etcdpb.WatchCreateRequest
	// next is the first revision that the client has not seen, and fragments has what it has
	// received from there on.
	next      int64
	fragments []*etcdpb.Event
	// compacted is the compacted revision at the creation.
	compacted int64
	// canceled is set if the next response must end the watch.
	canceled bool
}

// resumption returns the request that continues the watch on another stream.
func (x *watch) resumption() *etcdpb.WatchCreateRequest {
	req := proto.CloneOf(x.WatchCreateRequest)
	req.StartRevision, req.WatchId = x.next, 0
	return req
}

// missing returns the events up to a revision that the client has not seen.
func (x *watch) missing(m *etcdmodel.Model, revision int64) []*etcdpb.Event {
	events := m.Events(x.WatchCreateRequest, x.next, revision)
	for i, e := range events {
		if e.Kv.ModRevision <= x.compacted { // No read could return the previous value.
			events[i] = &etcdpb.Event{Type: e.Type, Kv: e.Kv}
		}
	}
	return events
}

func (w *watcher) model() *etcdmodel.Model { return w.space(w.keyspace).newest() }

func (w *watcher) wrong(aspect string, resp *etcdpb.WatchResponse, format string, args ...any) {
	w.violate("watch/"+aspect, "client %d of keyspace %q received {%v}, but %s", w.client, w.keyspace, resp, fmt.Sprintf(format, args...))
}

// expectProgress notes a request for progress. The stream ignores it if a watch starts later.
func (v *view) expectProgress(revision int64) {
	for _, x := range v.watches {
		if x.StartRevision > revision {
			return
		}
	}
	if len(v.watches) > 0 {
		v.progress, v.progressDue = revision, true
	}
}

// receive checks a response against the invariants of package stream.
func (w *watcher) receive(resp *etcdpb.WatchResponse) {
	switch x := w.watches[resp.WatchId]; {
	case resp.Created != (w.creating != nil):
		w.wrong("created", resp, "the response that creates a watch must follow its request (STREAM-3)")
	case resp.Created:
		w.checkCreated(resp)
	case resp.WatchId == stream.NoWatch:
		if w.progress == 0 || resp.Header.Revision < w.progress {
			w.wrong("progress", resp, "it asked for progress at revision %d (STREAM-4)", w.progress)
		}
		w.progress, w.progressDue = 0, false
		for _, id := range slices.Sorted(maps.Keys(w.watches)) {
			w.checkProgress(w.watches[id], resp)
		}
	case x == nil || x.canceled && !resp.Canceled:
		w.wrong("canceled", resp, "the watch has ended (STREAM-3)")
	case resp.Canceled:
		w.checkCanceled(x, resp)
	case len(resp.Events) > 0:
		w.checkEvents(x, resp)
	case !x.ProgressNotify:
		w.wrong("progress", resp, "the watch has not asked for notifications")
	default:
		w.checkProgress(x, resp)
	}
}

func (w *watcher) checkCreated(resp *etcdpb.WatchResponse) {
	req, now := w.creating.create, w.creating.now
	if w.creating.resumed {
		w.count("watches resumed", 1)
	}
	w.creating = nil
	switch taken := req.WatchId != 0 && w.watches[req.WatchId] != nil; {
	case resp.Canceled != taken, !taken && (w.watches[resp.WatchId] != nil || req.WatchId != 0 && req.WatchId != resp.WatchId):
		w.wrong("created", resp, "it asked for ID %d, and has the watches %v", req.WatchId, slices.Sorted(maps.Keys(w.watches)))
	case resp.Header.Revision != now.Revision:
		w.wrong("created", resp, "the revision was %d", now.Revision)
	case !taken:
		next := cmp.Or(req.StartRevision, now.Revision+1)
		w.watches[resp.WatchId] = &watch{WatchCreateRequest: req, next: next, compacted: now.Compacted, canceled: next < now.Compacted}
		w.progressDue = w.progressDue && req.StartRevision <= now.Revision
	}
}

// checkCanceled requires a reason for the end of a watch (STREAM-1).
func (w *watcher) checkCanceled(x *watch, resp *etcdpb.WatchResponse) {
	switch m, at := w.model(), resp.CompactRevision; {
	case at == 0:
		if !x.canceled || x.next < x.compacted {
			w.wrong("canceled", resp, "it has not canceled the watch")
		}
	case resp.CancelReason != "":
		if x.Fragment || len(x.missing(m, at-1))*eventSize <= w.limits.Revision {
			w.wrong("canceled", resp, "the events of the revision fit into responses")
		}
	case at <= x.next || at > m.FirstWatchable():
		w.wrong("compacted", resp, "the watch was at revision %d, and the history begins at %d", x.next, m.FirstWatchable())
	default:
		w.count("watches compacted", 1)
	}
	delete(w.watches, resp.WatchId)
	if len(w.watches) == 0 {
		w.progress, w.progressDue = 0, false
	}
}

// checkEvents checks the shape of a response with events (STREAM-2, STREAM-6), and then the events
// unless more fragments follow.
func (w *watcher) checkEvents(x *watch, resp *etcdpb.WatchResponse) {
	w.count("watch events checked", len(resp.Events))
	// A response may exceed its limit by the last revision, or by the last event of a fragment.
	within := len(resp.Events) - 1
	for !x.Fragment && within > 0 && resp.Events[within-1].Kv.ModRevision == resp.Events[within].Kv.ModRevision {
		within--
	}
	switch x.fragments = append(x.fragments, resp.Events...); {
	case within*eventSize/2 > w.limits.Response:
		w.wrong("size", resp, "responses are limited to %d bytes (STREAM-6)", w.limits.Response)
	case resp.Fragment && !x.Fragment:
		w.wrong("fragment", resp, "the watch allows no fragments (STREAM-2)")
	case resp.Fragment:
		w.count("watch fragments", 1)
	default:
		events := x.fragments
		x.fragments = nil
		w.advance("events", x, resp, events)
	}
}

// checkProgress checks a notification for one watch (STREAM-4).
func (w *watcher) checkProgress(x *watch, resp *etcdpb.WatchResponse) {
	w.count("progress notifications checked", 1)
	if len(x.fragments) > 0 || x.StartRevision > resp.Header.Revision {
		w.wrong("progress", resp, "the watch {%v} has not begun, or is in the middle of a revision (STREAM-4)", x)
	}
	w.advance("progress", x, resp, nil)
}

// advance requires that events are all that a watch lacks up to the revision of a response, after
// which a client may resume (STREAM-1, STREAM-5).
func (w *watcher) advance(aspect string, x *watch, resp *etcdpb.WatchResponse, events []*etcdpb.Event) {
	m, revision := w.model(), resp.Header.Revision
	switch want := x.missing(m, revision); {
	case revision < x.next-1 || revision > m.Revision():
		w.wrong(aspect, resp, "the watch {%v} is at revision %d, and the keyspace at %d", x, x.next, m.Revision())
	case x.next <= m.Dropped() && m.Dropped() <= revision:
		w.wrong(aspect, resp, "the keyspace was dropped at revision %d", m.Dropped())
	case !m.SameEvents(events, want):
		w.wrong(aspect, resp, "from revision %d on, the watch {%v} must receive %v", x.next, x, want)
	}
	x.next = revision + 1
}

// lagging describes what the client still waits for, or returns "". Nothing is expected of a
// keyspace that has never responded, because the feature level may be too low for it.
func (w *watcher) lagging() string {
	who, m := fmt.Sprintf("client %d of keyspace %q", w.client, w.keyspace), w.model()
	if _, served := w.home[w.keyspace]; served && (len(w.requests) > 0 || w.creating != nil || w.progressDue) {
		return who + " waits for a response on its watch stream"
	}
	for _, id := range slices.Sorted(maps.Keys(w.watches)) {
		x := w.watches[id]
		if missing := x.missing(m, m.Revision()); len(missing) > 0 || x.canceled || x.next <= m.Dropped() {
			return fmt.Sprintf("the watch {%v} of %s is still at revision %d, and lacks %d events", x, who, x.next, len(missing))
		}
	}
	return ""
}
