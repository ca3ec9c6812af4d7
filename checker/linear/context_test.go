package linear_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/stretchr/testify/require"
)

var errStopped = errors.New("stopped by the test")

// countdown is a context that cancels itself once the check has spent a number of steps. It looks
// at the steps whenever the check polls it, so tests need no clock.
type countdown struct {
	context.Context
	cancel   context.CancelCauseFunc
	progress budget.Progress
	after    int64
	// at is the number of steps at the cancellation.
	at atomic.Int64
}

func cancelAfter(t *testing.T, steps int64) *countdown {
	c := &countdown{after: steps}
	c.Context, c.cancel = context.WithCancelCause(t.Context())
	return c
}

func (c *countdown) steps() int64 {
	_, _, steps := c.progress.Counts()
	return steps
}

func (c *countdown) Err() error {
	if steps := c.steps(); steps >= c.after && c.Context.Err() == nil {
		c.at.Store(steps)
		c.cancel(errStopped)
	}
	return c.Context.Err()
}

// crowded returns a history that only an exponential search can refute: n overlapping
// compare-and-sets and writes of repeated values, and then two reads that disagree.
func crowded(n int) *history.History {
	h := &history.History{}
	for i := range int64(n) {
		o := put(1+i, int64(n)+1+i, fmt.Sprint(i%int64(n/2)), 0)
		if i >= int64(n/2) {
			o.Kind, o.ExpectValue, o.Result.Swapped = history.CASValue, fmt.Sprint((i+1)%int64(n/2)), true
		}
		h.Operations = append(h.Operations, o)
	}
	end := int64(2*n + 1)
	h.Operations = append(h.Operations, get(end, end+1, "0", 0), get(end+2, end+3, "1", 0))
	return h
}

// hardCases reach each of the searches whose time is not bounded by the size of the history.
var hardCases = map[string]*history.History{"sweep": crowded(100), "lazy": crowded(300), "porcupine": crowded(600)}

// Goal: LIN-7 for each search. Method: histories that would take forever, without bounds, under a
// context that ends after some steps. The check must return within a few thousand more steps.
func TestEverySearchStopsWithItsContext(t *testing.T) {
	for name, h := range hardCases {
		ctx := cancelAfter(t, 100_000)
		res := linear.CheckContext(ctx, h, linear.Options{MaxSteps: math.MaxInt64, MaxMemory: math.MaxInt64, Progress: &ctx.progress})
		require.Empty(t, res.Findings, name)
		require.Len(t, res.Undecided, 1, name)
		require.ErrorIs(t, res.Undecided[0].Stopped, errStopped, name)
		require.Less(t, ctx.steps()-ctx.at.Load(), int64(20_000), name)
	}
}

// Goal: LIN-3, an undecided key names the limit that it reached. Method: the same histories under
// each limit in turn.
func TestUndecidedKeyNamesItsLimit(t *testing.T) {
	for name, h := range hardCases {
		for want, o := range map[error]linear.Options{
			budget.ErrSteps:   {MaxSteps: 20_000},
			budget.ErrMemory:  {MaxSteps: math.MaxInt64, MaxMemory: 1 << 17},
			budget.ErrTimeout: {MaxSteps: math.MaxInt64, MaxMemory: math.MaxInt64, Timeout: 5 * time.Millisecond},
		} {
			res := linear.Check(h, o)
			require.Len(t, res.Undecided, 1, "%s: %v", name, want)
			require.ErrorIs(t, res.Undecided[0].Stopped, want, name)
		}
	}
}

// Goal: LIN-7, a cancellation never changes a verdict, and a certain violation survives it. Method:
// cancel the checks of a legal and an illegal history at ever later steps, until they finish.
func TestCancellationKeepsWhatIsCertain(t *testing.T) {
	for name, good := range map[string]*history.History{
		"unique values":   simulate(1, 1500, 4, 0.5, 0.05),
		"repeated values": register(rand.New(rand.NewPCG(1, 2)), 1500, 4, 3, 0),
	} {
		at := next(good)
		bad := &history.History{Operations: append(good.Operations[:len(good.Operations):len(good.Operations)],
			put(at, at+1, "x", 0), put(at+2, at+3, "y", 0), get(at+4, at+5, "x", 0))}
		for _, h := range []*history.History{good, bad} {
			for i := range h.Operations {
				h.Operations[i].Key = "k"
			}
			want, unminimized := linear.Check(h, linear.Options{}), 0
			for steps := int64(0); ; steps += 2000 + steps/2 {
				ctx := cancelAfter(t, steps)
				got := linear.CheckContext(ctx, h, linear.Options{Progress: &ctx.progress})
				if ctx.Context.Err() == nil {
					require.Equal(t, want.Case(), got.Case(), name)
					break
				}
				if len(got.Undecided) > 0 {
					require.ErrorIs(t, got.Undecided[0].Stopped, errStopped, name)
					continue
				}
				require.Len(t, got.Findings, len(want.Findings), name)
				if len(got.Findings) > 0 && got.Findings[0].Unminimized {
					unminimized++
					require.Contains(t, got.Findings[0].Message, errStopped.Error())
				}
			}
			require.Equal(t, h == bad && name == "unique values", unminimized > 0, name)
		}
	}
}

// Goal: progress counts every operation, and a cancelled check sums up the keys that it skips.
// Method: three keys, with and without a cancelled context.
func TestProgressAndSkippedKeys(t *testing.T) {
	h := &history.History{Operations: []history.Operation{put(1, 2, "a", 0), put(3, 4, "b", 0), put(5, 6, "c", 0)}}
	for i := range h.Operations {
		h.Operations[i].Key = fmt.Sprint(i)
	}
	var progress budget.Progress
	require.Empty(t, linear.Check(h, linear.Options{Progress: &progress, Initial: new("0")}).Undecided)
	done, total, _ := progress.Counts()
	require.Equal(t, []int64{3, 3}, []int64{done, total})

	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errStopped)
	require.Equal(t, []linear.Undecided{{Key: "0", Reason: "3 of 3 keys were not checked: stopped by the test", Stopped: errStopped}},
		linear.CheckContext(ctx, h, linear.Options{}).Undecided)
}

// Goal: messages name operations by their positions, and drawing stops with its context. Method: a
// stale read in a history that has positions.
func TestFindingUsesPositionsAndDrawingStops(t *testing.T) {
	h := &history.History{Operations: []history.Operation{put(1, 2, "x", 0), put(3, 4, "y", 0), get(5, 6, "x", 0)}}
	for i := range h.Operations {
		h.Operations[i].ID = history.OpID(i + 1)
		h.Positions = append(h.Positions, history.Position{Index: int64(70 + i), Indexed: true})
	}
	res := linear.Check(h, linear.Options{})
	require.Len(t, res.Findings, 1)
	require.Contains(t, res.Findings[0].Message, "operation :index 72, client")
	require.Contains(t, res.Findings[0].Message, "(operations :index 72, :index 70, :index 71)")
	require.NotContains(t, res.Findings[0].Message, "events")

	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errStopped)
	paths, err := res.WriteVisualizationContext(ctx, t.TempDir())
	require.ErrorIs(t, err, errStopped)
	require.Empty(t, paths)
}
