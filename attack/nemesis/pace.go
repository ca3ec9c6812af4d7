package nemesis

import (
	"context"
	"slices"
	"sync"
	"time"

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
	// deathPoll is the time between two looks at whether any node is left.
	deathPoll = 200 * time.Millisecond
)

// pace is the state of the waits.
type pace struct {
	// floor is taken by a fault that waits for a failover or is long. A second isolated node could
	// keep the cluster from making progress, so other such faults do not begin meanwhile.
	floor chan struct{}

	mu       sync.Mutex
	overtime time.Duration
	// waited is set for a fault whose last injection on a leader has waited for a failover.
	waited map[int]bool
	// firstFault is when the first fault began that another node could have made up for.
	firstFault time.Time
	// takeovers counts the waits for a failover that ended after keys had been unavailable, and
	// slowest is the longest wait that ended. inVain describes a wait that ran out before any
	// takeover.
	takeovers int
	slowest   time.Duration
	inVain    string
	// lost has the nodes for whose rejoin nobody waits any more.
	lost map[uint64]bool
}

func newPace() *pace {
	return &pace{floor: make(chan struct{}, 1), waited: map[int]bool{}, lost: map[uint64]bool{}}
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

// stopIfDead ends the faults once all nodes have died, and returns when the faults have ended.
func (in *injector) stopIfDead() {
	for in.target.Service != nil && sleep.For(in.lasts, deathPoll) {
		if in.target.Service.Dead() {
			in.logf("heal", "all nodes have exited, so the faults end")
			in.stop()
		}
	}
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
	// A cluster that lacks another node may be unable to fail over, through no fault of its own.
	if in.mayHold(s) {
		in.awaitNodes(s, in.awayOrRejoining)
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
func (in *injector) awaitRejoin(s Step) { in.awaitNodes(s, in.rejoining) }

// awaitNodes waits until the cluster tolerates a step together with the nodes that are absent.
func (in *injector) awaitNodes(s Step, absent func() []uint64) {
	var missing []uint64
	ready := func() bool {
		missing = absent()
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

// awayOrRejoining adds to rejoining the nodes that an active fault isolates.
func (in *injector) awayOrRejoining() []uint64 {
	rejoining := in.rejoining()
	return slices.DeleteFunc(nodeIDs(in.plan.Nodes), func(id uint64) bool { return !in.x.troubled(id) && !slices.Contains(rejoining, id) })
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

// hold waits for the cluster if the step, which has just begun, is held or long. The duration of
// the step follows.
func (in *injector) hold(s Step) {
	switch {
	case s.Held:
		in.awaitFailover(s, time.Now())
		if s.released != nil {
			s.released()
		}
	case s.Long:
		before := in.target.Service.Writes()
		in.wait(longAbsence)
		missed := func() int { return in.target.Service.Writes() - before }
		if withinReach := missed()*int(longestAbsence/longAbsence) >= farBehind; withinReach {
			await(in.lasts, longestAbsence-longAbsence, func() bool { return missed() >= farBehind })
		}
	}
}
