package etcddialog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// watchStream is a call of Watch, with any number of watches.
type watchStream struct {
	*Dialog
	at    int
	inbox *dialog.Inbox[etcdpb.WatchResponse]
	// send is nil if the stream takes no more requests.
	send func(any) error
	// condition is the condition under which the stream was opened.
	condition *dialog.Condition
	// creating has the requests for watches that have no response yet, oldest first.
	creating []*watch
	watches  map[int64]*watch
	// served is set once a watch has been created, and compacted once one has ended as compacted.
	served, compacted bool
	// progress is the revision that a requested notification must reach, or 0.
	progress int64
}

// watch is what the model knows of one watch.
type watch struct {
	req *etcdpb.WatchCreateRequest
	// requested is the model at the time of the request.
	requested *etcdmodel.Model
	// next is the first revision that the watch has not received.
	next      int64
	fragments []*etcdpb.Event
	canceling bool
}

// watch opens a stream, or sends more requests on one that is open.
func (d *Dialog) watch(ctx context.Context) {
	var open []*watchStream
	for _, f := range d.followers {
		if s, isWatch := f.(*watchStream); isWatch && s.send != nil && s.condition == d.Condition {
			open = append(open, s)
		}
	}
	var requests []*etcdpb.WatchRequest
	for range dialog.Pick(d.Session, 1, 1, 2, 4, 12) {
		requests = append(requests, d.createRequest())
	}
	if len(open) == 0 || d.OneIn(4) {
		d.openWatchStream(ctx, requests...)
		return
	}
	s := dialog.Pick(d.Session, open...)
	if d.OneIn(4) {
		s.requestProgress(ctx)
		return
	}
	for _, id := range slices.Sorted(maps.Keys(s.watches)) {
		// A request for another watch with the same ID could meet a cancellation that comes too late.
		if w := s.watches[id]; d.OneIn(3) && w.req.WatchId == 0 {
			w.canceling = true
			requests = append(requests, &etcdpb.WatchRequest{CancelRequest: &etcdpb.WatchCancelRequest{WatchId: id}})
		}
	}
	requests = append(requests, &etcdpb.WatchRequest{ProgressRequest: &etcdpb.Empty{}})
	for _, i := range d.Rand.Perm(len(requests)) {
		s.request(requests[i])
	}
}

// firstChosenID is above the IDs that a server gives to the watches of a dialog.
const firstChosenID = 1 << 20

// createRequest returns a request for a watch, which is rarely invalid.
func (d *Dialog) createRequest() *etcdpb.WatchRequest {
	req := d.generator().Watch()
	switch d.Rand.IntN(40) {
	case 0:
		req.StartRevision = -1
	case 1:
		req.Key = []byte("b")
		req.RangeEnd = []byte(dialog.Pick(d.Session, "a", "b"))
	case 2, 3, 4, 5, 6, 7:
		req.WatchId = firstChosenID + d.Rand.Int64N(3)
	}
	return &etcdpb.WatchRequest{CreateRequest: req}
}

func (d *Dialog) openWatchStream(ctx context.Context, requests ...*etcdpb.WatchRequest) {
	if d.Ended() {
		return
	}
	at, port := d.anyPort(etcdtest.Watch)
	port.RequireLeader = false
	s := &watchStream{Dialog: d, at: at, condition: d.Condition, watches: map[int64]*watch{}}
	ctx, cancel := context.WithCancel(ctx)
	var messages []proto.Message
	for _, req := range requests {
		messages = append(messages, req)
	}
	next, err := s.open(ctx, port, messages)
	if err != nil {
		next = func(proto.Message) error { return err }
	}
	s.inbox = dialog.Receive(cancel, func(resp *etcdpb.WatchResponse) error { return next(resp) })
	d.followers = append(d.followers, s)
	for _, req := range requests {
		s.request(req)
	}
}

// open begins the call. The gateway takes all requests at once.
func (s *watchStream) open(ctx context.Context, port etcdtest.Client, requests []proto.Message) (next func(proto.Message) error, err error) {
	if port.JSON {
		return port.Open(ctx, etcdtest.Watch, requests...)
	}
	stream, err := port.Stream(ctx, etcdtest.Watch)
	if err != nil {
		return nil, err
	}
	s.send = stream.SendMsg
	return func(m proto.Message) error { return stream.RecvMsg(m) }, nil
}

