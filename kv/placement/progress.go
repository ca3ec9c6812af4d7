package placement

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

// Phase is the state of a group relative to its target.
type Phase int

const (
	// PhaseOK: the group is where it should be.
	PhaseOK Phase = iota
	// PhaseCreating: the group has no record, or no leader yet.
	PhaseCreating
	// PhaseUnknown: this driver knows no leader, and is too new to conclude that there is none.
	PhaseUnknown
	// PhaseUnavailable: the group has no leader.
	PhaseUnavailable
	// PhaseAdding: a target node has no replica yet.
	PhaseAdding
	// PhaseCatchingUp: a replica is being copied.
	PhaseCatchingUp
	// PhaseSwapping: the voters are being changed. The group may still need a majority of the
	// previous voters.
	PhaseSwapping
	// PhaseWaiting: the group is waiting for other moves.
	PhaseWaiting
	// PhaseUnderReplicated: a replica is dead, unreachable or lagging, or there are too few
	// replicas.
	PhaseUnderReplicated
	// PhaseCleaning: a removed replica is not destroyed yet.
	PhaseCleaning
	numPhases
)

// String names the phase.
func (p Phase) String() string {
	if p < 0 || p >= numPhases {
		return fmt.Sprintf("unknown phase %d", int(p))
	}
	return [...]string{
		"ok", "creating", "unknown", "unavailable", "adding", "catching up", "swapping", "waiting", "under-replicated", "cleaning",
	}[p]
}

// Progress is the state of the cluster and of its moves.
type Progress struct {
	// Nodes are the nodes in the table that have not been removed, in ascending order.
	// UnknownStores send reports, but are not in the table.
	Nodes         []NodeProgress
	UnknownStores []UnknownStore
	// Groups are all groups of the cluster, ascending.
	Groups []GroupProgress
	// Phases counts the groups of each phase.
	Phases [numPhases]int
	// Copies is how many replicas must still be copied to reach the goal, Bytes their size and Done
	// the part that is copied, as far as known.
	Copies      int
	Bytes, Done uint64
	// Rate is the measured copy rate in bytes per second, 0 if unknown. Left is the remaining time
	// at this rate, negative if unknown.
	Rate uint64
	Left time.Duration
}

// NodeProgress is the state of a node.
type NodeProgress struct {
	Node
	// Heard is set if the node has reported to this driver. Silent is the time since its last
	// report, or since the driver began waiting for one.
	Heard  bool
	Silent time.Duration
	// Outdated is as in the node's last report.
	Outdated bool
	// Dead is set if the node has been silent for DeadAfter, or was given up because of its
	// Obstacle. Probation is how much longer it receives no replicas after having been dead.
	Dead      bool
	Obstacle  Obstacle
	Probation time.Duration
	// Wanted counts the groups with this node in the target, Goal in the final placement. Replicas
	// and Leads are as reported.
	Wanted, Goal, Replicas, Leads int
}

// UnknownStore is a store that reports, but is not in the table for its node.
type UnknownStore struct {
	Node, Store uint64
	Address     string
	Silent      time.Duration
}

// GroupProgress is the state of a group.
type GroupProgress struct {
	Group, Epoch uint64
	Phase        Phase
	// Wanted is the target, Goal the final placement, and Voters the current voters, as far as they
	// are known. Leader is 0 if there is no leader.
	Wanted, Goal, Voters []uint64
	Leader               uint64
	// Live counts the target nodes that are live voters. Behind are the voters that are inactive,
	// or lack entries that they should have by now.
	Live   int
	Behind []uint64
	// Copies are the replicas that must still be copied; Bytes and Done as in Progress.
	Copies      int
	Bytes, Done uint64
}

