package node

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

const (
	// maxSnapshots bounds the snapshots that a node keeps, and snapshotIdle how long it keeps one
	// that nobody reads: the engine cannot delete what they show.
	maxSnapshots = 8
	snapshotIdle = time.Minute
	// snapshotGone is when a snapshot that nobody reads makes room for a new one: clients tell the
	// node every 15 s that they need theirs.
	snapshotGone = 20 * time.Second
	// unconfirmedFor is how long a state is kept without a confirmation, which can only succeed
	// while writes are held back. Clients that fail again and again would otherwise use up the room.
	unconfirmedFor = time.Second
)

// snapshots are the states of partitions that clients read page by page (NODE-20). A state stays on
// the node that took it, also if the leader changes or the replica moves away.
type snapshots struct {
	node *Node
	list []*keptView
}

// keptView is the state of one partition in a snapshot.
type keptView struct {
	snapshot, partition uint64
	view                *machine.View
	used                env.Instant
	confirmed           bool
	// reading counts the jobs that read it; over: it is closed after the last one.
	reading int
	over    bool
}

// takes handles the requests that take a snapshot of a partition.
func (s *snapshots) takes(q *request) bool {
	switch q.req.Kind {
	case kvpb.RequestKind_SNAPSHOT_TAKE:
		if v := s.find(q.req.Snapshot, uint64(q.replica.Group())); v != nil && v.confirmed {
			q.refuse(kvpb.Code_INVALID, "this snapshot was taken before: draw another id for a new one")
			return true
		}
		if s.full(q.req.Snapshot) {
			q.overloaded()
			return true
		}
		s.node.use(q.replica).View(s.node.host.Now(), q.req.Snapshot, &viewRequest{request: q})
	case kvpb.RequestKind_SNAPSHOT_CONFIRM:
		s.node.use(q.replica).Confirm(q.req.Snapshot, &confirmRequest{q})
	default:
		return false
	}
	return true
}

// full tells whether there is no room for another snapshot. It makes room if one is abandoned.
func (s *snapshots) full(id uint64) bool {
	used := map[uint64]env.Instant{}
	for _, v := range s.list {
		used[v.snapshot] = max(used[v.snapshot], v.used)
		if v.reading > 0 {
			used[v.snapshot] = env.Never
		}
	}
	if _, known := used[id]; known || len(used) < maxSnapshots {
		return false
	}
	oldest := s.list[0].snapshot
	for _, v := range s.list {
		if used[v.snapshot] < used[oldest] {
			oldest = v.snapshot
		}
	}
	if s.node.host.Now().Sub(used[oldest]) < snapshotGone {
		return true
	}
	for _, v := range s.list {
		v.over = v.over || v.snapshot == oldest
	}
	s.sweep()
	return false
}

// viewRequest takes the state of a partition.
type viewRequest struct {
	*request
	view *machine.View
	err  error
}

// Read implements replica.Reader; it runs off the loop.
func (v *viewRequest) Read(m *machine.Machine) int {
	v.view, v.err = m.View()
	return 0
}

// ReadDone implements replica.Reader.
func (v *viewRequest) ReadDone(uint64) {
	n := v.node
	if v.err != nil {
		v.request.err = v.err
		v.request.ReadDone(0)
		return
	}
	if before := n.snapshots.find(v.req.Snapshot, uint64(v.replica.Group())); before != nil {
		before.over = true // without a confirmation it is useless
		n.snapshots.sweep()
	}
	n.snapshots.list = append(n.snapshots.list, &keptView{
		snapshot: v.req.Snapshot, partition: uint64(v.replica.Group()), view: v.view, used: n.host.Now(),
	})
	v.respond(&kvpb.Response{Code: kvpb.Code_OK, Index: v.view.Index(), Newest: v.view.Newest(), HasTtls: true})
}

// ReadDropped implements replica.Reader.
func (v *viewRequest) ReadDropped(why replica.Drop) {
	if v.view != nil {
		_ = v.view.Close() // the engine is closed, too
	}
	v.dropped(why)
}

// confirmRequest confirms that the state of a partition was that of the common moment.
type confirmRequest struct{ *request }

// Read implements replica.Reader.
func (c *confirmRequest) Read(*machine.Machine) int { return 0 }

