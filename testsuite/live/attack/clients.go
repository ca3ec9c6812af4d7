package attack

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/testsuite/live"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// clients perform the plan's operations on registers, each at its time, with any store.
type clients struct {
	run      *Run
	recorder *history.SyncRecorder
	all      []*live.Actor
	// keys lists the keys that the plan uses.
	keys    []string
	working sync.WaitGroup

	// under counts the operations that were acknowledged entirely under faults.
	under atomic.Int64
	// many counts the requests for several keys at once, scans those for all.
	many, scans atomic.Int64
}

func (r *Run) connect(ctx context.Context) (*clients, error) {
	c := &clients{run: r, recorder: history.NewSyncRecorder(), keys: r.Plan.Keys()}
	for number := range r.Plan.Clients {
		client, err := r.Store.Client(ctx, number, r.timeouts())
		if err != nil {
			return nil, errors.Join(err, c.close())
		}
		c.all = append(c.all, &live.Actor{Number: number + 1, Client: client, Recorder: c.recorder})
	}
	return c, nil
}

// Minimum timeouts of clients: real machines have pauses.
const (
	leastOperation = 2 * time.Second
	leastAttempt   = 200 * time.Millisecond
)

func (r *Run) timeouts() target.Patience {
	s := &r.Plan.Settings
	return target.Patience{Operation: max(r.scaled(s.OperationTimeout), leastOperation), Attempt: max(r.scaled(s.AttemptTimeout), leastAttempt)}
}

func (c *clients) describe(rec *scenario.Record) { describeClients(rec, c.run.Plan, c.all[0].Client) }

func (c *clients) check(res *scenario.Observations) verdict.Case {
	res.History = c.recorder.History(c.run.header())
	res.Linear = linear.Check(res.History, linear.Options{})
	found := res.Linear.Case()
	sim.AskPorcupine(&found, res.History.Operations, res.Linear.Findings)
	found.Evidence.Add(counterUnder, c.under.Load())
	found.Evidence.Add(counterSeveral, c.many.Load())
	found.Evidence.Add(counterScans, c.scans.Load())
	return found
}

func (c *clients) close() error {
	var errs []error
	for _, a := range c.all {
		errs = append(errs, a.Client.Close())
	}
	return errors.Join(errs...)
}

// work performs the plan's operations, beginning at begun, and returns when all have ended.
func (c *clients) work(ctx context.Context, begun time.Time, underFault func() bool) {
	for i := range c.run.Plan.Operations {
		op := &c.run.Plan.Operations[i]
		if !sleep.Until(ctx, begun.Add(c.run.scaled(op.At))) {
			break
		}
		a := c.all[op.Client-1]
		c.working.Go(func() {
			before := underFault()
			acknowledged := c.play(ctx, a, op)
			if before && underFault() {
				c.under.Add(acknowledged)
			}
		})
	}
	c.working.Wait()
}

// ready waits until each client has succeeded once.
func (c *clients) ready(ctx context.Context) error {
	for _, a := range c.all {
		if err := a.Insist(ctx, history.Get, "ready"); err != nil {
			return err
		}
	}
	return nil
}

// finish makes each client read, write and read every key until it succeeds, which shows losses.
func (c *clients) finish(ctx context.Context) (int64, error) {
	err := live.Finish(ctx, c.all, func(*live.Actor) []string { return c.keys }, history.Get, history.Put, history.Get)
	return int64(len(c.keys) * len(c.all)), err
}
