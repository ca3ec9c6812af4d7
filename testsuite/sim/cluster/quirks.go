package cluster

import (
	"math/rand/v2"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Quirk names something that kv/env permits but that rarely happens by itself.
type Quirk string

// The quirks, as the evidence names them.
const (
	SpareTick Quirk = "spare tick"
	LateTick  Quirk = "late tick"
	LateDone  Quirk = "late end of a job"
	FullQueue Quirk = "full queue"
	Crowd     Quirk = "crowded turn"
	// Refusal and FalseRefusal are reports that a node refuses connections.
	Refusal      Quirk = "refused connection"
	FalseRefusal Quirk = "false report of a refused connection"
	// Echo and Straggler are messages that arrive long after they were sent.
	Echo      Quirk = "echo of an old message"
	Straggler Quirk = "straggling message"
	SlowFetch Quirk = "slow read of the log"
)

// Counter is the name of the counter of how often the quirk happened.
func (q Quirk) Counter() string { return "quirk " + string(q) + " took effect" }

// AllQuirks lists the quirks in a fixed order.
func AllQuirks() []Quirk {
	return []Quirk{SpareTick, LateTick, LateDone, FullQueue, Crowd, Refusal, FalseRefusal, Echo, Straggler, SlowFetch}
}

// slowTimeouts is how many election timeouts a straggling message or a slow read of the log takes
// at most. That is long enough for the leadership to change twice.
const slowTimeouts = 8

// quirks stand between an incarnation of a node and its host. Everything they do is within the
// contract of kv/env.
type quirks struct {
	plan.Quirks
	member *Member
	key    uint64
	// now and draws number the draws of one instant.
	now   env.Instant
	draws uint64
	// source is seeded again for each draw.
	source rand.PCG
	// full says until when the queue of a channel to a node is full.
	full map[queue]env.Instant
	// ended are the jobs of each lane whose completion the node was not told of yet, in order
	// (ENV-3).
	ended [env.NumLanes][]env.Job
	// waitingSince is since when the node has waited for the first of these jobs, by its own clock.
	// waited is how long it waited for the last job of each lane whose completion it was told of.
	waitingSince [env.NumLanes]env.Instant
	waited       [env.NumLanes]time.Duration
}

type queue struct {
	to      env.NodeID
	channel env.Channel
}

func newQuirks(m *Member) *quirks {
	seed := netsim.Derive(m.cluster.plan.Seed, "quirks", uint64(m.Number), m.Incarnation)
	return &quirks{Quirks: m.cluster.plan.Quirks, member: m, key: seed, full: make(map[queue]env.Instant)}
}

// happens draws whether a quirk happens now, and a duration of up to most.
func (q *quirks) happens(what Quirk, chance float64, most time.Duration) (time.Duration, bool) {
	w := q.member.cluster.World
	p, now := q.member.cluster.plan, time.Duration(w.Now())
	if chance == 0 || now >= p.HealAt || p.InLull(now) {
		return 0, false
	}
	if w.Now() != q.now {
		q.now, q.draws = w.Now(), 0
	}
	q.draws++
	netsim.SeedStream(&q.source, q.key, string(what), uint64(q.now), q.draws)
	s := rand.New(&q.source)
	if s.Float64() >= chance {
		return 0, false
	}
	q.member.cluster.quirked[what]++
	return 1 + time.Duration(s.Int64N(int64(most))), true
}

func (q *quirks) timeout() time.Duration { return q.member.cluster.plan.Settings.ElectionTimeout }

// after calls fn as an input of the incarnation, if it is still there then.
func (q *quirks) after(d time.Duration, fn func()) {
	m := q.member
	m.cluster.World.After(d, func() {
		if m.Process.Incarnation() == m.Incarnation {
			m.Process.Inject(func(env.Program) { fn() })
		}
	})
}

// arm returns when the timer is actually armed for.
func (q *quirks) arm(at env.Instant) env.Instant {
	if at == env.Never {
		return at
	}
	if soon, so := q.happens(SpareTick, q.SpareTick, q.timeout()/8); so {
		q.after(soon, q.member.Tick)
	}
	if late, so := q.happens(LateTick, q.LateTick, q.timeout()/2); so {
		return at.Add(late)
	}
	return at
}

// refuses reports whether the transport drops a message.
func (q *quirks) refuses(now env.Instant, to env.NodeID, channel env.Channel) bool {
	if to >= netsim.FirstClient {
		return false
	}
	at := queue{to, channel}
	if now < q.full[at] {
		return true
	}
	full, so := q.happens(FullQueue, q.FullQueue, q.timeout()/2)
	if so {
		q.full[at] = now.Add(full)
	}
	return so
}

// LaneLatency returns how long the node has waited for the last job of a lane, or for the current
// one if that is longer. It includes the time by which a completion is reported late.
func (m *Member) LaneLatency(lane env.Lane) time.Duration {
	q := m.quirks
	latency := max(m.Process.LaneLatency(lane), q.waited[lane])
	if len(q.ended[lane]) > 0 {
		latency = max(latency, q.sinceWaiting(lane))
	}
	return latency
}

func (q *quirks) sinceWaiting(lane env.Lane) time.Duration {
	return q.member.Process.Host().Now().Sub(q.waitingSince[lane])
}

// lateJob is a job whose completion may be reported late.
type lateJob struct {
	env.Job
	quirks *quirks
	lane   env.Lane
}

// Done implements env.Job.
func (j *lateJob) Done() {
	q, waiting := j.quirks, &j.quirks.ended[j.lane]
	if len(*waiting) > 0 {
		*waiting = append(*waiting, j.Job)
		return
	}
	late, so := q.happens(LateDone, q.LateDone, q.timeout())
	process := q.member.Process
	took := process.LaneLatency(j.lane)
	if !so {
		q.waited[j.lane] = took
		j.Job.Done()
		return
	}
	q.waitingSince[j.lane] = process.Host().Now().Add(-took)
	*waiting = append(*waiting, j.Job)
	q.after(late, func() {
		all := *waiting
		*waiting = nil
		q.waited[j.lane] = q.sinceWaiting(j.lane)
		for _, job := range all {
			job.Done()
		}
	})
}

// refused may report to the node, after a while, that another one refuses connections (ENV-6).
func (q *quirks) refused(what Quirk, chance float64, by env.NodeID) {
	if late, so := q.happens(what, chance, q.timeout()); so {
		q.after(late, func() { q.member.PeerRefused(by) })
	}
}

// crashed lets the others learn that a node's process has ended. It may run again by then.
func (c *Cluster) crashed(p *netsim.Process, _ netsim.CrashMode) {
	for number := 1; number <= len(c.members) && p.ID() < netsim.FirstClient; number++ {
		if m := c.Alive(number); m != nil && m.Process != p {
			m.quirks.refused(Refusal, m.quirks.Refusal, p.ID())
		}
	}
}

// Quirked counts how often each quirk happened.
func (c *Cluster) Quirked(q Quirk) int64 {
	if q == Crowd {
		return int64(c.World.Stats().CrowdedTurns)
	}
	return c.quirked[q]
}

// host is a node's view of the world, through which the watcher sees its messages.
type host struct {
	env.Host
	member *Member
	quirks *quirks
}

func (h *host) Send(to env.NodeID, channel env.Channel, payload []byte) {
	h.member.cluster.watcher.Sending(h.member, to, channel, payload)
	if to < netsim.FirstClient {
		h.quirks.refused(FalseRefusal, h.quirks.FalseRefusal, to)
	}
	if h.quirks.FullQueue > 0 && h.quirks.refuses(h.Now(), to, channel) {
		return
	}
	if h.quirks.Echo > 0 || h.quirks.Straggler > 0 {
		h.sendOutOfTime(to, channel, payload)
		return
	}
	h.Host.Send(to, channel, payload)
}

func (h *host) Arm(at env.Instant) { h.Host.Arm(h.quirks.arm(at)) }

func (h *host) Submit(lane env.Lane, job env.Job) {
	if lane == env.LaneFetch {
		if stall, so := h.quirks.happens(SlowFetch, h.quirks.SlowFetch, slowTimeouts*h.quirks.timeout()); so {
			h.member.Process.StallLane(lane, stall)
		}
	}
	if h.quirks.LateDone > 0 {
		job = &lateJob{job, h.quirks, lane}
	}
	h.Host.Submit(lane, job)
}
