package front

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/flow"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// A cluster snapshot keeps the engine from deleting the data that it shows, so a node limits their
// number and their lifetime (NODE-20).
const (
	// MaxSnapshots is the default of Limits.Snapshots.
	MaxSnapshots = 8
	// SnapshotIdleTimeout is how long a node keeps a cluster snapshot that nobody reads.
	SnapshotIdleTimeout = time.Minute
	// SnapshotEvictAfter is how long a cluster snapshot must be idle before a new one may evict it.
	// Clients renew their snapshots every 15 s.
	SnapshotEvictAfter = 20 * time.Second
	// unconfirmedTimeout is how long a node keeps a view that has not been confirmed. A
	// confirmation can only succeed while writes are paused, and clients that fail repeatedly would
	// otherwise use up all slots.
	unconfirmedTimeout = flow.MaxPause
)

// snapshots holds the node's parts of cluster snapshots, which clients read page by page. A view
// stays on the node that took it, even if the leader changes or the replica moves away.
type snapshots struct {
	*backend
	views []*snapshotView
}

// snapshotView is the engine snapshot of one partition within a cluster snapshot.
type snapshotView struct {
	snapshot  uint64
	partition raft.GroupID
	view      *machine.View
	lastUsed  env.Instant
	confirmed bool
	// readers counts the jobs that read the view. A released view is closed after the last of them.
	readers  int
	released bool
}

func checkSnapshotID(req *kvpb.Request, _ *machine.Limits) error {
	if req.Snapshot == 0 {
		return errors.New("the snapshot requires an ID")
	}
	return nil
}

// takeSnapshot handles SNAPSHOT_TAKE.
func (f *Front) takeSnapshot(q *request) {
	s := &f.snapshots
	if v := s.find(q.req.Snapshot, q.replica.Group()); v != nil && v.confirmed {
		q.reject(kvpb.Code_INVALID, "a snapshot with this ID has already been taken: use a new ID")
		return
	}
	if !s.makeRoom(q.req.Snapshot) {
		q.rejectOverloaded()
		return
	}
	pause := flow.GrantPause(q.req.SnapshotPauseMs)
	q.use().Barrier().View(f.Host.Now(), q.req.Snapshot, pause, &takeRequest{request: q, snapshots: s})
}

// takeRequest takes the view of a partition.
type takeRequest struct {
	*request
	snapshots *snapshots
	view      *machine.View
}

// Read implements replica.Reader. It runs off the event loop.
func (t *takeRequest) Read(m *machine.Machine) int {
	t.view, t.err = m.View()
	return 0
}

// ReadDone implements replica.Reader.
func (t *takeRequest) ReadDone(uint64) {
	if t.readFailed() {
		return
	}
	// Other partitions may have taken views for other cluster snapshots since the request arrived.
	if !t.snapshots.makeRoom(t.req.Snapshot) {
		t.use().Barrier().Lift(t.req.Snapshot)
		t.ReadDropped(replica.Overloaded)
		return
	}
	t.snapshots.add(&snapshotView{snapshot: t.req.Snapshot, partition: t.replica.Group(), view: t.view, lastUsed: t.Host.Now()})
	t.respond(&kvpb.Response{
		Code: kvpb.Code_OK, Index: t.view.Index(), Newest: t.view.Newest(), HasTtls: true,
		HasKeyspaces: t.view.HasKeyspaces(), OmittedKeyspaces: t.view.OmittedKeyspaces(),
	})
}

// ReadDropped implements replica.Reader.
func (t *takeRequest) ReadDropped(why replica.Drop) {
	if t.view != nil {
		_ = t.view.Close() // Nothing has read the view.
	}
	t.dropped(why)
}

// confirmSnapshot handles SNAPSHOT_CONFIRM.
func (f *Front) confirmSnapshot(q *request) {
	q.use().Barrier().Confirm(q.req.Snapshot, &confirmRequest{request: q, snapshots: &f.snapshots})
}

// confirmRequest confirms that a partition has not changed since its view was taken. The views of
// all partitions then show a single point in time.
type confirmRequest struct {
	*request
	snapshots *snapshots
}

// Read implements replica.Reader.
func (c *confirmRequest) Read(*machine.Machine) int { return 0 }

// ReadDone implements replica.Reader.
func (c *confirmRequest) ReadDone(index uint64) {
	if v := c.snapshots.find(c.req.Snapshot, c.replica.Group()); v != nil {
		v.confirmed = true
	}
	c.respond(&kvpb.Response{Code: kvpb.Code_OK, Index: index})
}

// scanSnapshot handles SNAPSHOT_SCAN, which reads a page of a view or releases the view.
func (f *Front) scanSnapshot(q *request) {
	s, partition := &f.snapshots, raft.GroupID(q.req.Partition)
	if partition == 0 {
		partition = f.cfg.OnlyGroup
	}
	switch v, err := s.find(q.req.Snapshot, partition), checkScan(q.req, &f.cfg.Limits); {
	case v == nil:
		q.reject(kvpb.Code_SNAPSHOT_GONE, fmt.Sprintf("node %d no longer has this snapshot: take a new one", f.cfg.ID))
	case err != nil:
		q.rejectInvalid(err)
	case q.req.SnapshotEnd:
		v.released = true
		s.sweep()
		if r := f.Replicas.Replica(partition); r != nil {
			f.Replicas.Use(r).Barrier().Lift(q.req.Snapshot)
		}
		q.respond(&kvpb.Response{Code: kvpb.Code_OK, Partition: uint64(partition)})
	default:
		v.readers++
		f.Host.Submit(env.LaneSnapshot, &scanJob{snapshots: s, request: q, view: v})
	}
}

