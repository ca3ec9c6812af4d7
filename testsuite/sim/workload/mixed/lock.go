package mixed

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// LockTTL is the TTL of the lock of a guarded batch.
const LockTTL = time.Second

// guarded executes a Batch with Call.Lock: it tries to acquire the lock, submits the batch with the
// lock's guard, and releases the lock. It does not renew the lock while the batch is in flight.
type guarded struct {
	driver *driver
	spec   *Call
	number int
	// lock is nil until the layout of the cluster is known.
	lock *core.Lock
	// pending counts the operations in progress.
	pending            int
	submitted, leaving bool
}

// guardedStep is one operation of a guarded batch.
type guardedStep struct {
	*guarded
	done func(*workload.Client, *core.Completion)
}

func (g *guarded) begin(c *workload.Client) {
	g.submit(c, core.Op{Kind: core.Watch, Watch: &core.WatchOp{Partition: -1}}, func(c *workload.Client, done *core.Completion) {
		if done.Outcome == core.OK {
			id := netsim.Derive(g.driver.run.Plan.Seed, "mixed/lock", uint64(g.number)) | kvop.LeaseBit
			g.lock = core.NewLock(core.LockSpec{Name: g.spec.Lock, Lease: core.LeaseSpec{ID: id, TTL: LockTTL}, Layout: done.Result.Watched.Layout, Try: true})
			g.advance(c)
		}
	})
	g.driver.run.DoneWork()
}

// submit makes an operation a pending call, and calls done when it has completed.
func (g *guarded) submit(c *workload.Client, op core.Op, done func(*workload.Client, *core.Completion)) {
	step := &guardedStep{g, done}
	g.pending++
	g.driver.run.AddWork()
	op.Deadline = c.Deadline()
	c.Begin(step)
	c.Submit(step, op)
}

// advance submits the next operations. It gives up on the lock instead of waiting for a timer.
func (g *guarded) advance(c *workload.Client) {
	now := c.Host.Now()
	switch {
	case g.submitted || g.leaving:
	case g.lock.Held(now):
		g.submitted = true
		op := g.driver.memory.Op(g.spec)
		op.Items = append(op.Items, g.lock.Guard())
		batch := g.driver.track(c, op)
		g.submit(c, op, func(c *workload.Client, done *core.Completion) {
			batch.Complete(c, done)
			g.leave(c)
		})
		if g.spec.UnlockEarly {
			g.leave(c)
		}
	default:
		for _, op := range g.lock.Ops(now) {
			g.submit(c, op, func(c *workload.Client, done *core.Completion) {
				result := &done.Result
				if done.Outcome != core.OK {
					result = nil
				}
				g.lock.Done(c.Host.Now(), op.Tag, result, done.Err)
				g.advance(c)
			})
		}
		if g.pending == 0 {
			g.leave(c)
		}
	}
}

func (g *guarded) leave(c *workload.Client) {
	if op, needed := g.lock.Leave(); needed && !g.leaving {
		g.submit(c, op, func(*workload.Client, *core.Completion) {})
	}
	g.leaving = true
}

// Complete implements workload.Call.
func (s *guardedStep) Complete(c *workload.Client, done *core.Completion) bool {
	s.pending--
	s.done(c, done)
	return true
}

// Abandon implements workload.Call.
func (*guardedStep) Abandon(*workload.Client) {}
