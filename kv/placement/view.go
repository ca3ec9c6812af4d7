package placement

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/raft"
)

// view is what the leaders of a group have reported about it.
type view struct {
	group uint64
	// These identify the last known leader and its applied index. leading is set unless it has
	// since reported that it lost leadership.
	node, store, replica, term, index uint64
	leading                           bool
	heard                             env.Instant

	epoch   uint64
	settled bool
	bytes   uint64
	members []MemberReport

	// mark is the index that the leader had applied at markAt. due is the previous mark, which is
	// at least one report interval old. A voter whose log does not reach due is lagging, however
	// busy the group is.
	mark, due uint64
	markAt    env.Instant
	// waitingSince is the first of the successive reports in which the leader had entries to apply,
	// and this applied index. It is env.Never if the last report had none.
	waitingSince env.Instant

	settledConfig settledConfig
}

// settledConfig is the newest configuration that a leader reported as settled. Conclusions drawn
// from it remain true.
type settledConfig struct {
	known       bool
	term, index uint64
	generation  uint32
	members     []MemberReport
}

// HandleReport processes a report, which the driver owns from now on. Reports may be late,
// duplicated or reordered, and come from nodes that are not in the table.
func (d *Driver) HandleReport(now env.Instant, r Report) {
	d.checkPause(now)
	d.noteAlive(now, r)
	d.fresh = true
	for _, v := range d.views {
		if v.node == r.Node && v.store == r.Store {
			v.leading = v.leading && !r.deposes(v)
		}
	}
	for i := range r.Replicas {
		if x := &r.Replicas[i]; x.Leader && isGroup(x.Group) {
			v := d.view(x.Group)
			d.moved = d.moved || x.Term != v.term || x.Epoch != v.epoch || x.Settled != v.settled || !sameVoters(x.Members, v.members)
			v.update(now, d.cfg.ReportEvery/2, &r, x)
		}
	}
}

// deposes reports whether the view's leader no longer leads according to this report. A stale
// report is ignored.
func (r *Report) deposes(v *view) bool {
	x := r.of(v.group)
	if x == nil || x.Replica != v.replica {
		return true
	}
	return !x.Leader && x.Term >= v.term
}

func (d *Driver) view(group uint64) *view {
	v := d.views[group]
	if v == nil {
		v = &view{group: group}
		d.views[group] = v
	}
	return v
}

// update records the report of a leader, unless a newer one is known.
func (v *view) update(now env.Instant, interval time.Duration, r *Report, x *ReplicaReport) {
	if x.Term < v.term || x.Term == v.term && x.Index < v.index {
		return
	}
	if x.Term > v.term {
		v.mark, v.due, v.markAt = x.Index, x.Index, now
	} else if now.Sub(v.markAt) >= interval {
		v.mark, v.due, v.markAt = x.Index, v.mark, now
	}
	waiting := slices.ContainsFunc(x.Members, func(m MemberReport) bool { return m.Replica == x.Replica && m.Match > x.Index })
	if !waiting {
		v.waitingSince = env.Never
	} else if x.Term > v.term || x.Index > v.index || v.waitingSince == env.Never {
		v.waitingSince = now
	}
	v.node, v.store, v.replica, v.term, v.index = r.Node, r.Store, x.Replica, x.Term, x.Index
	v.leading, v.heard = true, now
	v.epoch, v.settled, v.bytes, v.members = x.Epoch, x.Settled, x.Bytes, x.Members
	if x.Settled {
		v.settledConfig = settledConfig{known: true, term: x.Term, index: x.Index, generation: x.Generation, members: x.Members}
	}
}

// stuck reports whether the leader's reports show that it completes no write (HEALTH-9).
func (v *view) stuck() bool {
	return v.leading && v.waitingSince != env.Never && v.heard.Sub(v.waitingSince) >= health.StuckAfter
}

// behind reports whether a voter is inactive, or lacks entries that it should have by now.
func (v *view) behind(m *MemberReport) bool {
	return m.Voter && m.Replica != v.replica && (!m.CaughtUp || m.Match < v.due)
}

