package etcdclients

import (
	"context"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// watch starts a stream with a single request, and returns a function that reads its next response.
func (s *server) watch(ctx context.Context, c call) func() object {
	if c.path != "" {
		next := s.post(ctx, c)
		return func() object {
			response := next()
			require.IsType(s.t, object{}, response["result"], "%s: %v", s.name, response)
			return response["result"].(object)
		}
	}
	stream := s.open(ctx, c)
	return func() object {
		response := &pb.WatchResponse{}
		require.NoError(s.t, stream.RecvMsg(response), "%s: %v", s.name, c)
		return s.decode(response)
	}
}

// watchStream is a gRPC stream with many watches. It collects their events without regard to how
// they were batched, and checks the rules that hold for any batching.
type watchStream struct {
	*server
	stream    pb.Watch_WatchClient
	responses chan *pb.WatchResponse
	// strict is set if no progress notification may overtake the events of any open watch. In etcd,
	// one that is under way can overtake those of a new watch.
	strict bool
	// err says why responses was closed.
	err error
	// complete has, for each open watch, the revision up to which it has received all events.
	complete   map[int64]int64
	events     map[int64][]object
	fragmented map[int64]bool
}

func openWatchStream(s *server) *watchStream {
	ctx := s.t.Context()
	stream, err := pb.NewWatchClient(s.conn).Watch(ctx)
	require.NoError(s.t, err)
	w := &watchStream{
		server: s, stream: stream, responses: make(chan *pb.WatchResponse),
		complete: map[int64]int64{}, events: map[int64][]object{}, fragmented: map[int64]bool{},
	}
	go func() {
		defer close(w.responses)
		for {
			var response *pb.WatchResponse
			if response, w.err = stream.Recv(); w.err != nil {
				return
			}
			select {
			case w.responses <- response:
			case <-ctx.Done():
			}
		}
	}()
	return w
}

func (w *watchStream) create(r *pb.WatchCreateRequest) object {
	requests := []*pb.WatchRequest{{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}}}
	if w.strict { // It arrives before the watch has read the history.
		requests = append(requests, progressRequest)
	}
	response := w.ask((*pb.WatchResponse).GetCreated, requests...)
	if !response.Canceled {
		w.complete[response.WatchId] = 0
	}
	return w.decode(response)
}

func (w *watchStream) cancel(id int64) object {
	request := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: id}}}
	response := w.ask((*pb.WatchResponse).GetCanceled, request)
	delete(w.complete, id)
	return w.decode(response)
}

// eventsUpTo returns the new events, once the server reports progress up to a revision.
func (w *watchStream) eventsUpTo(revision int64) map[int64][]object {
	response := w.ask(func(r *pb.WatchResponse) bool { return isProgress(r) && r.Header.GetRevision() >= revision }, progressRequest)
	require.Equal(w.t, revision, response.Header.Revision, "%s reports progress beyond its revision", w.name)
	events := w.events
	w.events = map[int64][]object{}
	return events
}

var progressRequest = &pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}

func isProgress(r *pb.WatchResponse) bool { return r.WatchId == -1 && !r.Created && !r.Canceled }

// ask sends requests, and records events until the response comes. It repeats progress requests,
// because servers ignore them while a watch lags.
func (w *watchStream) ask(answers func(*pb.WatchResponse) bool, requests ...*pb.WatchRequest) *pb.WatchResponse {
	for _, request := range requests {
		require.NoError(w.t, w.stream.Send(request), w.name)
	}
	for again, giveUp := time.Tick(20*time.Millisecond), time.After(hang); ; {
		select {
		case response, open := <-w.responses:
			if !open {
				require.FailNow(w.t, "the watch stream has ended", "%s: %v", w.name, w.err)
			}
			if answers(response) {
				return response
			}
			if !isProgress(response) {
				w.record(response)
			} else if w.strict {
				for id, revision := range w.complete {
					w.complete[id] = max(revision, response.Header.GetRevision())
				}
			}
		case <-again:
			if requests[0] == progressRequest {
				require.NoError(w.t, w.stream.Send(progressRequest), w.name)
			}
		case <-giveUp:
			require.FailNow(w.t, "a request gets no response", "%s: %v", w.name, requests[0])
		}
	}
}

func (w *watchStream) record(r *pb.WatchResponse) {
	complete, open := w.complete[r.WatchId]
	require.True(w.t, open && len(r.Events) > 0 && !r.Canceled, "%s sends an unexpected response: %v", w.name, r)
	first, last := r.Events[0].Kv.ModRevision, r.Events[len(r.Events)-1].Kv.ModRevision
	require.Greater(w.t, first, complete, "%s splits or repeats a revision, or has reported progress too early", w.name)
	require.GreaterOrEqual(w.t, r.Header.GetRevision(), last, "%s sends a header that is older than its events", w.name)
	if r.Fragment {
		w.fragmented[r.WatchId] = true
	} else {
		w.complete[r.WatchId] = last
	}
	for _, event := range r.Events {
		w.events[r.WatchId] = append(w.events[r.WatchId], w.decode(event))
	}
}
