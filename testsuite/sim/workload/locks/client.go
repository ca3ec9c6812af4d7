package locks

import (
	"errors"
	"math"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload"
)

// lockClient acquires a lock repeatedly. Like kv/client, it is a shell around core.Core and
// core.Lock. It implements env.Program.
type lockClient struct {
	Client
	workload.Shell
	driver *driver
	run    *workload.Run
	// index is the client's position among the lock clients.
	index  int
	proc   *netsim.Process
	random *rand.Rand
	// layout is nil until the client has learned the layout of the cluster.
	layout *core.Layout
	// wanted is nil while the client neither waits for the lock nor holds it.
	wanted *wantedLock
	// leased is nil while the client has no leased keys.
	leased *leasedKeys
	// final is set when the client must acquire the lock one last time, and done when it has.
	final, done bool
	// renewals counts the renewals of the lock's lease, and acquisitions how often it got the lock.
	renewals, acquisitions int
	// submitted is set if an operation was submitted in this turn and may have to be sent.
	submitted bool
	// lastFailure describes why the previous attempt did not get the lock.
	lastFailure string
}

// wantedLock is a lock that a client waits for, or holds.
type wantedLock struct {
	lock *core.Lock
	// evicted is set once an operator may have deleted or overwritten the holder's key.
	held, evicted bool
	// value is the value of the client's key in the queue, and partition is the queue's partition.
	value     []byte
	partition uint64
	// failures counts the lock's operations that have failed.
	failures int
	// ops are the lock's operations, which are canceled when the client leaves.
	ops []core.OpID
	// renewed and trueRenewed are when the last acknowledged renewal was sent, by the client's
	// clock and in true time. They are 0 before the first one.
	renewed, trueRenewed env.Instant
}

// lockCall is the tag of an operation of a lock client.
type lockCall struct {
	// of is nil if the operation asks for the layout.
	of   *wantedLock
	tag  any
	kind core.Kind
	// renews is set for a renewal of the lease, guarded for a guarded write, and evicts for the
	// operation of an operator.
	renews, guarded, evicts bool
	// checks is set if the lock was held when it asked for the operation. failures is the value of
	// wantedLock.failures at that time.
	checks   bool
	failures int
	// sent and trueSent are when the operation was submitted, by the client's clock and in true
	// time.
	sent, trueSent env.Instant
}

// number returns the client's number in the plan.
func (l *lockClient) number() int { return l.driver.checker.firstClient + l.index }

// boot starts a new incarnation, which first asks for the layout of the cluster.
func (l *lockClient) boot(h env.Host) error {
	l.layout, l.wanted, l.leased = nil, nil, nil
	if err := l.Boot(l.run, l.number(), h); err != nil {
		return err
	}
	l.Core.Submit(h.Now(), core.Op{Kind: core.Watch, Watch: &core.WatchOp{Partition: -1}, Tag: &lockCall{}})
	return nil
}

// report reports a violation, unless it is the zero value.
func (l *lockClient) report(v violation) {
	if v.aspect != "" {
		l.run.Oracle.Check(verdict.Violationf(Oracle, v.aspect, "client %d, lock %q: %s", l.number(), l.Name, v.message))
	}
}

// after calls fn as an input of the client after a delay, unless l.wanted has changed by then.
func (l *lockClient) after(d time.Duration, fn func()) {
	wanted := l.wanted
	l.later(d, func() {
		if l.wanted == wanted {
			fn()
		}
	})
}

// Turn implements env.Program. Like kv/client, it processes results before it checks for expiry.
func (l *lockClient) Turn() {
	for l.submitted = true; l.submitted; {
		l.submitted = false
		out := l.Core.Output()
		l.send(out.Sends)
		l.Completed(out.Done)
		for i := range out.Done {
			l.complete(&out.Done[i])
		}
		l.observe()
		if w := l.wanted; w != nil {
			for _, op := range w.lock.Ops(l.Host.Now()) {
				renews := op.Kind == core.KeepLease || op.Kind == core.Batch && op.Items[0].Kind == core.BeginLease
				if renews && len(op.Items) > 1 {
					w.value = op.Items[1].Value
				}
				if watch := op.Watch; watch != nil && w.lock.Blocked() {
					state, _ := l.run.Oracle.History(w.partition).StateAt(watch.After)
					l.report(lostWakeUp(state, watch.Keys, w.lock.Guard().Key))
				}
				c := &lockCall{of: w, tag: op.Tag, kind: op.Kind, renews: renews, checks: w.held, failures: w.failures}
				w.ops = append(w.ops, l.call(op, c))
				if renews {
					l.maybePause()
				}
			}
		}
		if l.leased != nil {
			l.leased.turn()
		}
	}
	at := l.Core.Deadline()
	if l.wanted != nil {
		at = min(at, l.wanted.lock.Deadline())
	}
	if l.leased != nil {
		at = min(at, l.leased.lease.Deadline())
	}
	l.Arm(at)
}

