package client

import (
	"sync"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

// flight tracks the operations in progress of one watch, lease or lock. It belongs to a single
// goroutine.
type flight struct {
	client *Client
	calls  map[*flightCall]bool
	// taken are the results that take returned last.
	taken []flightResult
	// arrived, if set, is called for each completion on the client's event loop, and may replace
	// the completion.
	arrived func(core.Completion) core.Completion

	mu sync.Mutex
	// results wait to be taken. ready is signaled when one is added.
	results []flightResult
	ready   chan struct{}
}

// flightCall is one operation of a flight. tag is the operation's original Tag.
type flightCall struct {
	call
	tag any
}

// flightResult is one result of a call. A watch operation may have several.
type flightResult struct {
	*flightCall
	core.Completion
}

// last reports whether the call will have no further results.
func (r *flightResult) last() bool { return r.Result.Watched == nil || !r.Result.Watched.More }

func newFlight(c *Client) *flight {
	return &flight{client: c, calls: map[*flightCall]bool{}, ready: make(chan struct{}, 1)}
}

func (f *flight) submit(ops []core.Op) {
	for _, op := range ops {
		k := &flightCall{tag: op.Tag}
		k.op = op
		k.op.Tag = &k.call
		k.then = func(d *core.Completion) {
			result := flightResult{k, *d}
			if f.arrived != nil {
				result.Completion = f.arrived(*d)
			}
			f.mu.Lock()
			f.results = append(f.results, result)
			f.mu.Unlock()
			sleep.Wake(f.ready)
		}
		f.calls[k] = true
		if posted, closed := f.client.box.post(event{kind: evSubmit, call: &k.call}); !posted {
			k.then(&core.Completion{Err: notPosted(op.Kind, closed)})
		}
	}
}

// take returns the results that have arrived. They are valid until the next call.
func (f *flight) take() []flightResult {
	clear(f.taken)
	f.mu.Lock()
	f.taken, f.results = f.results, f.taken[:0]
	f.mu.Unlock()
	for i := range f.taken {
		if r := &f.taken[i]; r.last() {
			delete(f.calls, r.flightCall)
		}
	}
	return f.taken
}

// cancel cancels all operations in progress and waits for them to complete.
func (f *flight) cancel() {
	for k := range f.calls {
		f.client.box.post(event{kind: evCancel, call: &k.call})
	}
	for f.take(); len(f.calls) > 0; f.take() {
		<-f.ready
	}
}
