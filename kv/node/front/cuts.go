package front

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// reuseViewsFor is how long the view of a partition is kept for further cuts at the same index.
const reuseViewsFor = time.Second

// cutter takes cuts: the state of the partitions that the node leads, at one point in time
// (NODE-26).
//
// That point is a single step of the event loop, in which the cutter notes the commit index of each
// partition. Each replica takes a view when it has applied exactly that index, and confirms that it
// was still the leader after that step. One leadership check serves all partitions (NODE-24).
type cutter struct {
	*backend
	// recent has the latest view of each partition until recentUntil, so that partitions without
	// writes need no new view.
	recent      map[raft.GroupID]*sharedView
	recentUntil env.Instant
}

// sharedView is a view with a reference count.
type sharedView struct {
	*machine.RangeView
	replica *replica.Replica
	refs    int
}

// cut is a machine.Cut with a reference count, and the partitions that it was meant to cover.
type cut struct {
	views   []*sharedView
	indexes []uint64
	// elsewhere are the partitions that the node does not lead.
	elsewhere []*kvpb.RoutingPartition
	state     machine.Cut
	refs      int
	// observer is nil in production.
	observer CutObserver
}

// cutFailure is the reason why a cut could not be taken.
type cutFailure struct {
	group raft.GroupID
	// Either a read was dropped, or the state machine returned an error.
	why replica.Drop
	err error
}

// ledReplicas returns the replicas of those partitions that the node leads, and lists the others. A
// new leader does not count until it knows its commit index.
func (b *backend) ledReplicas(partitions []uint64) (led []*replica.Replica, elsewhere []*kvpb.RoutingPartition) {
	led = make([]*replica.Replica, 0, len(partitions))
	for _, p := range partitions {
		if r := b.Replicas.Replica(raft.GroupID(p)); r != nil && !r.Stopped() && r.Settled() {
			led = append(led, r)
			continue
		}
		elsewhere = append(elsewhere, &kvpb.RoutingPartition{Partition: p, Leader: uint64(b.Directory.LeaderOf(raft.GroupID(p)))})
	}
	return led, elsewhere
}

// take takes a cut of some replicas, and calls done with the cut or with a failure. The cut is only
// valid during the call, unless done adds a reference.
func (c *cutter) take(led []*replica.Replica, elsewhere []*kvpb.RoutingPartition, done func(*cut, *cutFailure)) {
	t := &cutTaking{cutter: c, done: done, waiting: 1, cut: &cut{
		views: make([]*sharedView, len(led)), indexes: make([]uint64, len(led)), elsewhere: elsewhere, refs: 1,
	}}
	if c.Observer != nil {
		t.cut.observer = c.Observer.CutBegan(led)
	}
	confirmations := make([]cutConfirmation, len(led))
	for i, r := range led {
		t.cut.indexes[i] = r.Raft().Commit()
		if v := c.recent[r.Group()]; v != nil && v.replica == r && v.Index() == t.cut.indexes[i] {
			t.cut.views[i] = v
			v.refs++
		} else {
			t.waiting++
			c.Replicas.Use(r).PinnedReads().Read(&viewReader{taking: t, replica: r, position: i})
		}
		confirmations[i] = cutConfirmation{t, r.Group()}
		t.waiting++
		c.LeaderRead(r, &confirmations[i])
	}
	t.readEnded()
}

// cutTaking is a cut that waits for its views and for the confirmation of its leaders.
type cutTaking struct {
	cutter  *cutter
	cut     *cut
	waiting int
	failure *cutFailure
	done    func(*cut, *cutFailure)
}

func (t *cutTaking) readEnded() {
	t.waiting--
	if t.waiting > 0 {
		return
	}
	if t.failure == nil {
		t.cut.state = make(machine.Cut, len(t.cut.views))
		for i, v := range t.cut.views {
			t.cut.state[i] = v.RangeView
		}
	}
	if t.cut.observer != nil {
		t.cut.observer.Ended(t.cut.state)
	}
	t.done(t.cut, t.failure)
	t.cutter.release(t.cut)
}