func (s *watchStream) request(req *etcdpb.WatchRequest) {
	s.Logf("the watch stream %p at server %d gets {%v}", s, s.at+1, req)
	s.Checked(name(etcdtest.Watch), req)
	if req.CreateRequest != nil {
		s.creating = append(s.creating, &watch{req: req.CreateRequest, requested: s.Model.Clone()})
	}
	if s.send != nil {
		_ = s.send(req) // The inbox gets the reason for an error.
	}
}

// requestProgress asks for a notification, and requires it unless a watch starts in the future.
func (s *watchStream) requestProgress(ctx context.Context) {
	s.Settle(ctx)
	future := func(w *watch) bool { return w.req.StartRevision > s.Model.Revision() }
	if len(s.watches) > 0 && !slices.ContainsFunc(slices.Collect(maps.Values(s.watches)), future) {
		s.progress = s.Model.Revision()
	}
	s.request(&etcdpb.WatchRequest{ProgressRequest: &etcdpb.Empty{}})
	s.Settle(ctx)
}

// awaitNotifications requires that each idle watch which has asked for it learns the revision.
func (d *Dialog) awaitNotifications(ctx context.Context) {
	sleep.For(ctx, d.ProgressInterval)
	d.Await(ctx, func() error {
		d.Settle(ctx)
		for _, f := range d.followers {
			s, _ := f.(*watchStream)
			for id := range s.all() {
				if w := s.watches[id]; w.req.ProgressNotify && w.next <= d.Model.Revision() {
					return fmt.Errorf("watch %d {%v} has not been notified of revision %d", id, w.req, d.Model.Revision())
				}
			}
		}
		return nil
	})
}

// all returns the watches of a stream, which may be nil.
func (s *watchStream) all() map[int64]*watch {
	if s == nil {
		return nil
	}
	return s.watches
}

func (s *watchStream) port() int                 { return s.at }
func (s *watchStream) follow(*etcdmodel.Model)   {}
func (s *watchStream) abandon(_ context.Context) { s.inbox.Close() }

func (s *watchStream) isWithdrawn() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.watches)), s.forbids)
}

func (s *watchStream) forbids(w *watch) bool {
	return !s.condition.Permits(spanNeed(dialog.Read, w.req.Key, w.req.RangeEnd))
}

// followsWithdrawal reports whether an event that a forbidden watch receives is certain to be newer
// than the loss of its permission.
func (s *watchStream) followsWithdrawal(e *etcdpb.Event) bool {
	return e.Kv.GetModRevision() != s.deniedAt
}

func (s *watchStream) ended() error {
	_, err := s.inbox.Take()
	return err
}

func (s *watchStream) check() (ended bool, missing error) {
	responses, err := s.inbox.Take()
	for _, resp := range responses {
		s.Checked(name(etcdtest.Watch), resp)
		if problem := s.receive(resp); problem != nil {
			s.Violate("etcd/watch", "at revision %d, the watch stream %p received {%.2000v}: %.2000v", s.Model.Revision(), s, resp, problem)
		}
	}
	// A client that can send nothing more may be unable to notice the cancellation of its last watch.
	mustEnd := s.send == nil && s.compacted && len(s.watches)+len(s.creating) == 0
	switch {
	case err != nil:
		s.inbox.Close()
		if err != io.EOF || !mustEnd {
			s.Violate("etcd/watch", "the watch stream %p has ended: %v", s, err)
		}
		return true, nil
	case len(s.creating) > 0:
		return false, fmt.Errorf("the watch {%v} has not been created", s.creating[0].req)
	case s.progress != 0:
		return false, errors.New("a watch stream has not responded to a request for progress")
	}
	for id, w := range s.watches {
		if due := s.Model.Events(w.req, w.next, s.Model.Revision()); len(due) > 0 || w.canceling {
			return false, fmt.Errorf("watch %d {%v} of stream %p lacks %.300v, or its cancellation (%t)", id, w.req, s, due, w.canceling)
		}
	}
	return false, nil
}

