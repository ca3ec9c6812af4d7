package client

import (
	"context"
	"iter"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// WatchSpec selects the keys to watch: a list of keys, or all keys with a prefix. See
// core.WatchSpec for its fields.
type WatchSpec = core.WatchSpec

// Event is a change of a key, or marks the start or the end of a partition's reset.
type Event = core.Event

// EventKind is the type of an Event.
type EventKind = core.EventKind

// These are the kinds of events. See core.EventKind for their meanings.
const (
	EventPut    = core.EventPut
	EventDelete = core.EventDelete
	EventReset  = core.EventReset
	EventSynced = core.EventSynced
)

// EventErase is an alias of EventDelete.
const EventErase = EventDelete

// Changes is a batch of events that a watch delivers together.
type Changes struct {
	// Events is empty if only the token is new. That happens once when the watch has started in all
	// partitions, and more often with WatchSpec.Progress.
	Events []Event
	// Token resumes the watch after these events when it is passed as WatchSpec.Token, even in
	// another process.
	Token []byte
	// Synced reports that the watch has started in all partitions, and that every EventReset has
	// been followed by its EventSynced.
	Synced bool
}

// Watch iterates over the changes of keys. It delivers each change once, and the changes of each
// key in order. A batch or a transaction produces at most one event per key. The watch survives
// node failures, leader changes and partition moves, and runs until ctx ends.
//
//	for changes, err := range c.Watch(ctx, client.WatchSpec{Prefix: []byte("jobs/")}) {
//		if err != nil {
//			return err
//		}
//		for _, e := range changes.Events { … }
//	}
//
// If the nodes no longer have all changes, because the watch has fallen far behind, the watch skips
// those changes and restarts from the partition's current state: it delivers EventReset, an
// EventPut for each existing key, and EventSynced. WatchMap handles such resets for you.
//
// The client fetches only a limited amount ahead of the loop (WatchSpec.Buffer), so a slow consumer
// needs little memory.
//
// An error ends the watch. It is the context's error, ErrClosed, ErrInvalid, ErrWrongCluster or
// ErrAccessDenied, unless WatchSpec.Patience is set and runs out. It is ErrOverloaded if the watch
// has to read a state while other operations fill the client's queue (Config.MaxQueued).
func (c *Client) Watch(ctx context.Context, spec WatchSpec) iter.Seq2[*Changes, error] {
	return c.WatchWithin(ctx, spec, nil)
}

// WatchWithin is like Watch, but counts the keys and values that the watch holds against a budget,
// which several watches may share. If the budget has no room for a result, the watch ends with
// ErrOverloaded, and can be resumed from its last token. A nil budget has no limit.
func (c *Client) WatchWithin(ctx context.Context, spec WatchSpec, budget WatchBudget) iter.Seq2[*Changes, error] {
	if spec.StateReads <= 0 {
		spec.StateReads = c.parallelism(core.DefaultStateReads)
	}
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
		case <-w.ready:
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