// ReadDone implements replica.Reader.
func (c *confirmRequest) ReadDone(index uint64) {
	if v := c.node.snapshots.find(c.req.Snapshot, uint64(c.replica.Group())); v != nil {
		v.confirmed = true
	}
	c.respond(&kvpb.Response{Code: kvpb.Code_OK, Index: index})
}

// find returns the state of a partition in a snapshot, nil if the node does not have it.
func (s *snapshots) find(snapshot, partition uint64) *keptView {
	for _, v := range s.list {
		if v.snapshot == snapshot && v.partition == partition && !v.over {
			return v
		}
	}
	return nil
}

// scans handles the request for a page of a state.
func (s *snapshots) scans(q *request) bool {
	if q.req.Kind != kvpb.RequestKind_SNAPSHOT_SCAN {
		return false
	}
	partition := q.req.Partition
	if partition == 0 && !s.node.cfg.sharded() {
		partition = uint64(TheGroup)
	}
	v, message := s.find(q.req.Snapshot, partition), checkRequest(q.req, &s.node.cfg.Limits)
	switch {
	case v == nil:
		q.refuse(kvpb.Code_SNAPSHOT_GONE, fmt.Sprintf("node %d does not have this snapshot any more: take another one", s.node.cfg.ID))
	case message != "":
		q.refuse(kvpb.Code_INVALID, message)
	case q.req.SnapshotEnd:
		v.over = true
		s.sweep()
		if r := s.node.Replica(raft.GroupID(partition)); r != nil {
			s.node.use(r).LiftBarrier(q.req.Snapshot)
		}
		q.respond(&kvpb.Response{Code: kvpb.Code_OK, Partition: partition})
	default:
		v.reading++
		s.node.host.Submit(env.LaneSnapshot, &viewScan{request: q, kept: v})
	}
	return true
}

// viewScan reads a page.
type viewScan struct {
	request *request
	kept    *keptView
	pairs   []machine.Pair
	more    bool
	err     error
}

// Run implements env.Job.
func (j *viewScan) Run() {
	req := j.request.req
	j.pairs, j.more, j.err = j.kept.view.Scan(&machine.Page{
		Prefix: req.ScanPrefix, From: req.ScanAfter, Backward: req.ScanBackward, Since: req.ScanSince, Limit: pageLimit(req), Bytes: maxPageBytes,
		TTLs: req.ScanTtl,
	})
}

// Done implements env.Job.
func (j *viewScan) Done() {
	n, q := j.request.node, j.request
	j.kept.reading--
	j.kept.used = n.host.Now()
	n.snapshots.sweep()
	if j.err != nil {
		q.err = j.err
		q.ReadDone(0)
		return
	}
	pairs := pairsOf(j.pairs)
	for i, p := range pairs {
		p.TtlMs, p.Leased = uint64(j.pairs[i].TTL/time.Millisecond), j.pairs[i].Leased
	}
	q.respond(&kvpb.Response{
		Code: kvpb.Code_OK, Partition: j.kept.partition, Index: j.kept.view.Index(), Pairs: pairs, More: j.more, HasTtls: q.req.ScanTtl,
	})
}

// expire closes states that nobody reads, and returns when to call it again.
func (s *snapshots) expire(now env.Instant) env.Instant {
	if len(s.list) == 0 {
		return env.Never
	}
	next := env.Never
	for _, v := range s.list {
		idle := snapshotIdle
		if !v.confirmed {
			idle = unconfirmedFor
		}
		if at := v.used.Add(idle); v.reading == 0 && at <= now {
			v.over = true
		} else {
			next = min(next, max(at, now.Add(time.Second)))
		}
	}
	s.sweep()
	return next
}

// sweep closes the states that are over.
func (s *snapshots) sweep() {
	kept := s.list[:0]
	for _, v := range s.list {
		if !v.over || v.reading > 0 {
			kept = append(kept, v)
			continue
		}
		if err := v.view.Close(); err != nil && !s.node.stopped {
			s.node.Fail(fmt.Errorf("closing a snapshot: %w", err))
		}
	}
	clear(s.list[len(kept):])
	s.list = kept
}

// stop closes all of them.
func (s *snapshots) stop() {
	for _, v := range s.list {
		v.over = true
	}
	s.sweep()
}
