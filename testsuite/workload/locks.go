package workload

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// LockWatcher sees what clients of locks do. They are numbered from 0, as in the plan.
type LockWatcher interface {
	// LockTaken is called when a client gets a lock. others still hold it, by their clocks.
	LockTaken(client int, token uint64, others []int)
	// LockKept is called while a client relies on the lease of a lock, and LockLost when that ended
	// before the client left. since is the time since the client sent the last renewal that was
	// answered: by its clock, and in truth.
	LockKept(client int, since time.Duration)
	LockLost(client int, since, truly time.Duration)
	// KeptKeyRead is called for each read of a key whose lease the client relied on all the time.
	KeptKeyRead(client int, key string, found bool)
	// GuardedWrite is called for each answer to a guarded write.
	GuardedWrite(refused bool)
}

// lockClient is a client that takes a lock again and again. Like kv/client it is a shell of
// core.Core and core.Lock. It implements env.Program.
type lockClient struct {
	*plan.ClientLock
	shell
	all    *Clients
	number int
	proc   *netsim.Process
	random *rand.Rand
	// layout is nil as long as the client does not know the cluster.
	layout *core.Layout
	// wanted is nil while it wants no lock.
	wanted *wantedLock
	// kept is nil while it keeps no keys.
	kept *keptKeys
	// final: it must get the lock once more, and done: it has.
	final, done bool
	// renewals counts those of its locks.
	renewals int
	// submitted: something was submitted in this turn, and may have to be sent.
	submitted bool
	// last is why it did not get the lock before.
	last string
}

// wantedLock is a lock that a client waits for, or holds.
type wantedLock struct {
	lock *core.Lock
	held bool
	// ops are those of the lock, to be canceled with it.
	ops []core.OpID
	// renewed is when the last answered renewal was sent, by the client's clock and in truth; 0 if
	// there was none.
	renewed, truly env.Instant
}

// lockCall is the tag of an operation of a lock client.
type lockCall struct {
	// of is nil for the request for the layout.
	of  *wantedLock
	tag any
	// renews: it renews the lease. guarded: it is a guarded write.
	renews, guarded bool
	// sent is when it was submitted, by the client's clock and in truth.
	sent, truly env.Instant
}

func (c *Clients) addLocks() {
	for i := range c.plan.ClientLocks {
		l := &lockClient{ClientLock: &c.plan.ClientLocks[i], all: c, number: i, random: netsim.NewStream(c.plan.Seed, "locks", uint64(i)), last: "it has not begun"}
		number := c.plan.Clients + 1 + i
		l.proc = c.world.AddProcess(netsim.FirstClient+env.NodeID(number), func(h env.Host, _ *netsim.Disk) (env.Program, error) {
			l.layout, l.wanted, l.kept = nil, nil, nil
			if err := l.boot(c, number, h); err != nil {
				return nil, err
			}
			l.core.Submit(h.Now(), core.Op{Kind: core.Watch, Watch: &core.WatchOp{Partition: -1}, Tag: &lockCall{}})
			return l, nil
		})
		l.proc.Clock().SetDrift(l.Drift)
		c.locks = append(c.locks, l)
	}
}

// start starts the client at its time, or when a restore lets clients work.
func (l *lockClient) start() {
	l.all.world.After(l.At, func() { l.all.whenReleased(l.restart) })
}

func (l *lockClient) restart() {
	if err := l.proc.Start(); err != nil {
		panic(fmt.Sprintf("workload: client process %d: %v", l.proc.ID(), err))
	}
}

// after calls fn as an input of the client, if it still wants the same lock.
func (l *lockClient) after(d time.Duration, fn func()) {
	wanted := l.wanted
	l.all.world.After(d, func() {
		l.proc.Inject(func(env.Program) {
			if l.wanted == wanted {
				fn()
			}
		})
	})
}

