package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/internal/property"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// schedule is a random run of three replicas with clients that write and read anywhere.
type schedule struct {
	*group
	rt     *rapid.T
	writes []*write
	reads  []*read
	origin map[*write]*testNode
	// running are jobs that have run but whose completion has not come yet, by node and lane.
	running map[*testNode]*[env.NumLanes]env.Job
}

func (s *schedule) any(what string) *testNode {
	return s.nodes[rapid.IntRange(0, len(s.nodes)-1).Draw(s.rt, what)]
}

func (s *schedule) step() {
	h := s.any("replica")
	switch rapid.IntRange(0, 14).Draw(s.rt, "step") {
	case 0, 1:
		w := h.put(fmt.Sprint("k", len(s.writes)%3), fmt.Sprint(len(s.writes)))
		s.writes, s.origin[w] = append(s.writes, w), h
	case 2, 3:
		s.reads = append(s.reads, h.get(fmt.Sprint("k", len(s.reads)%3), false))
	case 4:
		s.reads = append(s.reads, h.get("k0", true))
	case 5, 6, 7:
		if len(s.messages) > 0 {
			s.deliver(rapid.IntRange(0, min(5, len(s.messages)-1)).Draw(s.rt, "message"))
		}
		return
	case 8:
		if len(s.messages) > 0 && rapid.IntRange(0, 3).Draw(s.rt, "lose") == 0 {
			s.messages = s.messages[1:]
		}
		return
	case 9:
		if len(h.unsynced) > 0 {
			h.write()
		}
	case 10, 11:
		s.work(h)
	case 12:
		s.now = s.now.Add(10 * time.Millisecond)
		h.r.Tick(s.now)
	case 13:
		if rapid.IntRange(0, 5).Draw(s.rt, "cut") == 0 {
			s.isolated[h.id] = !s.isolated[h.id]
		}
		return
	case 14:
		if rapid.IntRange(0, 2).Draw(s.rt, "timeout") == 0 {
			s.campaign(h.id)
		}
		return
	}
	if rapid.Bool().Draw(s.rt, "turn") {
		h.turn()
	}
}

// work runs a job of the node, or completes one that has run.
func (s *schedule) work(h *testNode) {
	lane := env.LaneApply
	if len(h.jobs[env.LaneFetch]) > 0 || s.running[h][env.LaneFetch] != nil {
		lane = env.LaneFetch
	}
	if job := s.running[h][lane]; job != nil {
		s.running[h][lane] = nil
		job.Done()
		return
	}
	if len(h.jobs[lane]) > 0 {
		job := h.takeJob(lane)
		job.Run()
		s.running[h][lane] = job
	}
}

// heal ends all faults, and lets all requests finish under one leader.
func (s *schedule) heal() {
	clear(s.isolated)
	for _, h := range s.nodes {
		for lane, job := range s.running[h] {
			if job != nil {
				s.running[h][lane] = nil
				job.Done()
			}
		}
		h.turn()
	}
	s.settle()
	best := s.nodes[0]
	for _, h := range s.nodes {
		a, b := h.r.Raft().Status(), best.r.Raft().Status()
		if a.LastTerm > b.LastTerm || a.LastTerm == b.LastTerm && a.LastIndex > b.LastIndex {
			best = h
		}
	}
	l := s.elect(best.id)
	for range 6 {
		s.heartbeat(l.id)
	}
	last := l.put("last", "v")
	l.finishTurn()
	require.NotNil(s.t, last.res)
	s.heartbeat(l.id)
	s.requireConverged()
}

// check verifies each response against the log that was finally committed.
func (s *schedule) check() {
	committed := map[string]raft.Entry{}
	log := s.nodes[0].entries
	for _, e := range log {
		if e.Kind == raft.EntryNormal {
			require.NotContains(s.t, committed, string(e.Data), "an entry is in the log twice")
			committed[string(e.Data)] = e
		}
	}
	for _, w := range s.writes {
		require.Equal(s.t, 1, w.ends, "REP-6: %s", w.name)
		e, is := committed[string(w.payload)]
		switch {
		case w.res != nil:
			require.True(s.t, is && w.res.Index == e.Index && w.res.Term == e.Term, "REP-3: %s", w.name)
		case w.drop == Unknown:
			require.True(s.t, s.origin[w].proposed[string(w.payload)], "%s was never appended, so its outcome is known", w.name)
		default:
			require.Equal(s.t, NotLeader, w.drop)
			require.False(s.t, is, "REP-4: %s was reported as not applied, but was applied", w.name)
		}
	}
	for _, rd := range s.reads {
		require.Equal(s.t, 1, rd.ends, "REP-6: %s", rd.name)
		if rd.drop != 0 {
			require.Equal(s.t, NotLeader, rd.drop)
			continue
		}
		require.GreaterOrEqual(s.t, rd.ranAt, rd.floor, "REP-5: %s misses what was committed before it", rd.name)
		require.Equal(s.t, rd.ranAt, rd.doneAt)
		require.Equal(s.t, newest(log[:rd.ranAt], rd.key), rd.value.Version, "%s at %d", rd.name, rd.ranAt)
	}
}

// newest returns the index of the last entry that writes the key.
func newest(log []raft.Entry, key string) uint64 {
	for i := len(log) - 1; i >= 0; i-- {
		c, err := machine.DecodeCommand(log[i].Data)
		if log[i].Kind == raft.EntryNormal && err == nil && string(c.Ops[0].Key) == key {
			return log[i].Index
		}
	}
	return 0
}

// Goal: REP-1 to REP-6 in any order of events: each request ends once and truthfully, and no read
// is stale. Method: random messages, losses, jobs and elections; the final log decides. All
// outcomes must occur.
func TestResponsesAreTrueUnderAnySchedule(t *testing.T) {
	seen := map[string]int{}
	property.Check(t, func(rt *rapid.T) {
		cache := rapid.SampledFrom([]int{1, 1 << 20}).Draw(rt, "cache")
		g := newGroup(rt, 3, func(c *Config) { c.Raft.MaxCacheBytes, c.MaxApplyBytes = cache, 200 })
		s := &schedule{group: g, rt: rt, origin: map[*write]*testNode{}, running: map[*testNode]*[env.NumLanes]env.Job{}}
		for _, h := range g.nodes {
			s.running[h] = &[env.NumLanes]env.Job{}
		}
		g.elect(raft.ReplicaID(rapid.IntRange(1, 3).Draw(rt, "first leader")))
		for range rapid.IntRange(20, 250).Draw(rt, "steps") {
			s.step()
		}
		s.heal()
		s.check()
		for _, w := range s.writes {
			seen[fmt.Sprint("write ", w.drop)]++
		}
		for _, rd := range s.reads {
			seen[fmt.Sprint("read ", rd.drop)]++
		}
	})
	for _, outcome := range []string{
		fmt.Sprint("write ", 0), fmt.Sprint("write ", NotLeader), fmt.Sprint("write ", Unknown), fmt.Sprint("read ", 0), fmt.Sprint("read ", NotLeader),
	} {
		require.Positive(t, seen[outcome], "%s never came up", outcome)
	}
}
