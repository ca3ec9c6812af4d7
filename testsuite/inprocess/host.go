package inprocess

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/env"
)

// host stands between a node and its real event loop. It gives the node the machine's clock, and
// holds up its loop and its jobs.
type host struct {
	env.Host
	process *Process
	ticks   tickCheck
	spins   spinCheck
}

// Now implements env.Clock. It is also where a pause stops the loop, in the middle of a turn.
func (h *host) Now() env.Instant {
	n := h.process.node
	h.pass(anyWork)
	gained, _ := n.clock.read()
	return h.Host.Now().Add(gained + driftMargin)
}

// pass holds up the event loop while there is a brake on it.
func (h *host) pass(work env.Lane) {
	h.ticks.enter()
	defer h.ticks.leave()
	h.process.node.brakes.pass(h.process.alive, work)
}

// WallNow implements env.Clock.
func (h *host) WallNow() int64 {
	gained, offset := h.process.node.clock.read()
	return h.Host.WallNow() + int64(gained+offset)
}

// Arm implements env.Timer.
func (h *host) Arm(at env.Instant) {
	h.ticks.cancel()
	h.countWork()
	if at != env.Never {
		wait := h.process.node.clock.trueDuration(at.Sub(h.Now()))
		at = h.Host.Now().Add(wait)
		h.ticks.expect(h.process, wait)
	}
	h.Host.Arm(at)
}

// SendLate implements env.LateTransport.
func (h *host) SendLate(to env.NodeID, channel env.Channel, size int, encode func(dst []byte) []byte) {
	h.Host.(env.LateTransport).SendLate(to, channel, size, encode)
}

// Submit implements env.Executor.
func (h *host) Submit(lane env.Lane, job env.Job) {
	h.countWork()
	work := lane.Kind()
	if work == env.LaneFlush {
		work = env.LaneSnapshot // The faults of snapshot jobs hit flushes too.
	}
	h.Host.Submit(lane, &slowJob{job, h, work})
}

// slowJob is a job that takes virtual time. Without that, no input could arrive while it runs.
type slowJob struct {
	env.Job
	host *host
	lane env.Lane
}

// Run implements env.Job.
func (j *slowJob) Run() {
	p := j.host.process
	if j.lane != env.LaneWAL && rand.IntN(2) == 0 {
		sleep.For(p.alive, UpTo(p.node.Cluster.Plan.Disk.ApplyJitter))
	}
	p.node.brakes.pass(p.alive, j.lane)
	j.Job.Run()
}

// Done implements env.Job.
func (j *slowJob) Done() {
	j.host.pass(loopInput)
	j.Job.Done()
}

// UpTo returns a random duration of at most d.
func UpTo(d time.Duration) time.Duration { return rand.N(d + 1) }

// Brakes act on a kind of lane, or on one of these.
const (
	// anyWork is the event loop and all lanes.
	anyWork env.Lane = -1 - iota
	// loopInput is the event loop when it receives a finished job.
	loopInput
)

// brake holds up one kind of work, by a delay each time, or until it is released if delay is 0.
type brake struct {
	on       env.Lane
	delay    time.Duration
	released chan struct{}
	hits     atomic.Int64
}

// brakes are the brakes of one machine.
type brakes struct {
	mu   sync.Mutex
	list []*brake
	// lastRelease is when a brake was last released.
	lastRelease time.Time
}

// apply adds a brake.
func (b *brakes) apply(on env.Lane, delay time.Duration) *brake {
	added := &brake{on: on, delay: delay, released: make(chan struct{})}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.list = append(slices.Clip(b.list), added)
	return added
}

func (b *brakes) release(applied *brake) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.list = slices.DeleteFunc(slices.Clone(b.list), func(other *brake) bool { return other == applied })
	b.lastRelease = time.Now()
	close(applied.released)
}

func (b *brakes) all() []*brake {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.list
}

func (b *brakes) applied() bool { return len(b.all()) > 0 }

// appliedSince reports whether there has been a brake at any time since t.
func (b *brakes) appliedSince(t time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.list) > 0 || b.lastRelease.After(t)
}

// pass waits for the brakes on a kind of work, unless the process has ended.
func (b *brakes) pass(alive context.Context, work env.Lane) {
	for _, brake := range b.all() {
		if brake.on != work && brake.on != anyWork || alive.Err() != nil {
			continue
		}
		brake.hits.Add(1)
		var elapsed <-chan time.Time
		if brake.delay > 0 {
			elapsed = time.After(brake.delay)
		}
		select {
		case <-elapsed:
		case <-brake.released:
		case <-alive.Done():
		}
	}
}

// HoldUp delays each job of a lane until release is called. With a delay of 0, the jobs wait for
// that call.
func (n *Node) HoldUp(lane env.Lane, delay time.Duration) (release func()) {
	applied := n.brakes.apply(lane, delay)
	return func() { n.brakes.release(applied) }
}

// HeldUpSince reports whether a fault has paused or slowed the node at any time since t.
func (n *Node) HeldUpSince(t time.Time) bool { return n.brakes.appliedSince(t) }

// driftMargin keeps the readings of a slow monotonic clock positive.
const driftMargin = time.Hour

// clock is how a machine's clocks deviate from virtual time.
type clock struct {
	mu sync.Mutex
	// The clocks had gained gained at the time since, and gain ppm parts per million from then on.
	gained time.Duration
	since  time.Time
	ppm    int64
	// offset moves the wall clock alone.
	offset time.Duration
}

const million = 1_000_000

func (c *clock) read() (gained, offset time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.gainedAt(time.Now()), c.offset
}

func (c *clock) gainedAt(now time.Time) time.Duration {
	return c.gained + time.Duration(float64(now.Sub(c.since))*float64(c.ppm)/million)
}

// trueDuration returns the virtual time in which the clock advances by at least d.
func (c *clock) trueDuration(d time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ppm == 0 || d <= 0 {
		return d
	}
	return time.Duration(float64(d)*million/float64(million+c.ppm)) + time.Microsecond
}

func (c *clock) setDrift(ppm int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	c.gained, c.since, c.ppm = c.gainedAt(now), now, ppm
}

func (c *clock) jump(by time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.offset += by
}