// Receive implements env.Program.
func (l *lockClient) Receive(from env.NodeID, payload []byte) {
	var batch kvpb.ResponseBatch
	if batch.UnmarshalVT(payload) != nil {
		panic("workload: a node sent bytes that do not decode")
	}
	for _, resp := range batch.Responses {
		l.answered(from, resp)
	}
}

// Turn implements env.Program. Like kv/client it passes on results before it looks at the time.
func (l *lockClient) Turn() {
	for l.submitted = true; l.submitted; {
		l.submitted = false
		out := l.core.Output()
		l.send(out.Sends)
		for i := range out.Done {
			l.took(&out.Done[i])
		}
		l.look()
		if w := l.wanted; w != nil {
			for _, op := range w.lock.Ops(l.host.Now()) {
				renews := op.Kind == core.KeepLease || op.Kind == core.Batch && op.Items[0].Kind == core.BeginLease
				w.ops = append(w.ops, l.call(op, &lockCall{of: w, tag: op.Tag, renews: renews}))
				if renews {
					l.mayStop()
				}
			}
		}
		if l.kept != nil {
			l.kept.turn()
		}
	}
	at := l.core.Deadline()
	if l.wanted != nil {
		at = min(at, l.wanted.lock.Deadline())
	}
	if l.kept != nil {
		at = min(at, l.kept.lease.Deadline())
	}
	l.arm(at)
}

func (l *lockClient) call(op core.Op, c *lockCall) core.OpID {
	c.sent, c.truly = l.host.Now(), l.all.world.Now()
	op.Tag = c
	l.submitted = true
	return l.core.Submit(c.sent, op)
}

// mayStop stops the client now and then, until after its lease may have ended.
func (l *lockClient) mayStop() {
	if l.renewals++; l.StopEvery == 0 || l.renewals%l.StopEvery != 0 || l.final {
		return
	}
	l.all.world.After(0, func() {
		if !l.proc.Alive() || l.proc.Paused() {
			return
		}
		l.proc.Pause()
		l.all.world.After(l.TTL/2+time.Duration(l.random.Int64N(int64(l.TTL))), func() {
			if l.proc.Paused() {
				l.proc.Resume()
			}
		})
	})
}

// took takes the result of an operation.
func (l *lockClient) took(d *core.Completion) {
	r, now := &d.Result, l.host.Now()
	if d.Outcome != core.OK {
		r = nil
	}
	c, ofLock := d.Tag.(*lockCall)
	if !ofLock {
		d.Tag.(*keptCall).took(r, d.Err)
		return
	}
	switch {
	case c.of == nil && r == nil:
		panic("workload: a client does not learn the layout of the cluster: " + d.Err.Error())
	case c.of == nil:
		l.layout = &r.Watched.Layout
		l.want()
		l.keep()
	case c.guarded:
		if r != nil {
			l.all.Locks.GuardedWrite(r.ConditionFailed)
		}
	case c.of == l.wanted:
		c.of.lock.Done(now, c.tag, r, d.Err)
		if c.renews && r != nil && !r.ConditionFailed {
			l.renewed(c, now)
		}
	}
}

// renewed notes a renewal that was answered, unless that came too late.
func (l *lockClient) renewed(c *lockCall, now env.Instant) {
	w := c.of
	if w.renewed == 0 || now.Sub(w.renewed) < l.all.plan.Relies(l.TTL) {
		w.renewed, w.truly = c.sent, c.truly
	}
}

// want begins to wait for the lock.
func (l *lockClient) want() {
	if l.done || l.layout == nil {
		return
	}
	l.wanted = &wantedLock{lock: core.NewLock(core.LockSpec{
		Name: l.Name, Layout: *l.layout, Value: strconv.AppendInt(nil, int64(l.number), 10),
		Lease: l.leaseSpec(l.random.Uint64() | 1<<63), Try: l.Try && !l.final,
	})}
	if l.GiveUp > 0 {
		l.after(l.GiveUp, func() {
			if !l.wanted.held && !l.final {
				l.leave()
			}
		})
	}
}

