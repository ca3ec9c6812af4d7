package client

import (
	"context"
	"iter"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// WatchSpec says what to watch: some keys, or all with a prefix.
type WatchSpec = core.WatchSpec

// Event is a change of a key, or says something about a partition.
type Event = core.Event

// EventKind is what an Event says.
type EventKind = core.EventKind

// The kinds of events.
const (
	EventPut    = core.EventPut
	EventDelete = core.EventDelete
	EventReset  = core.EventReset
	EventSynced = core.EventSynced
)

// EventErase is an alias of EventDelete.
const EventErase = EventDelete

// Changes are events that came together.
type Changes struct {
	// Events is empty if only the token is new: once when the watch has begun in all partitions,
	// and more often with WatchSpec.Progress.
	Events []Event
	// Token continues the watch after these events (WatchSpec.Token), also in another process.
	Token []byte
	// Synced: the watch has begun everywhere, and no EventReset waits for its EventSynced.
	Synced bool
}

// Watch returns the changes of keys, each once, and for each key in order. A batch or transaction
// makes at most one event for each key. The watch continues through failures of nodes, new leaders
// and moves of partitions, until the context ends.
//
//	for changes, err := range c.Watch(ctx, client.WatchSpec{Prefix: []byte("jobs/")}) {
//		if err != nil {
//			return err
//		}
//		for _, e := range changes.Events { … }
//	}
//
// If the nodes do not know all changes any more, because a watch is far behind or they have
// restarted, it begins again with the present state of a partition: EventReset, the keys that are
// there, EventSynced. WatchMap hides that.
//
// Only a little is fetched before the loop asks for it (WatchSpec.Buffer), so a slow loop needs
// little memory.
//
// Errors end the watch. They are those of the context, ErrClosed, ErrInvalid, ErrWrongCluster and
// ErrAccessDenied.
func (c *Client) Watch(ctx context.Context, spec WatchSpec) iter.Seq2[*Changes, error] {
	return c.WatchWithin(ctx, spec, nil)
}

// WatchWithin is like Watch, but counts the keys and values that the watch holds against a budget,
// which several watches may share. If the budget has no room for a result, the watch ends with
// ErrOverloaded, and can be resumed from its last token. A nil budget has no limit.
func (c *Client) WatchWithin(ctx context.Context, spec WatchSpec, budget WatchBudget) iter.Seq2[*Changes, error] {
	return func(yield func(*Changes, error) bool) {
		w := &watching{flight: newFlight(c), watcher: core.NewWatcher(spec)}
		if budget != nil {
			w.account = &watchAccount{budget: budget}
			w.arrived = w.account.charge
			defer w.account.close()
		}
		defer w.cancel()
		for {
			changes, err := w.next(ctx)
			if !yield(changes, err) || err != nil {
				return
			}
		}
	}
}

// watching is a watch in progress.
type watching struct {
	*flight
	watcher *core.Watcher
	// account is nil without a budget.
	account *watchAccount
}

// next waits for events or a new token.
func (w *watching) next(ctx context.Context) (*Changes, error) {
	for {
		w.account.settle(w.watcher.Buffered())
		w.submit(w.watcher.Ops())
		select {
		case <-w.came:
		case <-ctx.Done():
			return nil, w.client.errorOf(&core.Error{Kind: core.Watch, Outcome: Failed, Reason: core.ReasonCanceled, LastEndpoint: -1}, ctx.Err())
		}
		results := w.take()
		for i := range results {
			if err := w.pass(&results[i]); err != nil {
				return nil, err
			}
		}
		if events, token := w.watcher.Take(); token != nil {
			return &Changes{events, token, w.watcher.Synced()}, nil
		}
	}
}

// pass hands a result to the watcher.
func (w *watching) pass(r *flightResult) error {
	if r.Err != nil {
		return w.client.errorOf(r.Err, nil)
	}
	w.account.pass(&r.Result)
	if err := w.watcher.Done(r.tag, &r.Result); err != nil {
		return &Error{Outcome: Failed, Op: "watch", Cause: err, reason: core.ReasonInvalid}
	}
	return nil
}
