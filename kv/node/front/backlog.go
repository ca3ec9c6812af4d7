package front

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/raft"
)

// backlog keeps the writes that a busy node has not started out of its logs (NODE-35). Nothing can
// overtake an entry in a log, but a lease renewal overtakes the writes that wait here, however many
// clients send them.
//
// Transactions that span partitions have a backlog of their own, because they can wait for other
// nodes for a long time. Large writes wait in largeWrites instead.
type backlog struct {
	*backend
	queues map[raft.GroupID]*backlogQueue
	// turns has the queues with waiting writes, in the order in which they may start one.
	turns []*backlogQueue
	// started is the cost of the writes that were started and have no response yet, and waiting is
	// that of the others.
	started, waiting int
	// finishedSome is set if a write has finished since the last turn.
	finishedSome bool
}

// backlogQueue is the part of a backlog for one partition.
type backlogQueue struct {
	backlog *backlog
	started int
	// waiting are in the order of arrival.
	waiting []waitingWrite
}

type waitingWrite struct {
	*request
	start func()
}

func newBacklog(b *backend) backlog {
	return backlog{backend: b, queues: map[raft.GroupID]*backlogQueue{}}
}

// The time that a write takes is estimated as that of so many bytes, in addition to its own.
const requestCost, opCost = 1 << 10, 128

// admit reports whether a write may start now. Otherwise the caller must pass it to delay.
func (b *backlog) admit(q *request) bool {
	if len(q.req.Ops) == 0 || kvop.IsRenewal(q.req) || renewsKeyspaceLeases(q.req) {
		return true
	}
	queue := b.queues[q.replica.Group()]
	if queue == nil {
		queue = &backlogQueue{backlog: b}
		b.queues[q.replica.Group()] = queue
	}
	q.cost = requestCost + opCost*len(q.req.Ops) + writeBytes(q.req)
	return len(queue.waiting) == 0 && queue.tryStart(q)
}

// tryStart counts a write as started if there is room for it. A partition can always use its share
// of the limit, so that writes which wait for key locks in other partitions do not stop it.
func (p *backlogQueue) tryStart(q *request) bool {
	b := p.backlog
	allowed := b.cfg.Large.Alone
	if b.cfg.Large.Bytes > 0 && p.started > 0 && b.started+q.cost > allowed && p.started+q.cost > allowed/len(b.queues) {
		return false
	}
	q.startedBy = p
	p.started += q.cost
	b.started += q.cost
	return true
}

// finished records that a started write has its response. It leaves the next start to the next
// turn, because a replica accepts no write while it is completing others.
func (p *backlogQueue) finished(q *request) {
	q.startedBy = nil
	p.started -= q.cost
	p.backlog.started -= q.cost
	p.backlog.finishedSome = true
}

// delay calls start when it is the write's turn, or rejects the write.
func (b *backlog) delay(q *request, start func()) {
	b.cfg.Requests.Observer.Reached(limit.LargeAdmittedBytes)
	if b.waiting > 0 && b.waiting+q.cost > b.cfg.Large.Waiting {
		b.cfg.Requests.Observer.Reached(limit.LargeWaitingBytes)
		q.rejectOverloaded()
		return
	}
	queue := b.queues[q.replica.Group()]
	if len(queue.waiting) == 0 {
		b.turns = append(b.turns, queue)
	}
	queue.waiting = append(queue.waiting, waitingWrite{q, start})
	b.waiting += q.cost
}

// due reports whether turn has work to do.
func (b *backlog) due() bool { return b.finishedSome && len(b.turns) > 0 }

// turn starts the writes for which there is room, one of each partition at a time.
func (b *backlog) turn() {
	for progress := b.due(); progress; {
		progress, b.finishedSome = false, false
		for _, queue := range b.turns {
			progress = queue.startNext() || progress
		}
		b.turns = slices.DeleteFunc(b.turns, func(p *backlogQueue) bool { return len(p.waiting) == 0 })
	}
}

// startNext starts or rejects the oldest write, and reports whether it could.
func (p *backlogQueue) startNext() bool {
	w := p.waiting[0]
	serves := leads(w.replica)
	if serves && !p.tryStart(w.request) {
		return false
	}
	p.waiting[0], p.waiting = waitingWrite{}, p.waiting[1:]
	p.backlog.waiting -= w.cost
	if serves {
		w.start()
	} else {
		w.rejectNotLeader()
	}
	return true
}

// stop rejects the writes that wait.
func (b *backlog) stop() {
	for _, queue := range b.turns {
		for _, w := range queue.waiting {
			w.rejectStopped()
		}
		queue.waiting = nil
	}
	b.turns, b.waiting = nil, 0
}
