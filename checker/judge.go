package checker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/checker/budget"
)

const (
	// progressInterval is the time between two log messages of a long check.
	progressInterval = 10 * time.Second
	// maxDeadlineMargin is how long before the test's deadline a check ends, so that the test can
	// still report the result and clean up.
	maxDeadlineMargin = 10 * time.Second
)

// Judge checks the history, and fails the test if it has a violation, proves nothing, or cannot be
// decided. It is called when the test ends. A test may call it earlier, when all clients have
// ended. A history is checked only once.
func (h *History) Judge() {
	h.t.Helper()
	h.JudgeContext(context.Background())
}

// JudgeContext is like Judge, but stops and fails the test when ctx ends. Call it in the body of
// the test if you pass t.Context(), which is canceled before the cleanup functions run.
func (h *History) JudgeContext(ctx context.Context) {
	h.t.Helper()
	c := h.startCheck()
	if c == nil {
		return
	}
	limit := h.timeLimit(c.timeout)
	if limit.cause != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, limit.duration, limit.cause)
		defer cancel()
	}
	// The check has its own goroutine, so that this one can log progress, and can give up on a
	// model that is stuck in a step.
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.run(ctx)
	}()
	if !h.await(ctx, done, limit.grace, c.progress) {
		c.undecided([]string{"the history"}, context.Cause(ctx))
	}
	for _, message := range c.failures.all() {
		h.t.Errorf("%s", message)
	}
}

// startCheck returns a check of a copy of the history, or nil if it has been checked already.
func (h *History) startCheck() *check {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.judged {
		return nil
	}
	h.judged = true
	c := &check{settings: h.settings, ops: cloneAll(h.ops), misuse: h.misuse, progress: &budget.Progress{}, pictures: &pictures{t: h.t}}
	c.banks, c.models = maps.Clone(h.banks), maps.Clone(h.models)
	slices.SortFunc(c.ops, func(a, b *operation) int { return cmp.Compare(a.call, b.call) })
	return c
}

// await waits for a check and logs its progress. It returns false if the check is still running
// when the grace period after the end of ctx is over.
func (h *History) await(ctx context.Context, done <-chan struct{}, grace time.Duration, progress *budget.Progress) bool {
	h.t.Helper()
	ticker := time.NewTicker(progressInterval)
	defer ticker.Stop()
	start, ended := time.Now(), ctx.Done()
	var abandon <-chan time.Time
	for {
		select {
		case <-done:
			return true
		case <-ended:
			ended, abandon = nil, time.After(grace)
		case <-abandon:
			return false
		case <-ticker.C:
			if t, ok := h.t.(interface{ Logf(string, ...any) }); ok {
				finished, total, steps := progress.Counts()
				t.Logf("checker: still checking after %v: %d of %d operations done, %d search steps",
					time.Since(start).Round(time.Second), finished, total, steps)
			}
		}
	}
}

// timeLimit bounds a check in time.
type timeLimit struct {
	duration time.Duration
	// cause is the reason to give when the limit is reached, or nil if there is no limit.
	cause error
	// grace is how long a check may take to stop.
	grace time.Duration
}

// timeoutError is the reason why a check reached its time limit.
type timeoutError struct {
	limit time.Duration
	// deadline is set if the limit came from the deadline of the test.
	deadline bool
}

func (e timeoutError) Error() string {
	if e.deadline {
		return fmt.Sprintf("the check was stopped after %v, shortly before the deadline of the test", e.limit.Round(time.Millisecond))
	}
	return fmt.Sprintf("the check reached its time limit of %v", e.limit)
}

func (h *History) timeLimit(timeout time.Duration) timeLimit {
	limit := timeLimit{grace: maxDeadlineMargin / 2}
	if timeout > 0 {
		limit.duration, limit.cause = timeout, timeoutError{limit: timeout}
	}
	if deadline, ok := testDeadline(h.t); ok {
		left := max(0, time.Until(deadline))
		margin := min(left/4, maxDeadlineMargin)
		limit.grace = margin / 2
		if limit.cause == nil || left-margin < timeout {
			limit.duration, limit.cause = left-margin, timeoutError{limit: left - margin, deadline: true}
		}
	}
	return limit
}

func testDeadline(t T) (deadline time.Time, ok bool) {
	// Deadline panics inside a bubble of testing/synctest, and there is no way to ask beforehand.
	defer func() { _ = recover() }()
	if t, has := t.(interface{ Deadline() (time.Time, bool) }); has {
		return t.Deadline()
	}
	return deadline, false
}
