package usage

import (
	"context"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// maxWait is how long a status request waits for new measurements (USAGE-3).
const maxWait = 500 * time.Millisecond

// worker runs a measurement on demand. Requests that arrive during a run share the next run.
type worker struct {
	wake chan struct{}

	mu sync.Mutex
	// next is closed at the end of the run that starts next.
	next chan struct{}
	// started is the start of the current run, or zero between runs.
	started time.Time
}

func newWorker() *worker {
	return &worker{wake: make(chan struct{}, 1), next: make(chan struct{})}
}

// run calls measure on demand until ctx ends.
func (w *worker) run(ctx context.Context, measure func(context.Context)) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.wake:
		}
		w.mu.Lock()
		done := w.next
		w.next, w.started = make(chan struct{}), time.Now()
		w.mu.Unlock()

		measure(ctx)

		w.mu.Lock()
		w.started = time.Time{}
		w.mu.Unlock()
		close(done)
	}
}

// request asks for a run, and returns a channel that is closed when that run has ended. It returns
// nil if the current run is so slow that the next one is not worth waiting for.
func (w *worker) request() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	sleep.Wake(w.wake)
	if !w.started.IsZero() && time.Since(w.started) > maxWait {
		return nil
	}
	return w.next
}
