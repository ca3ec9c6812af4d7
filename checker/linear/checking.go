package linear

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/holdfastdb/holdfast/checker/budget"
)

// checking holds the limits of the check of one key. MaxSteps and MaxMemory apply to each search
// separately, so the searches count those themselves. The context and the timeout apply to all of
// them together.
type checking struct {
	Options
	// ctx also ends when the key's time is up.
	ctx context.Context
	// limits watches ctx and reports progress. It has no step limit.
	limits *budget.Budget
	// bound is budget.ErrSteps or budget.ErrMemory, whichever ended the last undecided search.
	bound error
}

func newChecking(ctx context.Context, o Options) *checking {
	return &checking{Options: o, ctx: ctx, limits: budget.New(ctx, math.MaxInt64, 0, o.Progress)}
}

// stopped reports whether a search has noticed the end of the context or the timeout.
func (c *checking) stopped() bool { return c.limits.Err() != nil }

// undecided explains why the searches over a key's operations ended without a result.
func (c *checking) undecided(key string, operations int) Undecided {
	err := c.limits.Err()
	if err != nil && !errors.Is(err, budget.ErrTimeout) {
		return Undecided{Key: key, Reason: fmt.Sprintf("the search over %d operations was stopped: %v", operations, err), Stopped: err}
	}
	if err == nil {
		err = c.bound
	}
	reason := fmt.Sprintf("the search over %d operations hit its bound (%d steps, %d MiB", operations, c.MaxSteps, c.MaxMemory>>20)
	if c.Timeout > 0 {
		reason += fmt.Sprintf(", %v", c.Timeout)
	}
	return Undecided{Key: key, Reason: reason + ")", Stopped: err}
}

// boundOf returns the bound that a search hit, given the steps that it has left.
func boundOf(steps int64) error {
	if steps < 0 {
		return budget.ErrSteps
	}
	return budget.ErrMemory
}