// fail ends one of the reads. An error of the engine takes precedence, because it stops the node.
func (t *cutTaking) fail(f *cutFailure) {
	if t.failure == nil || f.err != nil {
		t.failure = f
	}
	t.readEnded()
}

// cutConfirmation waits until the leadership of one partition of a cut is confirmed.
type cutConfirmation struct {
	taking *cutTaking
	group  raft.GroupID
}

// OnlyConfirms implements replica.Confirmation.
func (*cutConfirmation) OnlyConfirms() {}

// Read implements replica.Reader.
func (*cutConfirmation) Read(*machine.Machine) int { return 0 }

// ReadDone implements replica.Reader.
func (c *cutConfirmation) ReadDone(uint64) { c.taking.readEnded() }

// ReadDropped implements replica.Reader.
func (c *cutConfirmation) ReadDropped(why replica.Drop) {
	c.taking.fail(&cutFailure{group: c.group, why: why})
}

// viewReader takes the view of one replica for a cut.
type viewReader struct {
	taking   *cutTaking
	replica  *replica.Replica
	position int
	view     *machine.RangeView
	err      error
}

// Read implements replica.Reader. It runs off the event loop.
func (r *viewReader) Read(m *machine.Machine) int {
	r.view, r.err = m.RangeView(r.taking.cutter.cfg.Requests.RecentWriteBytes)
	return 0
}

// ReadDone implements replica.Reader.
func (r *viewReader) ReadDone(index uint64) {
	t := r.taking
	if r.err != nil || index != t.cut.indexes[r.position] {
		r.ReadDropped(replica.NotLeader)
		return
	}
	v := &sharedView{RangeView: r.view, replica: r.replica, refs: 1}
	t.cut.views[r.position] = v
	t.cutter.remember(v)
	t.readEnded()
}

// ReadDropped implements replica.Reader.
func (r *viewReader) ReadDropped(why replica.Drop) {
	if r.view != nil {
		r.taking.cutter.releaseView(&sharedView{RangeView: r.view, refs: 1})
	}
	r.taking.fail(&cutFailure{group: r.replica.Group(), why: why, err: r.err})
}

// remember keeps a view for further cuts.
func (c *cutter) remember(v *sharedView) {
	if c.Run.Stopped() {
		return
	}
	if c.recent == nil {
		c.recent, c.recentUntil = map[raft.GroupID]*sharedView{}, c.Host.Now().Add(reuseViewsFor)
	}
	c.releaseView(c.recent[v.replica.Group()])
	c.recent[v.replica.Group()] = v
	v.refs++
}

// expire releases the views that were kept for further cuts once their time is over, and returns
// when to call it again.
func (c *cutter) expire(now env.Instant) env.Instant {
	if c.recent != nil && now < c.recentUntil {
		return c.recentUntil
	}
	recent := c.recent
	c.recent = nil
	for _, v := range recent { // the order does not matter
		c.releaseView(v)
	}
	return env.Never
}

// release removes a reference to a cut.
func (c *cutter) release(x *cut) {
	x.refs--
	if x.refs == 0 {
		for _, v := range x.views {
			c.releaseView(v)
		}
	}
}

// releaseView removes a reference to a view, which may be nil.
func (c *cutter) releaseView(v *sharedView) {
	if v == nil {
		return
	}
	v.refs--
	if v.refs > 0 {
		return
	}
	if err := v.Close(); err != nil && !c.Run.Stopped() {
		c.Run.Fail(fmt.Errorf("closing the view of a range read: %w", err))
	}
}

// rejectCut responds to a request that needed several partitions, one of which has failed.
func (q *request) rejectCut(f *cutFailure) {
	q.err = f.err
	switch {
	case q.readFailed():
	case f.why == replica.NotLeader && f.group != q.replica.Group():
		q.reject(kvpb.Code_UNAVAILABLE, fmt.Sprintf("node %d lost the leadership of partition %d during the read: try again", q.cfg.ID, f.group))
	default:
		q.dropped(f.why)
	}
}