// changesVoters reports whether the voters may differ from those of the last settled configuration.
func (v *view) changesVoters() bool {
	voters := func(members []MemberReport) []MemberReport {
		return slices.DeleteFunc(slices.Clone(members), func(m MemberReport) bool { return !m.Voter })
	}
	return !v.settled && !sameVoters(voters(v.members), voters(v.settledConfig.members))
}

func sameVoters(a, b []MemberReport) bool {
	return slices.EqualFunc(a, b, func(x, y MemberReport) bool { return x.Replica == y.Replica && x.Voter == y.Voter })
}

func hasReplica(members []MemberReport, replica uint64) bool {
	return slices.ContainsFunc(members, func(m MemberReport) bool { return m.Replica == replica })
}

// gone reports whether a replica was removed: a committed configuration lacks it, although its
// generation was assigned by then (CONF-4).
func (v *view) gone(replica uint64) bool {
	return v.settledConfig.known && raft.ReplicaID(replica).Generation() <= v.settledConfig.generation &&
		!hasReplica(v.settledConfig.members, replica) && !hasReplica(v.members, replica)
}

// Gone is a replica to be destroyed.
type Gone struct{ Group, Replica uint64 }

// Gone returns the removed replicas among those that the node last reported for this store. The
// node must destroy them. Lost reports can delay that, but never add a replica (PLACE-7).
func (d *Driver) Gone(node, store uint64) (gone []Gone) {
	x := d.contacts[origin{node, store}]
	if x == nil {
		return nil
	}
	for i := range x.report.Replicas {
		r := &x.report.Replicas[i]
		if v := d.views[r.Group]; v != nil && v.gone(r.Replica) {
			gone = append(gone, Gone{Group: r.Group, Replica: r.Replica})
		}
	}
	return gone
}

// LeaderHint is the last known leader of a group.
type LeaderHint struct{ Group, Node, Term uint64 }

// Leaders returns the known leaders, ascending by group, as hints for clients.
func (d *Driver) Leaders() (hints []LeaderHint) {
	for _, group := range slices.Sorted(maps.Keys(d.views)) {
		if v := d.views[group]; v.leading {
			hints = append(hints, LeaderHint{Group: group, Node: v.node, Term: v.term})
		}
	}
	return hints
}

// observation is the input of a decision: the table, and the liveness of its nodes.
type observation struct {
	d     *Driver
	now   env.Instant
	s     *State
	nodes map[uint64]nodeStatus
	// incoming has the bytes that are being copied to each node. It is nil until hasRoom needs it.
	incoming map[uint64]uint64
}

func (d *Driver) observe(now env.Instant, s *State) *observation {
	b := &observation{d: d, now: now, s: s, nodes: make(map[uint64]nodeStatus, len(s.Nodes))}
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.State != Removed {
			b.nodes[n.ID] = d.status(now, n)
		}
	}
	return b
}

// leader returns the view of a group whose leader reported within DeadAfter, else nil.
func (b *observation) leader(group uint64) *view {
	if v := b.d.views[group]; v != nil && v.leading && b.now.Sub(v.heard) < b.d.cfg.DeadAfter {
		return v
	}
	return nil
}

// leaderless reports whether the group has had no leader for so long that nothing can be in
// progress.
func (b *observation) leaderless(group uint64) bool {
	since := b.d.began
	if v := b.d.views[group]; v != nil {
		since = max(since, v.heard)
	}
	return b.leader(group) == nil && b.now.Sub(since) >= b.d.cfg.DeadAfter
}

// member returns the group's replica on the node, if it is in the node's current store.
func (b *observation) member(v *view, p *Partition, node uint64) (MemberReport, bool) {
	n := b.s.Node(node)
	i := slices.IndexFunc(v.members, func(m MemberReport) bool {
		return n != nil && m.Node() == node && isCurrent(&m, p, n)
	})
	if i < 0 {
		return MemberReport{}, false
	}
	return v.members[i], true
}

// isCurrent reports whether the member is in the node's current store. If the configuration names
// no store for the member, it is in the store of the group's initial replica.
func isCurrent(m *MemberReport, p *Partition, n *Node) bool {
	if m.Store != 0 {
		return m.Store == n.Store
	}
	began := p.initialStore(n.ID)
	return began == 0 || began == n.Store
}

