package budget_test

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/stretchr/testify/require"
)

// exhaust spends single steps until the budget refuses, and returns how many it granted.
func exhaust(b *budget.Budget) (granted int) {
	for b.Spend(1) {
		granted++
	}
	return granted
}

// Goal: BUD-1 and BUD-2, a budget grants exactly its steps, and keeps the first reason.
func TestStepLimit(t *testing.T) {
	var p budget.Progress
	b := budget.New(t.Context(), 10_000, 0, &p)
	require.Equal(t, 10_000, exhaust(b))
	b.Stop(budget.ErrMemory)
	require.ErrorIs(t, b.Err(), budget.ErrSteps)
	_, _, steps := p.Counts()
	require.EqualValues(t, 10_001, steps)
}

// Goal: a cancellation and a timeout end a search that has steps left.
func TestCancellationAndTimeout(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	b, cause := budget.New(ctx, math.MaxInt64, 0, nil), errors.New("interrupted")
	cancel(cause)
	require.Less(t, exhaust(b), 5000)
	require.ErrorIs(t, b.Err(), cause)
	require.False(t, budget.New(ctx, 10, 0, nil).Spend(1))

	synctest.Test(t, func(t *testing.T) {
		b := budget.New(t.Context(), math.MaxInt64, time.Second, nil)
		require.True(t, b.Spend(1<<20))
		time.Sleep(2 * time.Second)
		require.Less(t, exhaust(b), 5000)
		require.ErrorIs(t, b.Err(), budget.ErrTimeout)
	})
}
