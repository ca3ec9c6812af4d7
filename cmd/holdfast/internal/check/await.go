package check

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

const (
	// progressDelay is how long a phase runs before it shows progress.
	progressDelay = 2 * time.Second
	// progressInterval is how often the progress is updated. Without a terminal, style.Live prints
	// only some of the updates.
	progressInterval = 250 * time.Millisecond
)

// phase is a part of a check that can take long.
type phase struct {
	name string
	// progress counts the work of the phase. It may be nil.
	progress *budget.Progress
	// grace is how long to wait for a result after the context has ended.
	grace time.Duration
}

// status returns the line that shows the progress of the phase.
func (p phase) status(elapsed time.Duration) string {
	text := fmt.Sprintf("%s: %v", p.name, elapsed.Truncate(time.Second))
	if p.progress == nil {
		return text
	}
	done, total, steps := p.progress.Counts()
	if total > 0 {
		text += fmt.Sprintf(", %s of %s operations", style.Count(done), style.Count(total))
	}
	if steps > 0 {
		text += fmt.Sprintf(", %s steps", style.Count(steps))
	}
	return text
}

// await runs work in a goroutine, and shows the progress of the phase until work returns. Once ctx
// has ended and the phase's grace period is over, await abandons work and returns the cause of ctx.
// work must therefore not print, and must not change anything that the caller uses.
func await[T any](ctx context.Context, streams *style.Streams, p phase, work func() (T, error)) (T, error) {
	type outcome struct {
		value T
		err   error
	}
	done := make(chan outcome, 1)
	go func() {
		value, err := work()
		done <- outcome{value, err}
	}()
	live, begin := streams.Live(), time.Now()
	defer live.End()
	ticker := time.NewTicker(progressInterval)
	defer ticker.Stop()
	ended := ctx.Done()
	var abandon <-chan time.Time
	for {
		select {
		case o := <-done:
			return o.value, o.err
		case <-ticker.C:
			if elapsed := time.Since(begin); elapsed >= progressDelay {
				live.Show(p.name, p.status(elapsed))
			}
		case <-ended:
			ended, abandon = nil, time.After(p.grace)
		case <-abandon:
			var zero T
			return zero, context.Cause(ctx)
		}
	}
}