// Progress returns the current state. It has no side effects.
func (d *Driver) Progress(now env.Instant, s *State) Progress {
	var out Progress
	if !s.Bootstrapped() {
		out.UnknownStores = d.unknownStores(now)
		return out
	}
	b := d.observe(now, s)
	for group := uint64(1); group <= uint64(s.Cluster.Partitions); group++ {
		out.add(b.groupProgress(group))
	}
	out.add(b.groupProgress(MetaGroup))
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.State != Removed {
			out.Nodes = append(out.Nodes, b.nodeProgress(n, out.Groups))
		}
	}
	out.UnknownStores = slices.DeleteFunc(d.unknownStores(now), func(x UnknownStore) bool {
		n := s.Node(x.Node)
		return n != nil && n.Store == x.Store
	})
	out.Rate = d.copyRate.rate
	out.Left = d.copyRate.left(out.Bytes - out.Done)
	return out
}

func (p *Progress) add(g GroupProgress) {
	p.Groups = append(p.Groups, g)
	p.Phases[g.Phase]++
	p.Copies += g.Copies
	p.Bytes += g.Bytes
	p.Done += g.Done
}

func (d *Driver) unknownStores(now env.Instant) (all []UnknownStore) {
	for _, o := range d.origins() {
		if x := d.contacts[o]; x.reported {
			all = append(all, UnknownStore{o.node, o.store, x.report.Address, d.silence(now, x)})
		}
	}
	return all
}

func (b *observation) nodeProgress(n *Node, groups []GroupProgress) NodeProgress {
	out := NodeProgress{Node: *n}
	for i := range groups {
		if slices.Contains(groups[i].Wanted, n.ID) {
			out.Wanted++
		}
		if slices.Contains(groups[i].Goal, n.ID) {
			out.Goal++
		}
	}
	x := b.d.contacts[origin{n.ID, n.Store}]
	if x == nil {
		return out
	}
	out.Heard, out.Silent, out.Dead = x.reported, b.d.silence(b.now, x), b.nodes[n.ID].dead
	out.Obstacle, out.Outdated = x.obstacle, x.report.Outdated
	if x.flaps > 0 {
		out.Probation = max(x.trusted.Sub(b.now), 0)
	}
	out.Replicas = len(x.report.Replicas)
	for i := range x.report.Replicas {
		if x.report.Replicas[i].Leader {
			out.Leads++
		}
	}
	return out
}

func (b *observation) groupProgress(group uint64) GroupProgress {
	out := GroupProgress{Group: group}
	p := b.s.Partition(group)
	if p == nil {
		out.Phase = PhaseCreating
		return out
	}
	out.Epoch, out.Wanted, out.Goal = p.Epoch, p.Replicas, orElse(b.d.goalOf(b, p), p.Replicas)
	v := b.leader(group)
	if v == nil {
		switch {
		case b.leaderless(group):
			out.Phase = PhaseUnavailable
		case p.Epoch == 1 && !b.hadLeader(group):
			out.Phase = PhaseCreating
		default:
			out.Phase = PhaseUnknown
		}
		return out
	}
	out.Leader = v.node
	for i := range v.members {
		if m := &v.members[i]; m.Voter {
			out.Voters = append(out.Voters, m.Node())
			if v.behind(m) {
				out.Behind = append(out.Behind, m.Node())
			}
		}
	}
	slices.Sort(out.Voters)
	slices.Sort(out.Behind)
	for _, id := range b.voters(v, p) {
		if slices.Contains(p.Replicas, id) {
			out.Live++
		}
	}
	b.countCopies(&out, p, v)
	out.Phase = b.phase(&out, p, v)
	return out
}

// hadLeader reports whether a group is known to have had a leader. A new driver has not seen the
// earlier leaders, but only a leader can have committed an entry that a replica has applied.
func (b *observation) hadLeader(group uint64) bool {
	for _, x := range b.d.contacts {
		if r := x.report.of(group); r != nil && r.Index > 0 {
			return true
		}
	}
	return b.d.views[group] != nil
}

// countCopies counts the nodes of the target and of the goal that have no voter. Target nodes may
// already have a partial copy.
func (b *observation) countCopies(out *GroupProgress, p *Partition, v *view) {
	for _, id := range append(slices.Clone(p.Replicas), without(out.Goal, p.Replicas)...) {
		m, ok := b.member(v, p, id)
		if m.Voter || b.nodes[id].severity() > 0 {
			continue
		}
		out.Copies++
		out.Bytes += v.bytes
		if ok && m.CaughtUp {
			out.Done += v.bytes
		} else if ok {
			out.Done += min(b.copied(p.Group, id, m.Replica), v.bytes)
		}
	}
}