func (l *lockClient) call(op core.Op, c *lockCall) core.OpID {
	c.sent, c.trueSent = l.Host.Now(), l.run.World.Now()
	op.Tag = c
	l.submitted = true
	return l.Core.Submit(c.sent, op)
}

// maybePause occasionally pauses the process for so long that its lease may expire.
func (l *lockClient) maybePause() {
	l.renewals++
	if l.StopEvery == 0 || l.renewals%l.StopEvery != 0 || l.final {
		return
	}
	l.run.World.After(0, func() {
		if !l.proc.Alive() || l.proc.Paused() {
			return
		}
		l.proc.Pause()
		l.run.World.After(l.TTL/2+time.Duration(l.random.Int64N(int64(l.TTL))), func() {
			if l.proc.Paused() {
				l.proc.Resume()
			}
		})
	})
}

// complete handles the completion of an operation.
func (l *lockClient) complete(d *core.Completion) {
	r, now := &d.Result, l.Host.Now()
	if d.Outcome != core.OK {
		r = nil
	}
	if read, ofHolder := d.Tag.(*holderCall); ofHolder {
		read.complete(r)
		return
	}
	c, ofLock := d.Tag.(*lockCall)
	if !ofLock {
		d.Tag.(*leasedCall).complete(r, d.Err)
		return
	}
	switch {
	case c.of == nil && r == nil:
		panic("workload: a lock client cannot learn the layout of the cluster: " + d.Err.Error())
	case c.of == nil:
		l.layout = &r.Watched.Layout
		l.want()
		l.leaseKeys()
	case c.evicts:
	case c.guarded:
		if r != nil {
			l.countGuardedWrite(r.ConditionFailed)
		}
	case c.of == l.wanted:
		c.of.lock.Done(now, c.tag, r, d.Err)
		l.checkNotified(c, r)
		if c.renews && r != nil && !r.ConditionFailed {
			c.of.partition = r.Partition
			l.renewed(c, now)
		}
	}
}

func (l *lockClient) countGuardedWrite(rejected bool) {
	counter := "guarded writes"
	if rejected {
		counter = "guarded writes refused"
	}
	l.run.Oracle.Count(counter, 1)
}

// deadline returns the deadline of an operation that starts now.
func (l *lockClient) deadline() env.Instant {
	return l.Host.Now().Add(l.run.Plan.Settings.OperationTimeout)
}

// renewed records an acknowledged renewal, unless the response came too late.
func (l *lockClient) renewed(c *lockCall, now env.Instant) {
	w := c.of
	if w.renewed == 0 || now.Sub(w.renewed) < safeTTL(l.TTL, l.driver.checker.drift) {
		w.renewed, w.trueRenewed = c.sent, c.trueSent
	}
}

// want starts to wait for the lock.
func (l *lockClient) want() {
	if l.done || l.layout == nil {
		return
	}
	l.wanted = &wantedLock{lock: core.NewLock(core.LockSpec{
		Name: l.Name, Layout: *l.layout, Value: strconv.AppendInt(nil, int64(l.index), 10),
		Lease: l.leaseSpec(l.random.Uint64() | 1<<63), Try: l.Try && !l.final, Lookahead: l.Lookahead,
	})}
	if l.ReadsHolder {
		(&holderCall{client: l, read: core.NewHolderRead(l.Name)}).submit()
	}
	if l.GiveUp > 0 {
		l.after(l.GiveUp, func() {
			if !l.wanted.held && !l.final {
				l.leave()
			}
		})
	}
}

func (l *lockClient) leaseSpec(id uint64) core.LeaseSpec {
	return core.LeaseSpec{ID: id, TTL: l.TTL, MaxClockDrift: int(l.driver.checker.drift)}
}

