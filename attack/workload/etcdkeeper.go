package workload

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/etcdcheck"
	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

const (
	// keeperPause is the least time between two steps of a keeper.
	keeperPause = 50 * time.Millisecond
	// watchLife is the longest time after which a watch is replaced, provided that it keeps up.
	watchLife = 2 * time.Second
	// maxWatchEvents is the number of events after which a passing watch ends.
	maxWatchEvents = 200
	// leaseLife is the longest time for which a lease is renewed.
	leaseLife = 40 * time.Second
)

// keeper holds the watches and the lease of one node. Its calls hardly ever wait, so it keeps
// renewing while the writes of the other clients hang.
type keeper struct {
	workload *etcdWorkload
	session  Session
	stepped  time.Time

	// standing watches all keys, and stays on the node whatever happens to it. Its successor starts
	// at next. passing is a short-lived watch with a random request. Both may be nil.
	standing, passing *watch
	next              int64
	// lease is the lease that is being renewed until the time leaseEnd, or nil.
	lease    *etcdcheck.Lease
	leaseEnd time.Time

	// watches and leases are the record for the check.
	watches []*etcdcheck.Watch
	leases  []*etcdcheck.Lease
}

// watch is an open watch.
type watch struct {
	*etcdcheck.Watch
	stream *watchStream
	// next is the first revision that the watch has not covered, or 0 before it has been created.
	next int64
	// events counts the events so far, and until is the end of its life.
	events int
	until  time.Time
	// polled is when its responses were last taken.
	polled time.Time
}

func (k *keeper) step(ctx context.Context, g etcdmodel.Generator) {
	if time.Since(k.stepped) < keeperPause {
		return
	}
	k.stepped = time.Now()
	k.keepStanding(ctx)
	k.keepPassing(ctx, g)
	k.keepLease(ctx)
}

func (k *keeper) keepStanding(ctx context.Context) {
	w, node := k.workload, k.session.Node()
	if current := k.standing; current != nil {
		// Events that have waited for the keeper do not show that the node still gets any.
		before, overdue := current.events, current.polled.After(current.until)
		open := k.receive(current)
		k.next = max(k.next, current.next, current.Compacted)
		w.locked(func() { w.witnessed = max(w.witnessed, current.next-1) })
		// A watch that gets nothing stays, since the moment in which its node catches up is the test.
		if open && (current.events == before || !overdue) {
			return
		}
		current.stream.close()
		w.locked(func() { delete(w.pinned, node) })
	}
	// A compaction would cancel a watch that has fallen behind, and hide how it continues.
	if k.session.Rand().IntN(8) > 0 {
		w.locked(func() { w.pinned[node] = k.next })
	}
	request := &etcdpb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: k.next, PrevKv: k.session.Rand().IntN(2) == 0}
	if k.standing = k.open(ctx, request, false); k.standing == nil {
		w.locked(func() { delete(w.pinned, node) })
	}
}

func (k *keeper) keepPassing(ctx context.Context, g etcdmodel.Generator) {
	if p := k.passing; p != nil && (!k.receive(p) || p.events > maxWatchEvents || time.Now().After(p.until)) {
		p.stream.close()
		k.passing = nil
	}
	if k.passing != nil || g.Rand.IntN(4) > 0 {
		return
	}
	request := g.Watch()
	request.Fragment = false
	if g.Rand.IntN(2) == 0 {
		request.Key, request.RangeEnd, request.Filters = []byte{0}, []byte{0}, nil
	}
	old := k.workload.oldRevision(g.Rand)
	request.StartRevision = []int64{0, old, old, old, max(old-1, k.workload.start.Revision()+1), k.next + g.Rand.Int64N(50)}[g.Rand.IntN(6)]
	k.passing = k.open(ctx, request, g.Rand.IntN(4) == 0)
}

// open returns nil if the request could not be sent.
func (k *keeper) open(ctx context.Context, request *etcdpb.WatchCreateRequest, askProgress bool) *watch {
	stream := &watchStream{request: request, askProgress: askProgress}
	if k.session.Do(ctx, etcdOp(stream, false)).Outcome != history.OK {
		return nil
	}
	life := watchLife/4 + time.Duration(k.session.Rand().Int64N(int64(watchLife*3/4)))
	w := &watch{Watch: &etcdcheck.Watch{Request: request}, stream: stream, until: time.Now().Add(life)}
	k.watches = append(k.watches, w.Watch)
	return w
}