// receive checks a response.
func (s *watchStream) receive(resp *etcdpb.WatchResponse) error {
	revision := resp.GetHeader().GetRevision()
	w := s.watches[resp.WatchId]
	switch {
	case revision > s.Model.Revision():
		return errors.New("its revision is in the future")
	case resp.Created:
		return s.created(resp)
	case resp.WatchId < 0:
		if revision >= s.progress {
			s.progress = 0
		}
		var err error
		for _, w := range s.watches {
			err = errors.Join(err, s.deliver(w, nil, revision))
		}
		return err
	case w == nil:
		return errors.New("there is no such watch")
	case resp.Canceled:
		delete(s.watches, resp.WatchId)
		s.compacted = s.compacted || resp.CompactRevision != 0
		isBehind := w.next < resp.CompactRevision && resp.CompactRevision <= s.Model.FirstWatchable()
		isDenied := s.forbids(w) && strings.HasSuffix(resp.CancelReason, denied)
		if resp.CompactRevision == 0 && w.canceling || isBehind || isDenied {
			return nil
		}
		return fmt.Errorf("the watch {%v} is at revision %d, and the history begins at %d", w.req, w.next, s.Model.FirstWatchable())
	case s.forbids(w) && slices.ContainsFunc(resp.Events, s.followsWithdrawal):
		return fmt.Errorf("the watch {%v} has lost its permission", w.req)
	case resp.Fragment && !w.req.Fragment, len(resp.Events) == 0 && !w.req.ProgressNotify:
		return fmt.Errorf("the watch {%v} has not asked for that", w.req)
	case resp.Fragment:
		w.fragments = append(w.fragments, resp.Events...)
		return nil
	}
	events := append(w.fragments, resp.Events...)
	w.fragments = nil
	if len(events) > 0 {
		revision = min(revision, events[len(events)-1].Kv.GetModRevision())
	}
	return s.deliver(w, events, revision)
}

// deliver requires that events are all that a watch has to receive up to a revision.
func (s *watchStream) deliver(w *watch, events []*etcdpb.Event, revision int64) error {
	if w.next < w.requested.FirstWatchable() {
		return fmt.Errorf("the watch {%v} must be canceled as compacted", w.req)
	}
	if want := s.Model.Events(w.req, w.next, revision); !s.Model.SameEvents(events, want) {
		return fmt.Errorf("from revision %d to %d, the model has %v for the watch {%v}", w.next, revision, want, w.req)
	}
	w.next = max(w.next, revision+1)
	s.Count("events of watches predicted in dialogs", int64(len(events)))
	return nil
}

// created checks the response to the oldest request for a watch.
func (s *watchStream) created(resp *etcdpb.WatchResponse) error {
	if len(s.creating) == 0 {
		return errors.New("nobody has asked for a watch")
	}
	w := s.creating[0]
	s.creating = s.creating[1:]
	need := spanNeed(dialog.Read, w.req.Key, w.req.RangeEnd)
	revision := resp.GetHeader().GetRevision()
	isEmpty := !need.Contains(need.From)
	isDuplicate := w.req.WatchId != 0 && s.watches[w.req.WatchId] != nil
	mustFail := w.req.StartRevision < 0 || isEmpty || isDuplicate || s.forbids(w)
	switch {
	case resp.Canceled != mustFail || resp.Canceled && resp.CancelReason == "":
		return fmt.Errorf("the request {%v} must be rejected: %t", w.req, mustFail)
	case resp.Canceled:
		return nil
	case s.watches[resp.WatchId] != nil || w.req.WatchId != 0 && resp.WatchId != w.req.WatchId || resp.WatchId < 0:
		return fmt.Errorf("that is the wrong ID for {%v}", w.req)
	case revision < w.requested.Revision():
		return fmt.Errorf("the keyspace had revision %d before the request", w.requested.Revision())
	}
	w.next = w.req.StartRevision
	if w.next == 0 {
		w.next = revision + 1
	}
	s.watches[resp.WatchId] = w
	s.served = true
	return nil
}
