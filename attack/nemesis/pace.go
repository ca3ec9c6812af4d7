package nemesis

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// This file makes the faults of a reactive plan wait for the cluster (NEMESIS-6).

const (
	// DefaultPatience is the default of Plan.Patience. Most servers fail over within 10 to 30 s.
	DefaultPatience = 40 * time.Second
	// maxOvertime bounds the time by which the waits of the first round prolong the later rounds.
	maxOvertime = 30 * time.Second
	// farBehind is a number of writes that is beyond what common servers keep for a slow replica. A
	// long absence lasts until the node has missed them, if that takes at most longestAbsence.
	farBehind      = 7000
	longestAbsence = 90 * time.Second
	// reactionPoll is the time between two looks at the cluster during a wait.
	reactionPoll = 20 * time.Millisecond
)

// The counters of a reactive plan.
const (
	CounterFailovers       = "failovers"
	counterWritesAfterward = "runs with a write acknowledged after the first fault"
)

// pace is the state of the waits.
type pace struct {
	// floor is taken by a fault that waits for a failover or is long. A second isolated node could
	// keep the cluster from making progress, so other such faults do not begin meanwhile.
	floor chan struct{}

	mu       sync.Mutex
	overtime time.Duration
	// hits counts, for each fault, the injections that have hit a node that takes writes.
	hits map[int]int
	// firstFault is when the first fault began that another node could have made up for.
	firstFault time.Time
	// slowest is the longest wait for a failover. inVain is set if one has never ended.
	slowest time.Duration
	inVain  bool
	// lost has the nodes for whose rejoin nobody waits any more.
	lost map[uint64]bool
}

func newPace() *pace {
	return &pace{floor: make(chan struct{}, 1), hits: map[int]int{}, lost: map[uint64]bool{}}
}

func (p *pace) locked(do func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	do()
}

func (p *pace) extend(late time.Duration) {
	p.locked(func() { p.overtime = max(p.overtime, min(late, maxOvertime)) })
}

func (p *pace) noteFault() {
	p.locked(func() {
		if p.firstFault.IsZero() {
			p.firstFault = time.Now()
		}
	})
}

// awaitEnd waits until the time for faults is up. A reactive plan and a script also complete their
// first round.
func (in *injector) awaitEnd(firstRounds *sync.WaitGroup) {
	if in.plan.Reactive || in.plan.Script != nil {
		firstRounds.Wait()
	}
	end := in.plan.For
	in.pace.locked(func() { end += in.pace.overtime })
	sleep.For(in.lasts, end-in.x.Elapsed())
}

// await waits until a condition holds, and reports whether it does.
func await(ctx context.Context, limit time.Duration, holds func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !holds() {
		if !sleep.For(ctx, reactionPoll) {
			return false
		}
	}
	return true
}

// performWhenReady carries out a step once the cluster is ready for it. It returns the time that
// the step has spent waiting for the cluster.
func (in *injector) performWhenReady(ctx context.Context, s Step) (waited time.Duration) {
	began := in.x.Elapsed()
	takesNodes := s.Kind.track() == Kill
	if takesNodes || s.Kind == Partition && s.First {
		in.awaitRejoin(s)
	}
	leaveFloor := func() {}
	if takesNodes || s.Kind == Partition {
		select {
		case in.pace.floor <- struct{}{}:
			leaveFloor = sync.OnceFunc(func() { <-in.pace.floor })
			defer leaveFloor()
		case <-in.lasts.Done():
		}
	}
	if !in.aimAtLeader(&s) {
		return 0
	}
	s.Held = in.shouldHold(s)
	if !s.Held && !s.Long {
		leaveFloor()
		waited = in.x.Elapsed() - began
	}
	in.perform(ctx, s)
	if s.Held || s.Long {
		waited = max(0, in.x.Elapsed()-began-s.For)
	}
	return waited
}

// awaitRejoin waits until a step would not leave more nodes down than the cluster tolerates. A node
// that has been restarted counts as down until it serves.
func (in *injector) awaitRejoin(s Step) {
	var missing []uint64
	ready := func() bool {
		missing = in.rejoining()
		if s.Leader { // Its node is not known yet, but is one that serves.
			return len(missing) < max(1, in.plan.Tolerates)
		}
		missing = slices.DeleteFunc(missing, func(id uint64) bool { return slices.Contains(s.Nodes, id) })
		return len(missing) == 0 || len(missing)+len(s.Nodes) <= in.plan.Tolerates
	}
	if !await(in.lasts, in.plan.Patience, ready) && in.lasts.Err() == nil {
		in.logf(s.Kind, "%s not back after %v, and the faults go on", are(missing), in.plan.Patience)
		in.pace.locked(func() {
			for _, id := range missing {
				in.pace.lost[id] = true
			}
		})
	}
}

