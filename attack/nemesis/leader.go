package nemesis

import (
	"context"
	"fmt"
	"maps"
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

// leaders has the last known leader of each shard, and records the changes.
type leaders struct {
	course *course.Course

	mu      sync.Mutex
	byShard map[int]uint64
	changes int
}

func (l *leaders) note(found map[int]uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byShard == nil {
		l.byShard = map[int]uint64{}
	}
	for shard, id := range found {
		old := l.byShard[shard]
		if old != id && old != 0 {
			l.changes++
			l.course.Add(events.Event{Kind: events.Role, Node: int(old)})
		}
		l.byShard[shard] = id
		l.course.Lead(int(id))
	}
}

// known returns the leaders in ascending order, and the number of changes so far.
func (l *leaders) known() (ids []uint64, changes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Values(l.byShard)), l.changes
}

// followLeaders keeps the leaders of a reactive plan up to date, until stop is called.
func (in *injector) followLeaders(ctx context.Context) (stop func()) {
	if !in.plan.Reactive {
		return func() {}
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
		primaries := in.target.Service.Primaries()
		in.leaders.note(primaries)
		for _, id := range primaries {
			return id, nil
		}
		return 0, nil
	}
	// An isolated node does not answer, or still regards itself as the leader.
	ask := in.target.Nodes.Running()
	if healthy := slices.DeleteFunc(slices.Clone(ask), in.x.troubled); len(healthy) > 0 {
		ask = healthy
	}
	id, err := in.target.Leader(ctx, ask)
	if err == nil && id != 0 && id <= uint64(in.plan.Nodes) {
		in.leaders.note(map[int]uint64{0: id})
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
	id, err := in.findLeader(in.lasts, len(s.Nodes) == 0)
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