// holds reports whether the client would act as the holder of the lock if it ran now.
// After an eviction, the next holder may overlap with it.
func (l *lockClient) holds() bool {
	return l.proc.Alive() && l.wanted != nil && l.wanted.held && !l.wanted.evicted && l.wanted.lock.Held(l.Host.Now())
}

// observe detects that the client has acquired or lost the lock, and checks that.
func (l *lockClient) observe() {
	w, now := l.wanted, l.Host.Now()
	if w == nil {
		return
	}
	since := now.Sub(w.renewed)
	switch {
	case w.lock.Ended(now):
		if !w.held {
			l.report(gaveUp(w.lock.Err()))
		}
		if err := w.lock.Err(); !errors.Is(err, core.ErrLeaseLost) && !errors.Is(err, core.ErrLockKeyLost) {
			l.lastFailure = "it failed: " + err.Error()
			if l.final && needsUpgrade(err) {
				l.end() // this cluster does not support locks
			}
		} else {
			l.lastFailure = "its lease expired"
			if w.renewed != 0 && !w.evicted {
				l.run.Oracle.Count("locks lost", 1)
				l.report(l.driver.checker.lost(l.index, since, l.run.World.Now().Sub(w.trueRenewed)))
			}
		}
		l.leave()
		return
	case w.renewed != 0:
		l.report(l.driver.checker.kept(l.index, since))
	}
	if w.held || !w.lock.Held(now) {
		return
	}
	w.held = true
	var others []int
	for _, other := range l.driver.clients {
		if other != l && other.Name == l.Name && other.holds() {
			others = append(others, other.index)
		}
	}
	l.run.Oracle.Count("locks taken", 1)
	l.report(l.driver.checker.acquired(l.index, w.lock.Token(), others))
	l.report(outOfTurn(l.queueAt(w.partition, math.MaxUint64), w.lock.Token()))
	if l.final {
		l.end()
		l.leave()
		return
	}
	l.after(l.Hold, l.leave)
	l.maybeEvict()
	l.write()
}

// write writes the guarded key repeatedly until the client leaves. Each write is sent a while after
// the client saw that it holds the lock, so only the guard can establish that it still does.
func (l *lockClient) write() {
	if l.WriteEvery == 0 {
		return
	}
	w, guard := l.wanted, l.wanted.lock.Guard()
	key := l.layout.Near([]byte(guardedKey(l.Name)), guard.Key)
	value := strconv.AppendUint(nil, guard.ExpectVersion, 10)
	l.later(l.WriteEvery, func() {
		op := core.Op{Kind: core.Batch, Items: []core.Item{guard, {Kind: core.Put, Key: key, Value: value}}}
		op.Deadline = l.deadline()
		l.call(op, &lockCall{of: w, guarded: true})
	})
	l.after(l.WriteEvery, l.write)
}

// minPause precedes every attempt, and failurePause is added after a failed one. Without them, a
// slow cluster would spend all its time on attempts that were already given up.
const (
	minPause     = 10 * time.Millisecond
	failurePause = 300 * time.Millisecond
)

// leave releases the lock or the place in its queue, and schedules the next attempt.
func (l *lockClient) leave() {
	w := l.wanted
	l.wanted = nil
	for _, id := range w.ops {
		l.Core.Cancel(l.Host.Now(), id)
	}
	if op, needed := w.lock.Leave(); needed && l.random.IntN(8) != 0 { // otherwise the client just stops renewing
		op.Deadline = l.deadline()
		l.call(op, &lockCall{of: w})
	}
	pause := minPause
	if !l.final {
		pause += l.Pause
	}
	if !w.held {
		pause += failurePause
	}
	l.after(pause, l.want)
}

// end stops the client from acquiring the lock again.
func (l *lockClient) end() {
	l.done, l.leased = true, nil
	l.run.DoneWork()
}

// finish makes the client acquire the lock one last time. If it holds the lock, it releases it
// first.
func (l *lockClient) finish() {
	l.run.AddWork()
	l.final = true
	l.proc.Inject(func(env.Program) {
		if l.wanted != nil && l.wanted.held {
			l.leave()
		}
	})
}

// needsUpgrade reports whether a request was rejected because the cluster's feature level is too
// low.
func needsUpgrade(err error) bool {
	var e *core.Error
	return errors.As(err, &e) && e.Rejection == kvpb.Reason_FEATURE_LEVEL_TOO_LOW
}
