package measure

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// overloadFactor is the offered rate, relative to the peak.
const overloadFactor = 3

// overload measures the peak rate of puts, and then how much of it remains under overloadFactor
// times that load. The bottleneck is the links between the servers. If it were the processors, the
// clients would take them from the servers, and could not keep their schedule either.
func overload(ctx context.Context, c *cluster, o Options, report func(Result)) error {
	// The capacity depends on the number of servers that lead, which changes in a new cluster.
	err := c.retry(ctx, func(ctx context.Context) error {
		if err := c.settle(ctx); err != nil || len(c.leaders()) == 1 {
			return err
		}
		return errors.New("several servers lead")
	})
	if err != nil {
		return err
	}
	clients, disconnect, err := c.connect(ctx)
	if err != nil {
		return err
	}
	defer disconnect()
	w := workload{operation: put, keys: o.Keys[0]}
	var puts putCounter
	write := func(ctx context.Context) error {
		value := make([]byte, o.ValueSize)
		_, _ = newValues().Read(value)
		err := w.do(ctx, clients[puts.started.Add(1)%connections], value)
		if err == nil && ctx.Err() == nil {
			puts.completed.Add(1)
		}
		return err
	}

	var peak float64
	measurePeak := func() { _, peak = puts.rates(ctx, o.Duration) }
	if _, err := closedLoop(ctx, clients, o.Clients[0], warmUp, measurePeak, func(int, Client) step { return step{do: write} }); err != nil {
		return fmt.Errorf("measuring the peak: %w", err)
	}

	defer openLoop(ctx, overloadFactor*peak, o.Deadline, write)()
	// Until a queue is as long as the deadline, even a store without any defense keeps its rate.
	sleep.For(ctx, 2*o.Deadline)
	begin := readUsage(c.running, c.dir)
	offered, completed := puts.rates(ctx, o.Duration)
	end := readUsage(c.running, c.dir)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	report(Result{Measured: Overload, Note: fmt.Sprintf("%s, deadline %v", o.Bandwidth, o.Deadline), Values: map[string]float64{
		goodputShare:  completed / peak,
		putsPerSecond: completed,
		peakPerSecond: peak,
		offeredRatio:  offered / peak,
		busyShare:     (end.allCPU - begin.allCPU) / end.at.Sub(begin.at).Seconds() / float64(runtime.NumCPU()),
	}})
	return nil
}

// putCounter counts the puts that have started, and those that have succeeded in time.
type putCounter struct{ started, completed atomic.Int64 }

// rates waits for a duration, and returns how much the counts have grown per second.
func (p *putCounter) rates(ctx context.Context, d time.Duration) (started, completed float64) {
	begin := time.Now()
	startedBefore := p.started.Load()
	completedBefore := p.completed.Load()
	sleep.For(ctx, d)
	seconds := time.Since(begin).Seconds()
	return float64(p.started.Load()-startedBefore) / seconds, float64(p.completed.Load()-completedBefore) / seconds
}

// openLoop starts calls at a fixed rate until stop is called, whether or not earlier ones have
// returned. A deadline counts from the time at which its call was due.
func openLoop(ctx context.Context, rate float64, deadline time.Duration, call func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var calls sync.WaitGroup
	calls.Go(func() {
		sleep.Schedule(ctx, rate, sleep.Endless, func(due time.Time) {
			calls.Go(func() {
				ctx, cancel := context.WithDeadline(ctx, due.Add(deadline))
				defer cancel()
				_ = call(ctx) // Most calls must fail under overload.
			})
		})
	})
	return func() {
		cancel()
		calls.Wait()
	}
}