// rejoining returns the nodes that are expected to serve again soon.
func (in *injector) rejoining() []uint64 {
	ids := in.target.Service.Rejoining()
	in.pace.locked(func() {
		for id := range in.pace.lost {
			if !slices.Contains(ids, id) {
				delete(in.pace.lost, id)
			}
		}
		ids = slices.DeleteFunc(ids, func(id uint64) bool { return in.pace.lost[id] })
	})
	return ids
}

// shouldHold chooses every second injection of a fault that isolates a node that takes writes.
func (in *injector) shouldHold(s Step) (hold bool) {
	leaders, _ := in.leaders.known()
	hitsWriter := len(leaders) == 0 || slices.ContainsFunc(s.Nodes, func(id uint64) bool { return slices.Contains(leaders, id) })
	if !hitsWriter || in.plan.Faults[s.Fault].For != 0 || s.Long || !in.plan.mayFailOver(s) {
		return false
	}
	in.pace.locked(func() {
		in.pace.hits[s.Fault]++
		hold = in.pace.hits[s.Fault]%2 == 1 && !in.pace.inVain
	})
	return hold
}

// hold waits for the cluster if the step, which has just begun, is held or long. The duration of
// the step follows.
func (in *injector) hold(s Step) {
	switch {
	case s.Held:
		in.awaitFailover(s, time.Now())
	case s.Long:
		before := in.target.Service.Writes()
		in.wait(longAbsence)
		missed := func() int { return in.target.Service.Writes() - before }
		if withinReach := missed()*int(longestAbsence/longAbsence) >= farBehind; withinReach {
			await(in.lasts, longestAbsence-longAbsence, func() bool { return missed() >= farBehind })
		}
	}
}

// awaitFailover waits until another node has acknowledged a write in place of the nodes of a step.
// A new leader would not be enough, since it may not accept writes yet.
func (in *injector) awaitFailover(s Step, since time.Time) {
	tookOver := await(in.lasts, in.plan.Patience, func() bool { return in.target.Service.TookOver(s.Nodes, since) })
	waited := time.Since(since)
	switch {
	case tookOver:
		in.logf(s.Kind, "another node has acknowledged a write after %.1f s", waited.Seconds())
		in.pace.locked(func() { in.pace.slowest = max(in.pace.slowest, waited) })
	case in.lasts.Err() == nil:
		in.logf(s.Kind, "no other node has acknowledged a write within %v", in.plan.Patience)
		// A cluster that has never failed over is not waited for again.
		in.pace.locked(func() { in.pace.inVain = in.pace.slowest == 0 })
	}
}

// awaitAftermath lets the clients go on for a moment after the faults, until the cluster works
// again. A steady load measures that by itself.
func (in *injector) awaitAftermath(ctx context.Context) {
	first := in.pace.firstFault
	if in.plan.Reactive && in.target.Load == nil && !first.IsZero() && len(in.x.Errors()) == 0 {
		await(ctx, min(in.plan.Patience, 3*searchTime), func() bool { return in.target.Service.TookOver(nil, first) })
	}
}

// reportFailovers counts the failovers. If the faults should have caused one, it requires one.
func (in *injector) reportFailovers(r *Report) {
	if !in.plan.Reactive {
		return
	}
	leaders, changes := in.leaders.known()
	first := in.pace.firstFault
	r.Case.Evidence.Add(CounterFailovers, int64(changes))
	switch {
	case changes > 0 && in.pace.slowest > 0:
		r.Failovers = fmt.Sprintf("%d; the slowest that a fault waited for took %.1f s", changes, in.pace.slowest.Seconds())
	case changes > 0:
		r.Failovers = fmt.Sprint(changes)
	case first.IsZero():
		r.Failovers = "none, since no fault isolated a minority of the nodes: add partition, pause or kill"
	case len(leaders) == 0:
		r.Failovers = "not known, since every node accepts writes: if the cluster has a leader, add the setting leader"
	case in.pace.inVain:
		r.Failovers = fmt.Sprintf("none, although a fault waited %v for one: if the cluster needs longer, raise patience", in.plan.Patience)
	default:
		r.Failovers = "none, since no fault isolated the leader for long enough: remove `for` and `nodes` from a partition, pause or kill"
	}
	if first.IsZero() {
		return
	}
	if in.target.Service.TookOver(nil, first) {
		r.Case.Evidence.Add(counterWritesAfterward, 1)
	}
	r.Case.Requirements = append(r.Case.Requirements, verdict.Requirement{
		Counter: counterWritesAfterward, Because: "a cluster that acknowledges nothing during the faults has nothing to lose in them",
	})
	if in.plan.RequireFailover {
		r.Case.Requirements = append(r.Case.Requirements, verdict.Requirement{
			Counter: CounterFailovers, Because: "the test has the setting leader, and there was " + r.Failovers,
		})
	}
}