// reached reports whether the group has reached its target: a settled configuration with exactly
// these voters.
func (b *observation) reached(p *Partition) bool {
	v := b.leader(p.Group)
	if v == nil || !v.settled || v.epoch != p.Epoch || len(v.members) != len(p.Replicas) {
		return false
	}
	for _, id := range p.Replicas {
		if m, ok := b.member(v, p, id); !ok || !m.Voter {
			return false
		}
	}
	return true
}

// voters returns the nodes of the live voters. In a joint configuration these are the incoming
// voters.
func (b *observation) voters(v *view, p *Partition) (nodes []uint64) {
	for i := range v.members {
		m := &v.members[i]
		x := b.nodes[m.Node()]
		if m.Voter && x.live() && isCurrent(m, p, x.Node) {
			nodes = append(nodes, m.Node())
		}
	}
	return nodes
}

// absent returns the nodes of voters that are dead, but have not lost their data as far as known.
func (b *observation) absent(v *view, p *Partition) (nodes []uint64) {
	for i := range v.members {
		m := &v.members[i]
		if n := b.s.Node(m.Node()); m.Voter && n != nil && !b.nodes[n.ID].live() && isCurrent(m, p, n) {
			nodes = append(nodes, n.ID)
		}
	}
	return nodes
}

func sameSet(a, b []uint64) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(x uint64) bool { return !slices.Contains(b, x) })
}

// without returns the members of a that are not in b.
func without(a, b []uint64) (rest []uint64) {
	for _, x := range a {
		if !slices.Contains(b, x) {
			rest = append(rest, x)
		}
	}
	return rest
}

// Evidence is what a driver knows about a node in addition to the table, for commands that must not
// rely on the table alone.
type Evidence struct {
	// Answers: the store in the table reported recently.
	Answers bool
	// Dead: the node has been silent for DriverConfig.DeadAfter, or was given up (PLACE-13).
	Dead bool
	// Member lists the groups with a replica on the node.
	Member []uint64
	// Unknown lists the groups for which this is uncertain: they have no leader, their
	// configuration is changing, or its epoch differs from the table's.
	Unknown []uint64
	// Needed are the groups that have no live majority without the node.
	Needed []uint64
}

// Evidence returns what is known of a node.
func (d *Driver) Evidence(now env.Instant, s *State, node uint64) Evidence {
	b := d.observe(now, s)
	x := b.nodes[node]
	e := Evidence{Answers: x.reports, Dead: x.dead}
	for i := range s.Partitions {
		p := &s.Partitions[i]
		if b.needs(p, node) {
			e.Needed = append(e.Needed, p.Group)
		}
		switch v := b.leader(p.Group); {
		case v != nil && slices.ContainsFunc(v.members, func(m MemberReport) bool { return m.Node() == node }):
			e.Member = append(e.Member, p.Group)
		case v == nil || !v.settled || v.epoch != p.Epoch:
			e.Unknown = append(e.Unknown, p.Group)
		}
	}
	return e
}

// needs reports whether the node is a voter of the group without which the live voters are not a
// majority: in the last known configuration, or in the target, if that may not be reached yet.
func (b *observation) needs(p *Partition, node uint64) bool {
	v := b.d.views[p.Group]
	if v != nil {
		var votes ballot
		for i := range v.members {
			m := &v.members[i]
			if n := b.s.Node(m.Node()); m.Voter || m.Outgoing {
				votes.add(m.Node() == node, n != nil && isCurrent(m, p, n) && b.nodes[m.Node()].recent)
			}
		}
		if votes.needed() {
			return true
		}
	}
	if b.reached(p) {
		return false
	}
	var votes ballot
	for _, id := range p.Replicas {
		votes.add(id == node, b.nodes[id].recent)
	}
	return votes.needed()
}

// ballot counts voters, with and without one node.
type ballot struct {
	voters, others int
	has            bool
}

func (x *ballot) add(same, recent bool) {
	x.voters++
	if same {
		x.has = true
	} else if recent {
		x.others++
	}
}

// needed reports whether the node is a voter and the other live voters are not a majority.
func (x *ballot) needed() bool { return x.has && x.others <= x.voters/2 }
