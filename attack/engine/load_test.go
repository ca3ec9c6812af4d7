package engine

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/nemesis"
	"github.com/holdfastdb/holdfast/attack/recovery"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// queue executes the writes of a load in order, even if their callers have given up.
type queue struct {
	cost time.Duration
	// resends makes a write that has to wait for a second cost three times as much.
	resends bool

	mu   sync.Mutex
	idle time.Time
}

func (q *queue) write(ctx context.Context) error {
	q.mu.Lock()
	wait := max(0, time.Until(q.idle)) + q.cost
	if q.resends && wait > time.Second {
		wait += 2 * q.cost
	}
	q.idle = time.Now().Add(wait)
	q.mu.Unlock()
	sleep.For(ctx, wait)
	return ctx.Err()
}

// RECOVERY-1: clients that wait for their responses would let all of these queues drain.
func TestAnOverloadThatSustainsItselfIsAViolation(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		queue     *queue
		interrupt time.Duration
		verdict   verdict.Outcome
		recovery  recovery.Outcome
	}{
		{&queue{cost: 20 * ms}, 0, verdict.Pass, recovery.Recovered},
		{&queue{cost: 20 * ms, resends: true}, 0, verdict.Violated, recovery.NotRecovered},
		{&queue{cost: 48 * ms}, 0, verdict.Vacuous, recovery.Inconclusive},
		{&queue{cost: 20 * ms, resends: true}, time.Second, verdict.Unknown, recovery.Inconclusive},
		{&queue{cost: 20 * ms, resends: true}, 30 * time.Second, verdict.Unknown, recovery.Inconclusive},
	} {
		m := &memory{queue: c.queue, load: &recovery.Load{Rate: 20, Size: 10, Timeout: 2 * time.Second, Within: 30 * time.Second}}
		res, err := attack(t, m, c.interrupt, nemesis.Fault{Kind: nemesis.Burst, Rate: 1000, For: 100 * ms})
		require.NoError(t, err)
		require.Equal(t, c.recovery, res.Recovery.Outcome, res.Recovery.Explanation)
		require.Equal(t, c.verdict, res.Verdict.Outcome, res.Details())
		page, err := os.ReadFile(filepath.Join(res.Dir, ReportFile))
		require.NoError(t, err)
		require.Contains(t, string(page), res.Recovery.Explanation)
		if c.recovery == recovery.Recovered {
			// The burst is 2 s of work, and the load leaves 60 % of the time for it.
			require.InDelta(t, 3000, res.Verdict.Evidence.Count(counterRecoveryMillis), 300)
		}
	}
}
