package node

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/replica"
)

// applies gathers the apply jobs of a turn, and submits as few jobs as the lanes allow, since the
// hand-over costs more than a few entries. A replica has one of them at a time, so it may run on
// any lane (NODE-18).
type applies struct {
	node *Node
	// jobs are those of the present turn; gathering is set during it.
	jobs      []*groupJob
	gathering bool
	// busy counts the jobs of each lane that have not ended.
	busy []int
}

// laneOperations is the number of operations that are worth another lane.
const laneOperations = 8

func (a *applies) init(n *Node) { a.node, a.busy = n, make([]int, n.cfg.ApplyLanes) }

// Submit implements replica.Node.
func (n *Node) Submit(r *replica.Replica, lane env.Lane, job env.Job) {
	own := &groupJob{Job: job, node: n, replica: r}
	if lane == env.LaneApply && n.applies.gathering {
		n.applies.jobs = append(n.applies.jobs, own)
		return
	}
	n.host.Submit(lane, own)
}

// submit ends the gathering. Idle lanes share the jobs; if there are none, the least busy lane gets
// them all.
func (a *applies) submit() {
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
	for parts := max(1, min(idle, total/laneOperations)); len(jobs) > 0; parts-- {
		n, size := 0, 0
		for n < len(jobs) && (n == 0 || parts <= 1 || size < total/parts) {
			size += jobs[n].replica.Applying()
			n++
		}
		lane := slices.Index(a.busy, slices.Min(a.busy))
		a.busy[lane]++
		a.node.host.Submit(env.ApplyLane(lane), &applyPart{jobs: slices.Clone(jobs[:n]), applies: a, lane: lane})
		jobs, total = jobs[n:], total-size
	}
	clear(a.jobs)
	a.jobs = a.jobs[:0]
}

// applyPart runs jobs of several replicas one after the other.
type applyPart struct {
	applies *applies
	lane    int
	jobs    []*groupJob
	// ran is the number of jobs that the last Run ran.
	ran int
}

// maxPartBytes is how much the jobs of one Run may produce before the others wait for the next Run.
// Their results stay in memory until Done.
const maxPartBytes = 8 << 20

// Run implements env.Job.
func (p *applyPart) Run() {
	p.ran = 0
	for produced := 0; p.ran < len(p.jobs) && produced < maxPartBytes; p.ran++ {
		p.jobs[p.ran].Run()
		produced += p.jobs[p.ran].replica.Produced()
	}
}

// Done implements env.Job.
func (p *applyPart) Done() {
	for _, j := range p.jobs[:p.ran] {
		j.Done()
	}
	if p.jobs = p.jobs[p.ran:]; len(p.jobs) > 0 {
		p.applies.node.host.Submit(env.ApplyLane(p.lane), p)
		return
	}
	p.applies.busy[p.lane]--
}

// groupJob is a replica's job; the replica takes part in the turn after it.
type groupJob struct {
	env.Job
	node    *Node
	replica *replica.Replica
}

// Done implements env.Job.
func (j *groupJob) Done() {
	j.node.use(j.replica)
	j.Job.Done()
}