// scanJob reads one page of a view.
type scanJob struct {
	snapshots *snapshots
	request   *request
	view      *snapshotView
}

// Run implements env.Job.
func (j *scanJob) Run() {
	q, req := j.request, j.request.req
	scan := j.view.view.Scan
	if req.ScanKeyspaces {
		scan = j.view.view.ScanKeyspaces
	}
	q.pairs, q.more, q.err = scan(&machine.Page{
		Prefix: req.ScanPrefix, From: req.ScanAfter, Backward: req.ScanBackward, Since: req.ScanSince, Limit: q.pageLimit(),
		Bytes: q.cfg.Requests.PageBytes, TTLs: req.ScanTtl,
	})
	q.notePage()
}

// Done implements env.Job.
func (j *scanJob) Done() {
	q, v := j.request, j.view
	v.readers--
	v.lastUsed = q.Host.Now()
	v.released = v.released || q.err != nil
	j.snapshots.sweep()
	if q.err != nil {
		// The client takes a new snapshot, on the node that takes over the leadership.
		q.replica = q.Replicas.Replica(v.partition)
		q.rejectUnreadable(kvpb.Code_SNAPSHOT_GONE)
		return
	}
	pairs := wirePairs(q.pairs)
	for i, p := range pairs {
		p.TtlMs, p.Leased, p.Lease = uint64(q.pairs[i].TTL/time.Millisecond), q.pairs[i].Lease != 0, q.pairs[i].Lease
	}
	q.respond(&kvpb.Response{
		Code: kvpb.Code_OK, Partition: uint64(v.partition), Index: v.view.Index(), Pairs: pairs, More: q.more, HasTtls: q.req.ScanTtl,
	})
}

// find returns the view of a partition in a cluster snapshot, or nil.
func (s *snapshots) find(snapshot uint64, partition raft.GroupID) *snapshotView {
	for _, v := range s.views {
		if v.snapshot == snapshot && v.partition == partition && !v.released {
			return v
		}
	}
	return nil
}

// add keeps a view. It replaces the view of an earlier attempt, which can no longer be confirmed.
func (s *snapshots) add(v *snapshotView) {
	if earlier := s.find(v.snapshot, v.partition); earlier != nil {
		earlier.released = true
		s.sweep()
	}
	s.views = append(s.views, v)
}

// makeRoom reports whether the node can keep the cluster snapshot with the given ID. If necessary,
// it evicts a snapshot that has been abandoned.
func (s *snapshots) makeRoom(id uint64) bool {
	lastUsed := map[uint64]env.Instant{}
	for _, v := range s.views {
		lastUsed[v.snapshot] = max(lastUsed[v.snapshot], v.lastUsed)
		if v.readers > 0 {
			lastUsed[v.snapshot] = env.Never
		}
	}
	if _, known := lastUsed[id]; known || len(lastUsed) < s.cfg.Requests.Snapshots {
		return true
	}
	s.cfg.Requests.Observer.Reached(limit.ClusterSnapshots)
	oldest := s.views[0].snapshot
	for _, v := range s.views {
		if lastUsed[v.snapshot] < lastUsed[oldest] {
			oldest = v.snapshot
		}
	}
	if s.Host.Now().Sub(lastUsed[oldest]) < SnapshotEvictAfter {
		return false
	}
	for _, v := range s.views {
		v.released = v.released || v.snapshot == oldest
	}
	s.sweep()
	return true
}

// expire releases the views that have been idle for too long, and returns when to call it again.
func (s *snapshots) expire(now env.Instant) env.Instant {
	if len(s.views) == 0 {
		return env.Never
	}
	next := env.Never
	for _, v := range s.views {
		timeout := SnapshotIdleTimeout
		if !v.confirmed {
			timeout = unconfirmedTimeout
		}
		if at := v.lastUsed.Add(timeout); v.readers == 0 && at <= now {
			v.released = true
		} else {
			next = min(next, max(at, now.Add(time.Second)))
		}
	}
	s.sweep()
	return next
}

// sweep closes the released views that no job is reading.
func (s *snapshots) sweep() {
	kept := s.views[:0]
	for _, v := range s.views {
		if !v.released || v.readers > 0 {
			kept = append(kept, v)
			continue
		}
		if err := v.view.Close(); err != nil && !s.Run.Stopped() {
			s.Run.Fail(fmt.Errorf("closing a snapshot: %w", err))
		}
	}
	clear(s.views[len(kept):])
	s.views = kept
}

// stop releases all views.
func (s *snapshots) stop() {
	for _, v := range s.views {
		v.released = true
	}
	s.sweep()
}
