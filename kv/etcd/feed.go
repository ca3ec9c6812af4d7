package etcd

import (
	"context"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcd/stream"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// changesWait is how long the leader keeps a query for changes before it confirms that there are
	// none. That bounds how long a deposed leader goes unnoticed.
	changesWait = time.Second
	// feedPause is the pause after a failed query.
	feedPause = 100 * time.Millisecond
)

// feed brings the changes of a keyspace to the watches on this node.
type feed struct {
	// mu guards the hub, all its streams, and healthy.
	mu  sync.Mutex
	hub *stream.Hub
	// watched is signaled when a watch has been created.
	watched chan struct{}
	// healthy ends when the changes cannot be read, and is then replaced.
	healthy context.Context
	fail    context.CancelCauseFunc
	served  servedStreams
}

func (f *feed) init(limits stream.Limits) {
	f.hub = stream.NewHub(limits)
	f.watched = make(chan struct{}, 1)
	f.served.first = map[*service.Stream]int64{}
	f.served.added = make(chan struct{}, 1)
	f.healthy, f.fail = context.WithCancelCause(context.Background())
}

// locked calls do while it may use the hub and its streams.
func (f *feed) locked(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

// follow executes the queries of the hub until the server stops. If one fails, it ends the watch
// streams that require a leader, whose clients may have more luck on another node (GATE-3).
func (sp *space) follow() {
	f := &sp.feed
	for sp.stopping.Err() == nil {
		var query *etcdpb.Query
		f.locked(func() { query = f.hub.Query() })
		if query == nil {
			sp.awaitWatch()
			continue
		}
		r, err := sp.send(sp.stopping, query, changesWait)
		if sp.stopping.Err() != nil {
			return // The streams end with "server stopped", after which their clients resume.
		}
		f.served.endBefore(r.GetBegan())
		if err != nil {
			err = statusOf(err)
		} else if r.Failure != etcdpb.Failure_COMPACTED {
			err = failureError(r.Failure)
		}
		if err == nil {
			f.locked(func() { f.hub.Add(query, r.Reply) })
			continue
		}
		f.locked(func() {
			f.fail(err)
			f.healthy, f.fail = context.WithCancelCause(context.Background())
		})
		sleep.For(sp.stopping, feedPause)
	}
}

// awaitWatch waits until a watch is created, or the server stops. Meanwhile, it asks on behalf of
// the other streams whether the keyspace has been replaced.
func (sp *space) awaitWatch() {
	f := &sp.feed
	var poll <-chan time.Time
	for {
		if poll == nil && f.served.any() {
			poll = time.After(replacedPoll)
		}
		select {
		case <-f.watched:
			return
		case <-sp.stopping.Done():
			return
		case <-f.served.added:
		case <-poll:
			poll = nil
			r, _ := sp.send(sp.stopping, &etcdpb.Query{Summary: true}, 0) // The next poll makes up for a failure.
			f.served.endBefore(r.GetBegan())
		}
	}
}
