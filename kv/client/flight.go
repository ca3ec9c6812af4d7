package client

import (
	"sync"

	"github.com/holdfastdb/holdfast/kv/client/core"
)

// flight has the operations in progress of a watch, a lease or a lock. It belongs to one goroutine.
type flight struct {
	client *Client
	calls  map[*flightCall]bool
	// taken are the results that take has returned.
	taken []flightResult
	// arrived, if set, sees each completion on the client's goroutine, and may replace it.
	arrived func(core.Completion) core.Completion

	mu sync.Mutex
	// results wait to be taken, and came has a token if there are some.
	results []flightResult
	came    chan struct{}
}

// flightCall is one of them. tag is that of its operation.
type flightCall struct {
	call
	tag any
}

// flightResult is a result of a call. Those of watches may have several.
type flightResult struct {
	*flightCall
	core.Completion
}

// last tells whether the call has no further results.
func (r *flightResult) last() bool { return r.Result.Watched == nil || !r.Result.Watched.More }

func newFlight(c *Client) *flight {
	return &flight{client: c, calls: map[*flightCall]bool{}, came: make(chan struct{}, 1)}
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
			select {
			case f.came <- struct{}{}:
			default:
			}
		}
		f.calls[k] = true
		if posted, closed := f.client.box.post(event{kind: evSubmit, call: &k.call}); !posted {
			reason := core.ReasonOverloaded
			if closed {
				reason = core.ReasonClosed
			}
			k.then(&core.Completion{Err: &core.Error{Kind: op.Kind, Outcome: Failed, Reason: reason, LastEndpoint: -1}})
		}
	}
}

// take returns the results that came. They are valid until it is called again.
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

// cancel cancels what is in progress, and waits for it.
func (f *flight) cancel() {
	for k := range f.calls {
		f.client.box.post(event{kind: evCancel, call: &k.call})
	}
	for f.take(); len(f.calls) > 0; f.take() {
		<-f.came
	}
}
