package front

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// rangeReads serves RANGE and RANGE_NEXT. Requests for the same partitions share a cut. While one
// cut is being taken, further requests wait for the next one, so batches grow with the load.
type rangeReads struct {
	*backend
	cutter cutter
	pager  pager
	lane   rangeLane
	// history belongs to the jobs of the lane.
	history keyspace.HistoryIndex
	// queues has an entry for each set of partitions with a waiting request or a cut in progress.
	queues map[string]*rangeQueue
	// due are the queues whose cut begins in the next turn.
	due []*rangeQueue
	// pending counts the requests of all three kinds, and the long queries of keyspaces, that have
	// no response yet.
	pending int
	key     []byte
}

// rangeQueue holds the requests that wait for the next cut of a set of partitions.
type rangeQueue struct {
	key     string
	waiting []*request
}

func (s *rangeReads) init(b *backend, l *load) {
	s.backend, s.cutter.backend, s.queues = b, b, map[string]*rangeQueue{}
	s.lane = rangeLane{backend: b, queueGuard: queueGuard{load: l}}
	s.history.MaxBytes = b.cfg.Requests.HistoryIndexBytes
	s.pager = newPager(b, &s.cutter, &s.lane)
}

func rangeOf(req *kvpb.Request) kvop.Range { return kvop.Range{From: req.Range.From, To: req.Range.To} }

func checkRange(req *kvpb.Request, limits *machine.Limits) error {
	r := req.Range
	switch {
	case r == nil:
		return errors.New("the request has no range")
	case req.Kind == kvpb.RequestKind_RANGE_NEXT && (len(r.After) == 0 || len(r.After) > limits.MaxKey):
		return errors.New("a later page of a range needs the last key of the previous page")
	case req.Kind == kvpb.RequestKind_RANGE_CHECK && len(r.Indexes) != len(r.Partitions):
		return fmt.Errorf("the range has %d partitions, but %d indexes", len(r.Partitions), len(r.Indexes))
	}
	return rangeOf(req).Check(limits.OpLimits())
}

// checkPartitions returns an error unless the partitions of a range exist, ascend, and begin with
// the request's own partition.
func (q *request) checkPartitions() error {
	partitions, last := q.req.Range.Partitions, q.req.Partition
	if q.cfg.sharded() {
		last = uint64(q.Directory.Table().Cluster.Partitions)
	}
	if len(partitions) == 0 || partitions[0] != q.req.Partition {
		return errors.New("the partitions of a range must begin with the partition of the request")
	}
	for i, p := range partitions {
		if p > last || p == 0 && q.cfg.sharded() || i > 0 && p <= partitions[i-1] {
			return fmt.Errorf("the partitions of a range must exist and be in ascending order, but entry %d is %d", i, p)
		}
	}
	return nil
}

// admit checks a request and passes it to count.
func (s *rangeReads) admit(q *request) bool {
	if q.replica != nil {
		if err := q.checkPartitions(); err != nil {
			q.rejectInvalid(err)
			return false
		}
	}
	return s.count(q)
}

// count counts a request as pending until its response, or rejects it and returns false.
func (s *rangeReads) count(q *request) bool {
	if l := &s.cfg.Requests; l.Observer.If(limit.RangeReads, s.pending >= l.RangeReads) {
		s.lane.rejectFull(q)
		return false
	}
	q.startTimeout()
	s.pending++
	reply := q.reply
	q.reply = func(resp *kvpb.Response) {
		s.pending--
		reply(resp)
	}
	return true
}

// leads reports whether the node can serve the request's own partition, and rejects the request
// otherwise.
func (q *request) leads() bool {
	switch {
	case !leads(q.replica):
		q.rejectNotLeader()
	case !q.replica.Settled():
		q.reject(kvpb.Code_UNAVAILABLE, "the leader has just been elected: try again")
	default:
		return true
	}
	return false
}

// readRange handles RANGE.
func (f *Front) readRange(q *request) {
	switch s := &f.ranges; {
	case !s.admit(q) || !q.leads():
	case q.req.Reservation != 0:
		f.reservations.reserveRanges(q, func() { s.enqueue(q) })
	default:
		s.enqueue(q)
	}
}

// readNextPage handles RANGE_NEXT.
func (f *Front) readNextPage(q *request) {
	if s := &f.ranges; s.admit(q) {
		s.pager.readKept(q)
	}
}

func (s *rangeReads) enqueue(q *request) {
	if s.Run.Stopped() {
		q.rejectStopped()
		return
	}
	s.key = s.key[:0]
	for _, p := range q.req.Range.Partitions {
		s.key = binary.AppendUvarint(s.key, p)
	}
	queue := s.queues[string(s.key)]
	if queue == nil {
		queue = &rangeQueue{key: string(s.key)}
		s.queues[queue.key] = queue
		s.due = append(s.due, queue)
	}
	queue.waiting = append(queue.waiting, q)
}

// beginCuts begins the cuts for the requests that have arrived.
func (s *rangeReads) beginCuts() {
	due := s.due
	s.due = nil
	for _, queue := range due {
		batch := slices.DeleteFunc(queue.waiting, func(q *request) bool { return !q.leads() })
		queue.waiting = nil
		if len(batch) == 0 {
			s.cutEnded(queue)
			continue
		}
		led, elsewhere := s.ledReplicas(batch[0].req.Range.Partitions)
		s.cutter.take(led, elsewhere, func(c *cut, failure *cutFailure) {
			for _, q := range batch {
				if failure != nil {
					q.rejectCut(failure)
				} else {
					s.pager.read(q, c)
				}
			}
			s.cutEnded(queue)
		})
	}
}

// cutEnded schedules the next cut of a queue, or removes the queue.
func (s *rangeReads) cutEnded(queue *rangeQueue) {
	if s.Run.Stopped() {
		for _, q := range queue.waiting {
			q.rejectStopped()
		}
		queue.waiting = nil
	}
	if len(queue.waiting) > 0 {
		s.due = append(s.due, queue)
	} else {
		delete(s.queues, queue.key)
	}
}

// turn starts to read the waiting pages, releases what has been idle for too long, and returns when
// it must be called again.
func (s *rangeReads) turn(now env.Instant) env.Instant {
	s.lane.startJob(now)
	if len(s.due) > 0 {
		return now
	}
	return min(s.cutter.expire(now), s.pager.expire(now))
}

// stop rejects the requests that wait for a cut or a job, and releases all views. The other
// requests end when the replicas drop their reads.
func (s *rangeReads) stop() {
	due := s.due
	s.due = nil
	for _, queue := range due {
		s.cutEnded(queue)
	}
	s.lane.stop()
	s.pager.expire(env.Never)
	s.cutter.expire(env.Never)
}
