package budget

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// The reasons why a search ends without a verdict. A third reason is the cause of its context.
var (
	ErrSteps   = errors.New("the search reached its step limit")
	ErrMemory  = errors.New("the search reached its memory limit")
	ErrTimeout = errors.New("the search reached its time limit")
)

// pollInterval is the number of steps between two looks at the context and the clock. A step
// should stand for well under a microsecond of work, so that a search stops promptly.
const pollInterval = 1 << 12

// Budget is what one search may still spend. It is not safe for concurrent use.
type Budget struct {
	ctx      context.Context
	deadline time.Time
	progress *Progress
	// left is the number of steps that remain, and polled its value at the last poll.
	left, polled int64
	err          error
}

// New returns a budget of the given number of steps. A timeout of 0 means no time limit, and
// progress may be nil.
func New(ctx context.Context, steps int64, timeout time.Duration, progress *Progress) *Budget {
	b := &Budget{ctx: ctx, progress: progress, left: steps, polled: steps, err: context.Cause(ctx)}
	if timeout > 0 {
		b.deadline = time.Now().Add(timeout)
	}
	return b
}

// Spend charges some steps, and reports whether the search may continue.
func (b *Budget) Spend(steps int64) bool {
	b.left -= steps
	if b.left < 0 || b.polled-b.left >= pollInterval {
		b.poll()
	}
	return b.err == nil
}

func (b *Budget) poll() {
	if b.progress != nil {
		b.progress.steps.Add(b.polled - b.left)
	}
	b.polled = b.left
	switch {
	case b.err != nil:
	case b.ctx.Err() != nil:
		b.err = context.Cause(b.ctx)
	case b.left < 0:
		b.err = ErrSteps
	case !b.deadline.IsZero() && time.Now().After(b.deadline):
		b.err = ErrTimeout
	}
}

// Stop exhausts the budget for a reason that only the search knows, such as ErrMemory.
func (b *Budget) Stop(reason error) {
	if b.err == nil {
		b.err = reason
	}
}

// Err returns the reason why the budget is exhausted, or nil if it is not.
func (b *Budget) Err() error { return b.err }

// Progress counts the work of a running check. It is safe for concurrent use, and a nil *Progress
// ignores updates.
type Progress struct {
	done, total, steps atomic.Int64
}

// Expect adds operations that the check has yet to decide.
func (p *Progress) Expect(operations int) {
	if p != nil {
		p.total.Add(int64(operations))
	}
}

// Finish records that the check is done with some of the expected operations.
func (p *Progress) Finish(operations int) {
	if p != nil {
		p.done.Add(int64(operations))
	}
}

// Counts returns the finished and the expected operations, and the steps of all searches so far.
func (p *Progress) Counts() (done, total, steps int64) {
	return p.done.Load(), p.total.Load(), p.steps.Load()
}