// receive records what has arrived on a watch, and reports whether the watch is still open.
func (k *keeper) receive(w *watch) (open bool) {
	responses, open := w.stream.take()
	w.polled = time.Now()
	if len(responses) == 0 {
		return open
	}
	e := k.session.Note(driver.Op{Kind: "receive", Custom: w.stream}, func() driver.Result { return driver.Result{Custom: responses} })
	for _, r := range responses {
		span := etcdcheck.Span{ID: e.ID, First: w.next, Last: r.Header.GetRevision(), Events: r.Events, Arrived: time.Now()}
		switch {
		case r.Canceled:
			w.Compacted = r.CompactRevision
			return false
		case r.Created && w.Request.StartRevision == 0:
			w.next = r.Header.GetRevision() + 1
		case r.Created:
			w.next = w.Request.StartRevision
		case len(r.Events) > 0:
			// The header of a response may be ahead of its events.
			span.Last = r.Events[len(r.Events)-1].Kv.GetModRevision()
			fallthrough
		case w.next != 0 && span.Last >= w.next:
			w.Spans, w.next, w.events = append(w.Spans, span), max(w.next, span.Last+1), w.events+len(r.Events)
			k.noteDeletions(r.Events)
		}
	}
	return open
}

func (k *keeper) noteDeletions(events []*etcdpb.Event) {
	w := k.workload
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range events {
		if revision := e.Kv.GetModRevision(); e.Type == etcdpb.Event_DELETE && (len(w.deletions) == 0 || revision > w.deletions[len(w.deletions)-1]) {
			w.deletions = append(w.deletions, revision)
		}
	}
}

// keepLease renews a lease through the keeper's node, and later lets it expire.
func (k *keeper) keepLease(ctx context.Context) {
	l := k.lease
	if l == nil {
		k.grant(ctx)
		return
	}
	ttl := time.Duration(l.TTL) * time.Second
	if time.Since(l.Renewed) < ttl/6 {
		return
	}
	// Once the lease may have expired, its revocation can be under way although a renewal succeeds.
	deadline := l.Renewed.Add(ttl)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	sent := time.Now()
	if sent.After(deadline) || sent.After(k.leaseEnd) {
		k.lease = nil
		return
	}
	switch e := k.session.Do(ctx, etcdOp(renewal(l.ID), false)); {
	case e.Outcome != history.OK:
	case e.Result.Custom.(leaseResponse).TTL <= 0:
		l.Lost, l.Calls, k.lease = time.Now(), append(l.Calls, e.ID), nil
	case time.Now().Before(deadline):
		l.Renewed, l.Calls = sent, []int{e.ID}
	}
}

// grant takes a lease, and attaches a key.
func (k *keeper) grant(ctx context.Context) {
	random, sent := k.session.Rand(), time.Now()
	e := k.session.Do(ctx, etcdOp(grant(2+random.Int64N(4)), false))
	if e.Outcome != history.OK {
		return
	}
	granted := e.Result.Custom.(leaseResponse)
	// A leader that has just been deposed may still acknowledge a renewal. The lease then ends a
	// little early, which no election can rule out.
	least := time.Duration(granted.TTL) * time.Second / 2
	k.lease = &etcdcheck.Lease{ID: granted.ID, TTL: granted.TTL, Renewed: sent, MinLifetime: least, Calls: []int{e.ID}}
	k.leases, k.leaseEnd = append(k.leases, k.lease), sent.Add(time.Duration(random.Int64N(int64(leaseLife))))
	// The key sorts before those of the generator, so that few of its deletions take it.
	k.session.Do(ctx, etcdOp(kvRequest{k.workload.uniquePut(fmt.Sprintf("/lease/%x", granted.ID), granted.ID)}, true))
}

// finish waits until the standing watch has reached a revision, and ends all watches.
func (k *keeper) finish(ctx context.Context, revision int64) error {
	defer func() {
		for _, w := range []*watch{k.standing, k.passing} {
			if w != nil {
				w.stream.close()
			}
		}
	}()
	for b := (backoff{}); ; {
		k.keepStanding(ctx)
		if k.next > revision {
			return nil
		}
		if !b.wait(ctx) {
			return fmt.Errorf("its watch has reached revision %d, but the keys are at revision %d", k.next-1, revision)
		}
	}
}
