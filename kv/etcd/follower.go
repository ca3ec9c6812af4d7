package etcd

import (
	"context"
	"errors"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// follower is a watch stream whose events go to a handler on this node instead of the client.
type follower struct {
	*watcher
	check permissions
}

// openFollower returns a follower, which the caller must close. Its context ends like that of a
// watch stream, and as soon as the client fails the check.
func (c *call) openFollower(ctx context.Context, check permissions) (context.Context, *follower) {
	ctx, w := c.openWatcher(ctx, nil)
	w.life.CancelOnDenial(ctx, c.from.Caller, check)
	return ctx, &follower{watcher: w, check: check}
}

// watchAfter replaces all watches with new ones, which begin after a revision that has been
// reached.
func (f *follower) watchAfter(revision int64, watches ...*etcdpb.WatchCreateRequest) {
	f.feed.locked(func() {
		// The old watches end last, because the hub forgets its window when it has none.
		defer f.stream.Close()
		f.stream = f.feed.hub.NewStream(func() { sleep.Wake(f.work) })
		for _, req := range watches {
			f.stream.Create(req, &etcdpb.Reply{Revision: revision})
		}
	})
	sleep.Wake(f.feed.watched)
}

// ask executes a query without the limits of the client's connection. Other waiters depend on its
// progress, and its reply does not go to the client.
func (f *follower) ask(ctx context.Context, query *etcdpb.Query) (reply, error) {
	r, err := f.send(ctx, query, 0)
	if err != nil {
		return r, statusOf(err)
	}
	if denied := f.from.Caller.AuthorizeConfirmed(ctx, f.check); denied != nil {
		return r, statusOf(denied)
	}
	return r, failureError(r.Failure)
}

// next waits for events. It returns none if interrupt is signaled, or if a compaction, a drop or a
// restore has ended a watch. The caller must then read the keys again.
func (f *follower) next(ctx context.Context, interrupt <-chan struct{}) ([]*etcdpb.Event, error) {
	for {
		var (
			resp  *etcdpb.WatchResponse
			query *etcdpb.Query
			bytes int
		)
		f.feed.locked(func() {
			resp, query = f.stream.Next()
			bytes = f.stream.Bytes()
		})
		switch {
		case !f.life.Resize(bytes):
			return nil, errOverloaded
		case query != nil:
			r, err := f.patiently(ctx, func() (reply, error) { return f.ask(ctx, query) })
			if err != nil && !errors.Is(err, errCompacted) {
				return nil, err
			}
			f.feed.locked(func() { f.stream.Answer(r.Reply) })
		case resp == nil:
			select {
			case <-f.work:
			case <-interrupt:
				return nil, nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		case !resp.Created:
			if denied := f.from.Caller.AuthorizeConfirmed(ctx, f.check); denied != nil { // GATE-1
				return nil, statusOf(denied)
			}
			return resp.Events, nil
		}
	}
}
