package node

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/flow"
	"github.com/holdfastdb/holdfast/kv/replica"
)

// applyLanes submits the jobs of replicas to the host. It gathers the apply jobs of a turn into as
// few batches as the lanes allow, because handing a job to another thread costs more than applying
// a few entries. A replica has only one apply job at a time, so that job may run on any lane
// (NODE-18).
type applyLanes struct {
	host   applyHost
	groups *groups
	tuning *Tuning
	// gathering is set while the groups take their turn, and jobs holds their apply jobs.
	gathering bool
	jobs      []*replicaJob
	// busy counts the unfinished batches of each lane.
	busy []int
	// began is when each lane began its current batch, and delay is the fixed part of that time.
	began []env.Instant
	delay flow.FixedDelay
	// progressed is set when a batch has run. stuck is the last result of stuckFor, and checked is
	// when that was called.
	progressed bool
	stuck      time.Duration
	checked    env.Instant
}

type applyHost interface {
	env.Executor
	Now() env.Instant
}

func newApplyLanes(host applyHost, groups *groups, lanes int, tuning *Tuning) applyLanes {
	return applyLanes{host: host, groups: groups, tuning: tuning, busy: make([]int, lanes), began: make([]env.Instant, lanes)}
}

// Submit implements replica.Node.
func (a *applyLanes) Submit(r *replica.Replica, lane env.Lane, job env.Job) {
	wrapped := &replicaJob{Job: job, groups: a.groups, replica: r}
	if lane == env.LaneApply && a.gathering {
		a.jobs = append(a.jobs, wrapped)
		return
	}
	a.host.Submit(lane, wrapped)
}

// stuckFor returns how long all lanes have been busy without finishing anything. It is as accurate
// as the interval between calls, of which at most maxGap counts. After a longer one the node itself
// was paused, and has not yet learned what its lanes have finished meanwhile.
func (a *applyLanes) stuckFor(now env.Instant, maxGap time.Duration) time.Duration {
	if a.progressed || slices.Contains(a.busy, 0) {
		a.progressed, a.stuck, a.checked = false, 0, now
	} else {
		a.stuck, a.checked = a.stuck+min(now.Sub(a.checked), maxGap), now
	}
	return a.stuck
}

// fixedDelay returns the time that an apply job takes however little work there is. Each batch
// ahead of it on its lane has the same delay. Load cannot raise that number without bound, because
// a replica has only one job at a time.
func (a *applyLanes) fixedDelay() time.Duration {
	return a.delay.Value() * time.Duration(max(slices.Max(a.busy), 1))
}

// gather holds back apply jobs until submit is called.
func (a *applyLanes) gather() { a.gathering = true }

// submit divides the gathered jobs among the idle lanes. If no lane is idle, the least busy one
// gets them all.
func (a *applyLanes) submit(now env.Instant) {
	a.gathering = false
	if len(a.jobs) == 0 {
		return
	}
	jobs, total, idle := a.jobs, 0, 0
	for _, j := range jobs {
		total += j.replica.Applying()
	}
	for _, n := range a.busy {
		if n == 0 {
			idle++
		}
	}
	for batches := max(1, min(idle, total/a.tuning.LaneOperations)); len(jobs) > 0; batches-- {
		n, size := 0, 0
		for n < len(jobs) && (n == 0 || batches <= 1 || size < total/batches) {
			size += jobs[n].replica.Applying()
			n++
		}
		a.tuning.Observer.If(limit.LaneOperations, n < len(jobs))
		lane := slices.Index(a.busy, slices.Min(a.busy))
		if a.delay.StartsEmptyJob(now) {
			a.start(now, lane, nil)
		}
		a.start(now, lane, slices.Clone(jobs[:n]))
		jobs, total = jobs[n:], total-size
	}
	clear(a.jobs)
	a.jobs = a.jobs[:0]
}

func (a *applyLanes) start(now env.Instant, lane int, jobs []*replicaJob) {
	if a.busy[lane] == 0 {
		a.began[lane] = now
	}
	a.busy[lane]++
	a.host.Submit(env.ApplyLane(lane), &applyBatch{jobs: jobs, lanes: a, lane: lane})
}

// applyBatch runs the apply jobs of several replicas, one after the other.
type applyBatch struct {
	lanes *applyLanes
	lane  int
	jobs  []*replicaJob
	// ran is the number of jobs that the last Run completed.
	ran int
}

// Run implements env.Job.
func (b *applyBatch) Run() {
	b.ran = 0
	for produced := 0; b.ran < len(b.jobs) && produced < b.lanes.tuning.LaneResultBytes; b.ran++ {
		b.jobs[b.ran].Run()
		produced += b.jobs[b.ran].replica.Produced()
	}
}

// Done implements env.Job.
func (b *applyBatch) Done() {
	now := b.lanes.host.Now()
	b.lanes.delay.Observe(now.Sub(b.lanes.began[b.lane]), len(b.jobs) == 0)
	b.lanes.began[b.lane] = now
	b.lanes.progressed = true
	for _, j := range b.jobs[:b.ran] {
		j.Done()
	}
	b.jobs = b.jobs[b.ran:]
	if len(b.jobs) > 0 {
		b.lanes.tuning.Observer.Reached(limit.LaneResultBytes)
		b.lanes.host.Submit(env.ApplyLane(b.lane), b)
		return
	}
	b.lanes.busy[b.lane]--
}

// replicaJob wraps the job of a replica, so that the replica gets a turn when the job is done
// (NODE-10).
type replicaJob struct {
	env.Job
	groups  *groups
	replica *replica.Replica
}

// Done implements env.Job.
func (j *replicaJob) Done() {
	j.groups.Use(j.replica)
	j.Job.Done()
}
