package client

import (
	"sync/atomic"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// WatchBudget limits the memory of watches whose consumers are slow. Its methods are called from
// several goroutines, and must not block.
type WatchBudget interface {
	// Reserve reports whether a watch may hold that many more bytes and, if so, charges them to the
	// budget.
	Reserve(bytes int) bool
	// Release returns reserved bytes to the budget.
	Release(bytes int)
}

// watchAccount tracks the bytes that one watch has reserved. pass and settle do nothing on a nil
// account.
type watchAccount struct {
	budget   WatchBudget
	reserved atomic.Int64
	// passed is the part of reserved that the watcher has received. It belongs to the watch's loop.
	passed int
}

// charge reserves memory for a result that has arrived. If the budget is exhausted, it replaces the
// result with an error.
func (a *watchAccount) charge(d core.Completion) core.Completion {
	bytes := resultBytes(&d.Result)
	if bytes == 0 || a.budget.Reserve(bytes) {
		a.reserved.Add(int64(bytes))
		return d
	}
	failed := core.Completion{Outcome: Failed, Err: &core.Error{Kind: core.Watch, Outcome: Failed, Reason: core.ReasonOverloaded, LastEndpoint: -1}}
	if w := d.Result.Watched; w != nil { // the flight must know whether further results follow
		failed.Result.Watched = &core.Watched{More: w.More}
	}
	return failed
}

// pass records that the watcher gets a result.
func (a *watchAccount) pass(r *core.Result) {
	if a != nil {
		a.passed += resultBytes(r)
	}
}

// settle releases the results that the watcher has received, except for the bytes that it keeps.
func (a *watchAccount) settle(kept int) {
	if a == nil || a.passed <= kept {
		return
	}
	a.reserved.Add(int64(kept - a.passed))
	a.budget.Release(a.passed - kept)
	a.passed = kept
}

// close releases all reserved bytes. No result may arrive afterwards.
func (a *watchAccount) close() { a.budget.Release(int(a.reserved.Swap(0))) }

// resultBytes is the approximate memory of the keys and values in a result.
func resultBytes(r *core.Result) (bytes int) {
	const perElement = 96
	for i := range r.Pairs {
		bytes += perElement + len(r.Pairs[i].Key) + len(r.Pairs[i].Value)
	}
	for i := range r.Items {
		bytes += perElement + len(r.Items[i].Value)
	}
	if r.Watched != nil {
		for _, c := range r.Watched.Changes {
			bytes += perElement + len(c.Key) + len(c.Value)
		}
	}
	return bytes
}