func (l *lockClient) leaseSpec(id uint64) core.LeaseSpec {
	return core.LeaseSpec{ID: id, TTL: l.TTL, MaxClockDrift: int(l.all.plan.Drift())}
}

// holds reports whether the client would act as the holder of the lock if it ran now.
func (l *lockClient) holds() bool {
	return l.proc.Alive() && l.wanted != nil && l.wanted.held && l.wanted.lock.Held(l.host.Now())
}

// look notices that the client got the lock, or lost it.
func (l *lockClient) look() {
	w, now := l.wanted, l.host.Now()
	if w == nil {
		return
	}
	since := now.Sub(w.renewed)
	switch {
	case w.lock.Ended(now):
		if err := w.lock.Err(); !errors.Is(err, core.ErrLeaseLost) && !errors.Is(err, core.ErrLockKeyLost) {
			if l.last = "it failed: " + err.Error(); l.final && strings.Contains(l.last, "holdfast cluster upgrade") {
				l.end() // there are no locks in this cluster
			}
		} else if l.last = "its lease ended"; w.renewed != 0 {
			l.all.Locks.LockLost(l.number, since, l.all.world.Now().Sub(w.truly))
		}
		l.leave()
		return
	case w.renewed != 0:
		l.all.Locks.LockKept(l.number, since)
	}
	if w.held || !w.lock.Held(now) {
		return
	}
	w.held = true
	var others []int
	for _, other := range l.all.locks {
		if other != l && other.Name == l.Name && other.holds() {
			others = append(others, other.number)
		}
	}
	l.all.Locks.LockTaken(l.number, w.lock.Token(), others)
	if l.final {
		l.end()
		l.leave()
		return
	}
	l.after(l.Hold, l.leave)
	l.write()
}

// write writes what the lock guards, again and again until the client leaves. Each write comes a
// while after the client saw that it holds the lock: only the guard tells whether it still does.
func (l *lockClient) write() {
	if l.WriteEvery == 0 {
		return
	}
	w, guard := l.wanted, l.wanted.lock.Guard()
	key := l.layout.Near([]byte(plan.GuardedKey(l.Name)), guard.Key)
	value := strconv.AppendUint(nil, guard.ExpectVersion, 10)
	l.all.world.After(l.WriteEvery, func() {
		l.proc.Inject(func(env.Program) {
			op := core.Op{Kind: core.Batch, Items: []core.Item{guard, {Kind: core.Put, Key: key, Value: value}}}
			op.Deadline = l.host.Now().Add(l.all.plan.Settings.OperationTimeout)
			l.call(op, &lockCall{of: w, guarded: true})
		})
	})
	l.after(l.WriteEvery, l.write)
}

// leastPause comes before another attempt, and failurePause after one that failed: with more at
// once a slow cluster would only work for attempts that were given up.
const (
	leastPause   = 10 * time.Millisecond
	failurePause = 300 * time.Millisecond
)

// leave gives up the lock, or the place in its queue, and plans the next attempt.
func (l *lockClient) leave() {
	w := l.wanted
	l.wanted = nil
	for _, id := range w.ops {
		l.core.Cancel(l.host.Now(), id)
	}
	if op, needed := w.lock.Leave(); needed && l.random.IntN(8) != 0 { // or the client just stops
		op.Deadline = l.host.Now().Add(l.all.plan.Settings.OperationTimeout)
		l.call(op, &lockCall{of: w})
	}
	pause := leastPause
	if !l.final {
		pause += l.Pause
	}
	if !w.held {
		pause += failurePause
	}
	l.after(pause, l.want)
}

// end lets the client want no other lock.
func (l *lockClient) end() {
	l.done, l.kept = true, nil
	l.all.open--
}

// finish makes the client get the lock once more. It gives up one that it holds.
func (l *lockClient) finish() {
	l.all.open++
	l.final = true
	l.proc.Inject(func(env.Program) {
		if l.wanted != nil && l.wanted.held {
			l.leave()
		}
	})
}