// copied is the size that a replica reports.
func (b *observation) copied(group, node, replica uint64) uint64 {
	x := b.d.contacts[origin{node, b.nodes[node].Store}]
	if x == nil {
		return 0
	}
	if r := x.report.of(group); r != nil && r.Replica == replica {
		return r.Bytes
	}
	return 0
}

func (b *observation) phase(out *GroupProgress, p *Partition, v *view) Phase {
	if v.changesVoters() {
		return PhaseSwapping // even if the group already has another target
	}
	if !b.reached(p) {
		phase := PhaseSwapping
		for _, id := range p.Replicas {
			switch m, ok := b.member(v, p, id); {
			case !ok:
				return PhaseAdding
			case !m.Voter && !m.CaughtUp:
				phase = PhaseCatchingUp
			}
		}
		return phase
	}
	// A cluster of one node is not meant to have further replicas yet.
	tooFew := p.Group != MetaGroup && len(p.Replicas) < b.s.Cluster.Replicas && len(b.nodes) > 1
	switch {
	case out.Live < len(p.Replicas) || len(p.Replicas) < len(out.Goal) || tooFew:
		return PhaseUnderReplicated
	case !sameSet(out.Goal, p.Replicas):
		return PhaseWaiting
	case len(out.Behind) > 0:
		return PhaseUnderReplicated
	case b.remains(p.Group, v):
		return PhaseCleaning
	}
	return PhaseOK
}

// remains reports whether a live node still has a removed replica of the group.
func (b *observation) remains(group uint64, v *view) bool {
	for o, x := range b.d.contacts {
		// The last report of a lost store, or of a node that was removed while it was down, never
		// changes.
		n := b.s.Node(o.node)
		retired := n != nil && (n.Store != o.store || n.State == Removed)
		if retired || b.d.isDead(b.now, x) {
			continue
		}
		if r := x.report.of(group); r != nil && v.gone(r.Replica) {
			return true
		}
	}
	return false
}

// rateWindow is the number of report intervals over which the copy rate is measured.
const rateWindow = 10

// copyRate measures how fast copies grow, to estimate the remaining time.
type copyRate struct {
	since env.Instant
	bytes uint64
	// rate is in bytes per second, 0 if nothing was copied yet.
	rate uint64
}

// note compares a report with the previous one of the same store, for replicas that are being
// copied.
func (p *copyRate) note(d *Driver, now env.Instant, x *contact, r *Report) {
	for i := range r.Replicas {
		c := &r.Replicas[i]
		if v := d.views[c.Group]; v == nil || !v.learner(c.Replica) {
			continue
		}
		before := uint64(0)
		if old := x.report.of(c.Group); old != nil && old.Replica == c.Replica {
			before = old.Bytes
		}
		if c.Bytes > before {
			p.bytes += c.Bytes - before
		}
	}
	elapsed := now.Sub(p.since)
	if elapsed < rateWindow*d.cfg.ReportEvery {
		return
	}
	// A window in which nothing was copied does not count.
	if p.bytes > 0 {
		rate := uint64(float64(p.bytes) / elapsed.Seconds())
		if p.rate > 0 {
			rate = (rate + p.rate) / 2
		}
		p.rate = max(rate, 1)
	}
	p.since, p.bytes = now, 0
}

// learner reports whether the replica is being copied.
func (v *view) learner(replica uint64) bool {
	for _, m := range v.members {
		if m.Replica == replica {
			return !m.Voter && !m.Outgoing
		}
	}
	return false
}

// left returns how long copying the bytes takes at the measured rate, or a negative value if the
// rate is unknown.
func (p *copyRate) left(bytes uint64) time.Duration {
	switch {
	case bytes == 0:
		return 0
	case p.rate == 0:
		return -1
	}
	return time.Duration(bytes/p.rate)*time.Second + time.Duration(bytes%p.rate*uint64(time.Second)/p.rate)
}
