package check

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// The causes with which the context of a check ends.
var (
	errInterrupted = errors.New("the check was interrupted")
	errTimeLimit   = errors.New("the check reached its --timeout")
)

const (
	// checkGrace is how long a checker has to return its partial result after it was stopped.
	checkGrace = 3 * time.Second
	// drawGrace is how long after --timeout the pictures and the report may still be drawn.
	drawGrace = 5 * time.Second
)

// A check is one of the checkers, bound to a history and to its options.
type check func(context.Context, *budget.Progress) (*result, error)

// result is the outcome of any checker, in the form that the flow prints and draws.
type result struct {
	verdict verdict.Verdict
	// size describes the history, for the first line of the output.
	size string
	// explain describes the violation with the given index in the verdict.
	explain func(i int) string
	// listViolations is set if the messages of the violations have details that explain omits.
	listViolations bool
	// satisfies is the strongest level that the history satisfies despite its violations, and
	// summary says so in a sentence. Both may be empty.
	satisfies consistency.Level
	summary   string
	// observed is set if a response in the history says something about the stored data.
	observed bool
	// stopped has the reasons why searches ended early.
	stopped []error
	// defaultSteps is the checker's step limit without --max-steps, or 0 if that limit varies.
	defaultSteps int64
	// easier says how to record a history that is quicker to decide.
	easier string
	// pictures writes a page for each violation into a directory, and returns the paths.
	pictures func(ctx context.Context, dir string) ([]string, error)
	// report writes the report. It is nil if the check did not get far enough to have one.
	report func(io.Writer, *reportHead) error
}

// flow is one run of `check history`.
type flow struct {
	streams *style.Streams
	format  style.Format
	path    string
	options *historyOptions
}

// run reads the history, checks it, prints the verdict, and draws the pictures and the report.
func (f *flow) run(ctx context.Context) error {
	if err := f.probeOutputs(); err != nil {
		return err
	}
	ctx, stop := interruptible(ctx)
	defer stop()
	checking, drawing := ctx, ctx
	if limit := f.options.timeout; limit > 0 {
		var cancel context.CancelFunc
		checking, cancel = context.WithTimeoutCause(ctx, limit, errTimeLimit)
		defer cancel()
		drawing, cancel = context.WithTimeoutCause(ctx, max(limit, limit+drawGrace), errTimeLimit)
		defer cancel()
	}
	r, took, err := f.decide(checking)
	if err != nil {
		return err
	}
	r.conclude(f.options.checkedLevel())
	if err := f.print(r, took); err != nil {
		return err
	}
	err = f.draw(drawing, r)
	if code := r.verdict.Outcome.ExitCode(); err != nil && code != exit.OK {
		return exit.With(code, err, "") // CHECK-7
	} else if err != nil {
		return err
	}
	return exit.Ended(r.verdict.Outcome)
}

// interruptible returns a context that ends with parent, and then has the cause errInterrupted.
func interruptible(parent context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(parent))
	if parent.Err() != nil {
		cancel(errInterrupted)
	}
	detach := context.AfterFunc(parent, func() { cancel(errInterrupted) })
	return ctx, func() {
		detach()
		cancel(nil)
	}
}

// decide reads and checks the history, and returns how long the check took. The end of ctx is not
// an error, but an undecided result (CHECK-5).
func (f *flow) decide(ctx context.Context) (*result, time.Duration, error) {
	l, err := await(ctx, f.streams, phase{name: "reading the history"}, func() (*loaded, error) {
		in, err := readInput(ctx, f.streams, f.path)
		if err != nil {
			return nil, err
		}
		return load(in, f.path, *f.options)
	})
	if err != nil && ctx.Err() != nil {
		return unfinished("the history was not read to its end", context.Cause(ctx)), 0, nil
	} else if err != nil {
		return nil, 0, err
	}
	f.options = &l.options
	for _, note := range l.notes {
		f.streams.Talk("note: %s", note)
	}
	begin, progress := time.Now(), &budget.Progress{}
	r, err := await(ctx, f.streams, phase{name: "checking", progress: progress, grace: checkGrace}, func() (*result, error) {
		return l.check(ctx, progress)
	})
	if err != nil && ctx.Err() != nil {
		r, err = unfinished("the check did not finish", context.Cause(ctx)), nil
	} else if err != nil {
		err = fmt.Errorf("cannot check %s: %w", f.path, err)
	}
	return r, time.Since(begin), err
}

// unfinished is the result of a check that was stopped before a checker returned.
func unfinished(size string, cause error) *result {
	return &result{
		verdict: verdict.Verdict{Outcome: verdict.Unknown, Reasons: []string{"not decided: " + cause.Error()}},
		size:    size,
		stopped: []error{cause},
	}
}

// conclude adds to the verdict what all checkers have in common.
func (r *result) conclude(level consistency.Level) {
	v := &r.verdict
	v.Consistency, v.Satisfies = level, r.satisfies
	if v.Outcome == verdict.Pass && !r.observed && len(v.Reasons) == 0 {
		v.Reasons = append(v.Reasons, "no read succeeded, so this pass proves nothing: a system that loses every write would pass too")
	}
}
