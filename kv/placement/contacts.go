package placement

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// maxContacts limits the number of stores that a driver tracks.
const maxContacts = 4 * MaxNodes

// origin identifies the sender of a report: a node and its store. It distinguishes two processes
// that use the same node id.
type origin struct{ node, store uint64 }

func (o origin) compare(p origin) int {
	return cmp.Or(cmp.Compare(o.node, p.node), cmp.Compare(o.store, p.store))
}

// contact is what the driver knows about the liveness of an origin.
type contact struct {
	// heard is the time of the last report, or when the driver first learned of the origin.
	heard    env.Instant
	reported bool
	// listed is set if this store is in the table.
	listed bool
	// flaps counts how often the node has returned after being considered dead. trusted is when its
	// probation ends.
	flaps   int
	trusted env.Instant
	report  Report

	// uninformed counts the successive outdated reports since the store was listed, and
	// uninformedSince is the time of the first one.
	uninformed      int
	uninformedSince env.Instant
	// complaint is the node's last one, which arrived at complained.
	complaint  Complaint
	complained env.Instant
	// obstacle is as of the last Step. If it disables the node, disabled is since when, and expired
	// is set after DeadAfter. givenUp is set while the node counts as dead because of it.
	obstacle         Obstacle
	disabled         env.Instant
	expired, givenUp bool
	// room is the last Room.Bytes, if roomKnown is set.
	room      uint64
	roomKnown bool
	// condition is what the last event said about the node.
	condition condition
}

// silence returns the time since the last report, counting only while the driver was running.
func (d *Driver) silence(now env.Instant, x *contact) time.Duration {
	return now.Sub(max(x.heard, d.began))
}

// checkPause detects that the driver has not been called for a long time, for example because its
// process was suspended. The nodes are not to blame for that silence, so their timeouts restart.
func (d *Driver) checkPause(now env.Instant) {
	if now.Sub(d.called) > suspectAfter*d.cfg.ReportEvery {
		d.began = now
	}
	d.called = now
}

func (d *Driver) isDead(now env.Instant, x *contact) bool {
	return d.silence(now, x) >= d.cfg.DeadAfter
}

// Dead reports whether the driver considers a node dead.
func (d *Driver) Dead(now env.Instant, n *Node) bool { return d.status(now, n).dead }

// probation is how long the node must report before it gets replicas again.
func (d *Driver) probation(flaps int) time.Duration {
	return d.cfg.FlapDamping << min(flaps-1, 6)
}

func (d *Driver) beginProbation(now env.Instant, x *contact) {
	x.flaps++
	x.trusted = now.Add(d.probation(x.flaps))
}

// contact returns the contact, and creates it if needed.
func (d *Driver) contact(now env.Instant, o origin) *contact {
	x := d.contacts[o]
	if x == nil {
		d.evict()
		x = &contact{heard: now}
		d.contacts[o] = x
	}
	return x
}

// evict makes room for another contact. Of the contacts that are not in the table, it drops the one
// that has been silent longest. The table accounts for at most MaxNodes contacts.
func (d *Driver) evict() {
	if len(d.contacts) < maxContacts {
		return
	}
	var oldest origin
	for o, x := range d.contacts {
		y := d.contacts[oldest]
		if !x.listed && (y == nil || cmp.Or(cmp.Compare(x.heard, y.heard), o.compare(oldest)) < 0) {
			oldest = o
		}
	}
	delete(d.contacts, oldest)
}

// noteAlive records that the node is alive.
func (d *Driver) noteAlive(now env.Instant, r Report) {
	x := d.contact(now, origin{r.Node, r.Store})
	if d.isDead(now, x) {
		d.beginProbation(now, x)
	}
	if x.flaps > 0 && !x.obstacle.disables() && now >= x.trusted.Add(d.probation(x.flaps)) {
		x.flaps = 0
	}
	x.noteInformed(now, &r)
	d.copyRate.note(d, now, x, &r)
	x.heard, x.reported, x.report = now, true, r
}

// noteTable records which stores are in the table.
func (d *Driver) noteTable(now env.Instant, s *State) {
	for _, x := range d.contacts {
		x.listed = false
	}
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.State != Removed {
			d.contact(now, origin{n.ID, n.Store}).listed = true
		}
	}
}

// nodeStatus is the record of a node and its liveness.
type nodeStatus struct {
	*Node
	// dead: the node has been silent for DeadAfter, or was given up because of its obstacle.
	// reports: it has reported recently. recent: in addition, it is not outdated, and no obstacle
	// disables it. eligible: it may receive replicas. answers: it has not been silent for long,
	// counting only while the driver was running.
	dead, reports, recent, eligible, answers bool
	onProbation                              bool
	obstacle                                 Obstacle
	// load is the load in the node's last report.
	load int
	// room is the last Room.Bytes, if roomKnown is set.
	room      uint64
	roomKnown bool
}

// live reports whether the node is in the table and not dead.
func (x nodeStatus) live() bool { return x.Node != nil && !x.dead }

// inRing reports whether partitions are placed on the node.
func (x nodeStatus) inRing() bool { return x.live() && x.State == Up }

// receives reports whether a copy to the node can make progress.
func (x nodeStatus) receives() bool { return x.live() && x.answers && x.obstacle == NoObstacle }

// lingers reports whether groups keep their replicas on the node until enough others remain
// (PLACE-11).
func (x nodeStatus) lingers() bool { return x.live() && x.State == Draining && !x.Forced }

// severity ranks the reasons to move replicas off the node. It is 0 if there is no reason.
func (x nodeStatus) severity() int {
	switch {
	case x.Node == nil || x.State == Removed:
		return 3
	case x.dead:
		return 2
	case x.State == Draining:
		return 1
	}
	return 0
}

func (d *Driver) status(now env.Instant, n *Node) nodeStatus {
	x := d.contacts[origin{n.ID, n.Store}]
	if x == nil {
		return nodeStatus{Node: n} // the driver has just learned of it
	}
	st := nodeStatus{Node: n, dead: d.isDead(now, x) || x.givenUp, obstacle: x.obstacle, onProbation: x.flaps > 0 && now < x.trusted}
	st.reports = x.reported && now.Sub(x.heard) < suspectAfter*d.cfg.ReportEvery
	st.recent = st.reports && !x.report.Outdated && !st.dead && !x.obstacle.disables()
	st.answers, st.load = d.silence(now, x) < suspectAfter*d.cfg.ReportEvery, x.report.Load
	st.room = x.room
	st.roomKnown = x.roomKnown
	st.eligible = st.recent && n.State == Up && !st.onProbation && x.obstacle == NoObstacle
	return st
}

// nextDue returns the earliest time at which a node times out, a probation ends, or the driver must
// run so as not to appear paused.
func (d *Driver) nextDue(now env.Instant) env.Instant {
	due := now.Add(suspectAfter * d.cfg.ReportEvery / 2) // else it would seem paused
	consider := func(at env.Instant) {
		if at > now {
			due = min(due, at)
		}
	}
	consider(d.began.Add(d.cfg.DeadAfter))
	for _, x := range d.contacts {
		if x.listed {
			consider(max(x.heard, d.began).Add(d.cfg.DeadAfter))
			consider(x.trusted)
		}
	}
	for _, v := range d.views {
		consider(v.heard.Add(d.cfg.DeadAfter))
	}
	return due
}

// origins returns the known origins, ascending.
func (d *Driver) origins() []origin {
	return slices.SortedFunc(maps.Keys(d.contacts), origin.compare)
}
