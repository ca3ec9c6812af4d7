package netsim

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// lane runs the jobs of one queue, in order and one at a time (ENV-3). All lanes of a kind share
// their latency configuration, and use the faults and statistics of the first lane of that kind.
type lane struct {
	ident        identity
	jobs         fifo[env.Job]
	started      bool // the first job is under way
	stalledUntil env.Instant
	factor       float64 // 0 means 1
	extra        time.Duration
	lastDone     env.Instant
	busyUntil    env.Instant // the end of the time that the last job was charged
	unacked      int         // jobs between Run and Done
	stats        LaneStats
	// By the process's clock, the oldest unfinished job has been the oldest since waitingSince, and
	// the one before it was the oldest for lastWait.
	waitingSince, lastWait time.Duration
}

func (l *lane) idle() bool { return l.jobs.len()+l.unacked == 0 }

// jobDone records that the program has learned of the end of a job.
func (l *lane) jobDone(now time.Duration) {
	l.unacked--
	l.lastWait = now - l.waitingSince
	l.waitingSince = now
}

// LaneStats counts what happened to the jobs of one lane of one process.
type LaneStats struct {
	Run     uint64 // jobs run
	Slowed  uint64 // jobs made slower by Process.SlowLane
	Stalled uint64 // times that a job waited for a stalled lane
}

// Sub returns the counts since the earlier state o.
func (s LaneStats) Sub(o LaneStats) LaneStats {
	return LaneStats{Run: s.Run - o.Run, Slowed: s.Slowed - o.Slowed, Stalled: s.Stalled - o.Stalled}
}

func (p *Process) submit(id env.Lane, job env.Job) {
	l := &p.lanes[id]
	if l.idle() {
		l.waitingSince = p.localTime()
	}
	l.jobs.put(job)
	if !l.started {
		p.startJob(id)
	}
}

// startJob starts the first job of the lane: its Run comes after the lane's latency.
func (p *Process) startJob(id env.Lane) {
	w, l, kind := p.w, &p.lanes[id], &p.lanes[id.Kind()]
	l.started = true
	rnd := l.ident.draw(int64(w.now))
	d, tail := w.cfg.Lanes[id.Kind()].Run.sample(&rnd)
	if tail && id == env.LaneWAL {
		w.stats.FsyncStalls++
	}
	if kind.factor != 0 || kind.extra != 0 {
		w.stats.SlowedJobs++
		kind.stats.Slowed++
		if kind.factor != 0 {
			d = time.Duration(float64(d) * kind.factor)
		}
		d += kind.extra
	}
	w.push(max(w.now, l.busyUntil).Add(d), &record{kind: KindJobRun, p: p, inc: p.incarnation, lane: id})
}

// runJob runs the first job of a lane, unless the lane is stalled or the process is paused.
func (p *Process) runJob(r *record) bool {
	w, l := p.w, &p.lanes[r.lane.Kind()]
	if l.stalledUntil > w.now {
		w.stats.LaneStalls++
		l.stats.Stalled++
		w.push(l.stalledUntil, r)
		return false
	}
	if p.inbox.paused {
		p.held()
		p.inbox.waiting.put(*r)
		return false
	}
	w.events++
	p.input(r)
	return true
}

// runNow calls the job's Run. If the job crashes its machine, the Done that is queued here is
// stale.
func (p *Process) runNow(r *record) {
	w, l := p.w, &p.lanes[r.lane]
	w.happen(KindJobRun, p, "", uint64(r.lane))
	job := l.jobs.take()
	l.unacked++
	p.lanes[r.lane.Kind()].stats.Run++
	p.charged = 0
	written := p.disk.bytesWritten
	job.Run()
	if rate := w.cfg.Lanes[r.lane.Kind()].BytesPerSecond; rate > 0 {
		p.Charge(transferTime(p.disk.bytesWritten-written, rate))
	}
	l.busyUntil = w.now.Add(p.charged)
	rnd := l.ident.draw(int64(w.now))
	d, _ := w.cfg.Lanes[r.lane.Kind()].Done.sample(&rnd)
	l.lastDone = max(l.lastDone, l.busyUntil.Add(d))
	w.push(l.lastDone, &record{kind: KindJobDone, p: p, inc: p.incarnation, lane: r.lane, job: job})
	l.started = l.jobs.len() > 0
	if l.started {
		p.startJob(r.lane)
	}
}

// Charge adds to the duration of the job that is running: its Done and the next job of its lane
// come that much later. Outside a job's Run it has no effect.
func (p *Process) Charge(d time.Duration) { p.charged += d }

// dropLanes drops the jobs of an incarnation that has ended. Slowdowns and stalls belong to the
// machine, so they remain.
func (p *Process) dropLanes() {
	for i := range p.lanes {
		l := &p.lanes[i]
		p.w.stats.LostJobs += uint64(l.jobs.len())
		p.w.stats.UnackedJobs += uint64(l.unacked)
		l.jobs.reset()
		l.started, l.lastDone, l.unacked = false, 0, 0
		l.busyUntil = 0
		l.lastWait = 0
	}
}

// SlowLane multiplies the latency of future jobs on all lanes of a kind by factor, and adds extra.
// A factor of 0 means 1, and (0, 0) restores the normal latency.
func (p *Process) SlowLane(id env.Lane, factor float64, extra time.Duration) {
	p.lanes[id].factor, p.lanes[id].extra = factor, extra
	p.w.happen(KindFault, p, "slow "+id.String(), uint64(factor*1000)<<32^uint64(extra))
}

// StallLane keeps the jobs of all lanes of a kind from running for d from now.
func (p *Process) StallLane(id env.Lane, d time.Duration) {
	p.lanes[id].stalledUntil = p.w.now.Add(d)
	p.w.happen(KindFault, p, "stall "+id.String(), uint64(d))
}

// LaneStats returns what happened to the jobs of all lanes of a kind so far, in all incarnations.
func (p *Process) LaneStats(id env.Lane) LaneStats { return p.lanes[id].stats }

// LaneDepth is the number of jobs of a lane that have not run yet.
func (p *Process) LaneDepth(id env.Lane) int { return p.lanes[id].jobs.len() }

// LaneLatency returns how long the program has waited for the last job of a lane, or for the
// current one if that is longer, by its own clock.
func (p *Process) LaneLatency(id env.Lane) time.Duration {
	l := &p.lanes[id]
	if l.idle() {
		return l.lastWait
	}
	return max(l.lastWait, p.localTime()-l.waitingSince)
}

func (p *Process) localTime() time.Duration { return time.Duration(p.clock.local(int64(p.w.now))) }
