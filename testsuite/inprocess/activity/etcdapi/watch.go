package etcdapi

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdcheck"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// etcdWatch follows a keyspace through any node, as etcd's Go client does.
type etcdWatch struct {
	mu sync.Mutex
	// req starts at the first revision that the watch has not received.
	req   *etcdpb.WatchCreateRequest
	spans []etcdcheck.Span
	// compacted is the highest revision to which a cancellation has made it skip.
	compacted int64
	// active is set while the current stream has the watch. fragments are the events of an
	// unfinished response on that stream.
	active    bool
	fragments []*etcdpb.Event
}

// follow runs watches on one stream until ctx ends, and often moves the stream to the next node.
func follow(ctx context.Context, e inprocess.EtcdEndpoints, s *rand.Rand, json bool, watches ...*etcdWatch) {
	for i := s.IntN(len(e)); sleep.For(ctx, 50*time.Millisecond); i++ {
		c := e[i%len(e)]
		c.JSON = json
		c.RequireLeader = s.IntN(2) == 0
		var requests []proto.Message
		for at, w := range watches {
			requests = append(requests, w.resume(int64(at+1)))
		}
		requests = append(requests, &etcdpb.WatchRequest{ProgressRequest: &etcdpb.Empty{}})
		// A node that has lost its power never ends the stream.
		call, cancel := context.WithTimeout(ctx, plan.Between(s, 0, inprocess.EtcdPatience))
		next, err := c.Open(call, etcdtest.Watch, requests...)
		for err == nil {
			resp := &etcdpb.WatchResponse{}
			if next(resp) != nil {
				break
			}
			for at, w := range watches {
				if resp.WatchId == int64(at+1) || resp.WatchId < 0 {
					w.add(resp)
				}
			}
			if resp.Canceled {
				break
			}
		}
		cancel()
	}
}

// resume returns the request with which the watch continues on a new stream.
func (w *etcdWatch) resume(id int64) *etcdpb.WatchRequest {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.req.WatchId = id
	w.active = false
	w.fragments = nil
	return &etcdpb.WatchRequest{CreateRequest: proto.CloneOf(w.req)}
}

func (w *etcdWatch) add(resp *etcdpb.WatchResponse) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fragments = append(w.fragments, resp.Events...)
	switch last := resp.Header.GetRevision(); {
	case resp.Canceled:
		w.compacted = max(w.compacted, resp.CompactRevision)
		w.req.StartRevision = max(w.req.StartRevision, resp.CompactRevision)
	case resp.Created:
		w.active = true
	case resp.Fragment:
	case len(w.fragments) > 0, w.active && last >= w.req.StartRevision:
		w.spans = append(w.spans, etcdcheck.Span{First: w.req.StartRevision, Last: last, Events: w.fragments, Arrived: time.Now()})
		w.req.StartRevision = last + 1
		w.fragments = nil
	}
}

// revision returns the revision up to which the watch has received all events.
func (w *etcdWatch) revision() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.req.StartRevision - 1
}

// await waits until the watch has reached a revision.
func (w *etcdWatch) await(ctx context.Context, revision int64) error {
	for w.revision() < revision {
		if !sleep.For(ctx, 20*time.Millisecond) {
			return fmt.Errorf("a watch is at revision %d, and has not caught up with %d", w.revision(), revision)
		}
	}
	return nil
}

// received returns what the watch has received so far.
func (w *etcdWatch) received() etcdcheck.Watch {
	w.mu.Lock()
	defer w.mu.Unlock()
	return etcdcheck.Watch{Request: proto.CloneOf(w.req), Spans: slices.Clone(w.spans), Compacted: w.compacted}
}
