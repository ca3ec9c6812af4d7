package front

import (
	"cmp"
	"slices"
	"sort"

	"github.com/holdfastdb/holdfast/kv/env"
)

const (
	// pagesPerJob bounds the work of one job, in full pages.
	pagesPerJob = 4
	// seeksPerJob bounds the partitions that the reads of one job search. Responses to short lists
	// are then on their way while the next job runs.
	seeksPerJob = 128
)

// longRead is a read of an engine snapshot.
type longRead interface {
	// run reads, off the event loop.
	run() readWork
	// finish responds after run.
	finish()
	// release frees the snapshot after the response, whether the read has run or not.
	release()
}

// readWork is what a read has examined.
type readWork struct{ keys, bytes, seeks int }

type queuedRead struct {
	longRead
	request *request
}

// rangeLane runs long reads on a lane of their own, so that they never hold up applying (NODE-39).
// It has one job at a time.
type rangeLane struct {
	*backend
	queueGuard
	// waiting are sorted by deadline. The later pages of a list thus overtake new lists, which keeps
	// an overloaded node from beginning many lists and finishing none.
	waiting []queuedRead
	reading bool
}

// enqueue queues a read, or rejects it if the node has stopped.
func (l *rangeLane) enqueue(q *request, r longRead) {
	if l.Run.Stopped() {
		q.rejectStopped()
		r.release()
		return
	}
	// The read may have waited in a backlog already. This queue gets a share of the remaining time.
	q.arrived = l.Host.Now()
	at := sort.Search(len(l.waiting), func(i int) bool { return l.waiting[i].request.deadline > q.deadline })
	l.waiting = slices.Insert(l.waiting, at, queuedRead{r, q})
}

// startJob passes the first waiting reads to a job, unless one is in progress.
func (l *rangeLane) startJob(now env.Instant) {
	if l.reading || len(l.waiting) == 0 {
		return
	}
	job := &rangeJob{lane: l}
	for len(l.waiting) > 0 && len(job.reads) < seeksPerJob {
		r := l.waiting[0]
		l.waiting[0] = queuedRead{}
		l.waiting = l.waiting[1:]
		if l.shed(now, r.request, 0) {
			r.release()
		} else {
			job.reads = append(job.reads, r)
		}
	}
	if len(job.reads) > 0 {
		l.reading = true
		l.Host.Submit(env.LaneRange, job)
	}
}

// stop rejects the waiting reads.
func (l *rangeLane) stop() {
	waiting := l.waiting
	l.waiting = nil
	for _, r := range waiting {
		r.request.rejectStopped()
		r.release()
	}
}

// rangeJob runs reads until it has done the work of pagesPerJob or seeksPerJob.
type rangeJob struct {
	lane  *rangeLane
	reads []queuedRead
	ran   int
}

// Run implements env.Job.
func (j *rangeJob) Run() {
	l := &j.lane.cfg.Requests
	left := readWork{keys: pagesPerJob * l.PagePairs, bytes: pagesPerJob * l.PageBytes, seeks: seeksPerJob}
	for ; j.ran < len(j.reads) && min(left.keys, left.bytes, left.seeks) > 0; j.ran++ {
		work := j.reads[j.ran].run()
		left.keys -= 1 + work.keys
		left.bytes -= work.bytes
		left.seeks -= work.seeks
	}
}

// Done implements env.Job.
func (j *rangeJob) Done() {
	l := j.lane
	l.reading = false
	l.putBack(j.reads[j.ran:])
	for _, r := range j.reads[:j.ran] {
		r.finish()
		r.release()
	}
	if l.Run.Stopped() {
		l.stop()
	}
}

// putBack returns the reads that a job has not reached to the queue. More urgent ones may have
// arrived meanwhile.
func (l *rangeLane) putBack(reads []queuedRead) {
	if len(reads) == 0 {
		return
	}
	last := reads[len(reads)-1].request.deadline
	urgent := sort.Search(len(l.waiting), func(i int) bool { return l.waiting[i].request.deadline >= last })
	l.waiting = slices.Insert(l.waiting, 0, reads...)
	slices.SortStableFunc(l.waiting[:len(reads)+urgent], func(a, b queuedRead) int { return cmp.Compare(a.request.deadline, b.request.deadline) })
}
