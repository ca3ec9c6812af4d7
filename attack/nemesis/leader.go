package nemesis

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/course"
	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

const (
	// leaderPoll is the time between two queries for the leader by a step that needs it.
	leaderPoll = 200 * time.Millisecond
	// leaderWatch is the time between two queries for the record of the run.
	leaderWatch = 500 * time.Millisecond
)

// leaders has the last known leaders, and records the changes.
type leaders struct {
	course *course.Course

	mu      sync.Mutex
	ids     []uint64
	changes int
}

// notePrimaries records the nodes that take writes, and the number of failovers so far.
func (l *leaders) notePrimaries(ids []uint64, failovers int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.changes = failovers
	l.replace(ids)
}

// noteLeader records the only leader.
func (l *leaders) noteLeader(id uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.ids) > 0 && l.ids[0] != id {
		l.changes++
	}
	l.replace([]uint64{id})
}

// replace requires mu.
func (l *leaders) replace(ids []uint64) {
	for _, old := range l.ids {
		if !slices.Contains(ids, old) {
			l.course.Add(events.Event{Kind: events.Role, Node: int(old)})
		}
	}
	for _, id := range ids {
		l.course.Lead(int(id))
	}
	l.ids = ids
}

// known returns the leaders, and the number of failovers so far.
func (l *leaders) known() (ids []uint64, changes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ids, l.changes
}

// followLeaders keeps the leaders of a reactive plan up to date, until stop is called.
func (in *injector) followLeaders(ctx context.Context) (stop func()) {
	if !in.plan.Reactive {
		return func() {}
	}
	if id := in.target.FirstLeader; id != 0 {
		in.leaders.noteLeader(id)
	}
	polling, cancel := context.WithCancel(ctx)
	var poller sync.WaitGroup
	poller.Go(func() {
		for more := true; more; more = sleep.For(polling, leaderWatch) {
			_, _ = in.queryLeader(polling) // The steps that need the leader report the errors.
		}
	})
	return func() {
		cancel()
		poller.Wait()
		_, _ = in.queryLeader(ctx)
	}
}

// queryLeader returns a leader, or 0. Without Target.Leader, that is a node that takes the writes.
func (in *injector) queryLeader(ctx context.Context) (uint64, error) {
	if in.target.Leader == nil {
		primaries, failovers := in.target.Service.Primaries()
		in.leaders.notePrimaries(primaries, failovers)
		if len(primaries) == 0 {
			return 0, nil
		}
		return primaries[0], nil
	}
	// An isolated node does not answer, or still regards itself as the leader.
	ask := in.target.Nodes.Running()
	if healthy := slices.DeleteFunc(slices.Clone(ask), in.x.troubled); len(healthy) > 0 {
		ask = healthy
	}
	id, err := in.target.Leader(ctx, ask)
	if err == nil && id != 0 && id <= uint64(in.plan.Nodes) {
		in.leaders.noteLeader(id)
	}
	return id, err
}

// aimAtLeader replaces the nodes of a step with the leader, if the step asks for that. It reports
// whether the step can begin.
func (in *injector) aimAtLeader(s *Step) bool {
	if !s.Leader {
		return true
	}
	s.Leader = false
	if in.target.Leader == nil && !in.plan.Reactive {
		return true // Check has made sure that the step has a substitute.
	}
	// A query that has worked before may fail for a moment, as it does on a busy machine.
	last, _ := in.leaders.known()
	hadLeader := in.plan.Reactive && in.target.Leader != nil && len(last) > 0
	id, err := in.findLeader(in.lasts, len(s.Nodes) == 0 || hadLeader)
	switch {
	case in.lasts.Err() != nil:
		return false
	case id > uint64(in.plan.Nodes):
		return in.x.Try("finding the leader", fmt.Errorf("there is no node %d", id))
	case id != 0:
		in.sawLeader.Store(true)
		s.Leader, s.Nodes = true, []uint64{id}
		if !in.plan.Faults[s.Fault].instant() {
			in.logf(s.Kind, "the leader is node %d", id)
		}
	case hadLeader:
		last, _ = in.leaders.known()
		s.Leader, s.Nodes = true, last
		in.logf(s.Kind, "no node names a leader; the last one was node %d", last[0])
	case len(s.Nodes) > 0 && err != nil:
		in.logf(s.Kind, "choosing a node at random, because the leader was not found: %v", err)
	case len(s.Nodes) > 0 && in.target.Leader != nil:
		in.logf(s.Kind, "choosing a node at random, because no node names a leader")
	case len(s.Nodes) > 0:
	case err != nil && !in.sawLeader.Load():
		// A query that has worked before probably fails because of the faults.
		in.x.Try("finding the leader", err)
	default:
		in.logf(s.Kind, "skipped, because there is no leader")
	}
	return len(s.Nodes) > 0
}

// findLeader queries the leader, repeatedly if insist is set. Without a leader it returns 0, and
// the error of the last query that was not cut short.
func (in *injector) findLeader(ctx context.Context, insist bool) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	var last error
	for {
		id, err := in.queryLeader(ctx)
		if err == nil && id != 0 {
			return id, nil
		}
		if ctx.Err() == nil {
			last = err
		}
		if !insist || !sleep.For(ctx, leaderPoll) {
			return 0, last
		}
	}
}
