package sim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// unrepaired describes something that should have been repaired after healing, or returns "". A
// node that lost its data needs a new replica, a learner that awaits promotion must become a voter,
// and a watch must see the last changes. Plans with a hung disk are exempt.
func (r *runner) unrepaired() string {
	if r.plan.Has(plan.HangDisk) {
		return ""
	}
	if r.plan.Sharded() {
		return cmp.Or(r.unplaced(), r.behindLevel(nil), r.behind(), r.unfinished(), r.clients.Lagging())
	}
	leader := r.cluster.Leader()
	if leader == 0 {
		return "no leader"
	}
	core := r.cluster.Member(leader).Replica(node.TheGroup).Raft()
	config := core.CommittedConfiguration()
	if config.Joint() {
		return fmt.Sprintf("the joint configuration %v was not left", config)
	}
	for m := range r.cluster.Running {
		member, ok := config.OnNode(uint64(m.Number))
		rep := m.Replica(node.TheGroup)
		if !ok {
			if rep != nil && r.asks(rep.Raft(), &config) {
				return fmt.Sprintf("node %d was removed, and still asks for votes", m.Number)
			}
			continue
		}
		switch {
		case rep == nil || rep.ID() != raft.ReplicaID(member.ID):
			return fmt.Sprintf("node %d lacks replica %d.%d", m.Number, m.Number, raft.ReplicaID(member.ID).Generation())
		case member.Promote:
			return fmt.Sprintf("node %d waits for its promotion", m.Number)
		}
	}
	return cmp.Or(r.behindLevel(&config), r.behind(), r.clients.Lagging())
}

// unfinished describes a partition that still has state of a transaction, or returns "".
func (r *runner) unfinished() string {
	for _, group := range r.cluster.Groups() {
		if leader := r.cluster.LeaderOf(group); leader != 0 {
			if left := r.cluster.Member(leader).Replica(group).Txns(); left.Any() {
				return fmt.Sprintf("group %d still has %d prepared transactions and %d commit decisions", group, left.Prepared, left.Decisions)
			}
		}
	}
	return ""
}

// asks reports whether a replica asks a running member for its vote. If all the members that it
// knows were replaced, none of them can notify it of its own removal.
func (r *runner) asks(core *raft.Raft, config *confchange.Config) bool {
	return (core.Role() == raft.Candidate || core.Role() == raft.PreCandidate) &&
		slices.ContainsFunc(core.Voters(), func(id raft.ReplicaID) bool {
			_, member := config.Member(uint64(id))
			return member && r.cluster.Alive(int(id.Node())) != nil
		})
}

// behind describes a running member that has not applied what its leader had committed when the
// clients finished. There are later entries, because sessions are still kept alive.
func (r *runner) behind() string {
	for _, group := range r.cluster.Groups() {
		leader := r.cluster.LeaderOf(group)
		if leader == 0 {
			continue
		}
		core := r.cluster.Member(leader).Replica(group).Raft()
		if r.committed[group] == 0 {
			r.committed[group] = core.Commit()
		}
		for _, member := range core.CommittedConfiguration().Members {
			m := r.cluster.Alive(int(raft.ReplicaID(member.ID).Node()))
			if m == nil || r.nemesis.deaf(m.Number) {
				continue
			}
			rep := m.Replica(group)
			if rep == nil || rep.ID() != raft.ReplicaID(member.ID) {
				continue // unplaced reports that
			}
			if applied, _ := rep.Applied(); applied < r.committed[group] {
				return fmt.Sprintf("node %d has applied entry %d of group %d, but entry %d was committed long ago", m.Number, applied, group, r.committed[group])
			}
		}
	}
	return ""
}

// maxRepairBounds is the time limit for repairs that make progress, as a multiple of recoveryBound.
// A long log may be copied entry by entry.
const maxRepairBounds = 20

// repairing watches the progress of repairs.
type repairing struct {
	progress uint64
	since    time.Duration
}

// inProgress reports whether a repair is unfinished and has made progress recently.
func (p *repairing) inProgress(r *runner) bool {
	if r.unrepaired() == "" {
		return false
	}
	progress := uint64(0)
	for m := range r.cluster.Running {
		for rep := range m.Replicas() {
			progress += rep.Raft().Durable() + rep.Raft().Commit() + rep.Raft().ConfigIndex() + rep.Raft().Term()
		}
	}
	now := time.Duration(r.world.Now())
	if progress != p.progress {
		p.progress, p.since = progress, now
	}
	bound := recoveryBound(r.plan) + placementBound(r.plan)
	if now >= r.nemesis.healedAt+bound && r.removedLeaderRemains() {
		return false // The repair may never end.
	}
	return now-p.since < bound && now < r.nemesis.healedAt+maxRepairBounds*bound
}

// placementBound is how long the plan's driver may wait for a silent node, or one that was dead
// before.
func placementBound(p *plan.Plan) time.Duration {
	if !p.Sharded() {
		return 0
	}
	return 3*p.Sharding.DeadAfter + 130*p.Sharding.FlapDamping
}

// table is the newest table of the running nodes, nil if there is none.
func (r *runner) table() *placement.State {
	var newest *placement.State
	for m := range r.cluster.Running {
		if t := m.Table(); t != nil && (newest == nil || t.Version > newest.Version) {
			newest = t
		}
	}
	return newest
}

// unplaced returns what still differs from the wanted placement some time after healing; it is
// empty if nothing does.
func (r *runner) unplaced() string {
	t := r.table()
	if t == nil {
		return "no node has a table"
	}
	if n := len(t.Partitions) - 1; n != t.Cluster.Partitions {
		return fmt.Sprintf("%d of %d partitions exist", n, t.Cluster.Partitions)
	}
	if !r.nemesis.mayHaveReplicas(t.Cluster.Replicas) {
		return fmt.Sprintf("the table has %d replicas, which is not what the operator asked for last", t.Cluster.Replicas)
	}
	for i := range t.Partitions {
		if wrong := r.misplaced(t, &t.Partitions[i]); wrong != "" {
			return fmt.Sprintf("group %d (epoch %d, target nodes %v): %s", t.Partitions[i].Group, t.Partitions[i].Epoch, t.Partitions[i].Replicas, wrong)
		}
	}
	for m := range r.cluster.Running {
		if orphan := r.orphan(t, m); orphan != "" {
			return orphan
		}
	}
	return cmp.Or(r.unbalanced(t), r.outdated(t), r.unnamed(t))
}

// unnamed returns a deaf node that has replicas to take, but that the driver's status does not
// name.
func (r *runner) unnamed(t *placement.State) string {
	driver := r.cluster.Alive(r.cluster.Leader())
	if driver == nil || driver.Driver() == nil {
		return ""
	}
	for _, n := range driver.Driver().Progress(driver.Process.Host().Now(), t).Nodes {
		if r.nemesis.deaf(int(n.ID)) && n.Goal > 0 && !n.Dead {
			return fmt.Sprintf("node %d cannot be reached, but the driver has not given it up", n.ID)
		}
	}
	return ""
}

// runs reports whether a node of the table runs, with the same log, and can be reached.
func (r *runner) runs(t *placement.State, id uint64) bool {
	n := t.Node(id)
	m := r.cluster.Alive(int(id))
	return n != nil && n.State != placement.Removed && m != nil && r.cluster.Store(int(id)) == n.Store && !r.nemesis.deaf(int(id))
}

// completes reports whether all nodes run that should have the group.
func (r *runner) completes(t *placement.State, p *placement.Partition) bool {
	return !slices.ContainsFunc(p.Replicas, func(id uint64) bool { return !r.runs(t, id) })
}

// useful are the running nodes that may have partitions.
func (r *runner) useful(t *placement.State) (ids []uint64) {
	for i := range t.Nodes {
		if n := &t.Nodes[i]; n.State == placement.Up && r.runs(t, n.ID) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// misplaced returns what is wrong with the placement of a group.
func (r *runner) misplaced(t *placement.State, p *placement.Partition) string {
	leader := r.cluster.LeaderOf(raft.GroupID(p.Group))
	if leader == 0 {
		return "no leader"
	}
	config := r.cluster.Member(leader).Replica(raft.GroupID(p.Group)).Raft().CommittedConfiguration()
	var running []uint64
	useful := r.useful(t)
	enough := t.Cluster.Replicas
	if p.Group == placement.MetaGroup {
		enough = 3
	}
	// While a wanted node is down, its replica waits, and so do the new voters of the same change;
	// the old replicas stay.
	complete := r.completes(t, p)
	for _, id := range p.Replicas {
		if !r.runs(t, id) {
			continue
		}
		running = append(running, id)
		if m, ok := config.OnNode(id); !ok || !m.Voter && complete {
			return fmt.Sprintf("running node %d is not a voter: %v", id, config)
		}
		if n := t.Node(id); n.State != placement.Up && len(useful) >= enough {
			return fmt.Sprintf("node %d is %v, but nodes %v are available", id, n.State, useful)
		}
	}
	switch want := min(t.Cluster.Replicas, len(useful)); {
	case config.Joint() || complete && known(t, config) != len(p.Replicas):
		return fmt.Sprintf("its configuration is %v", config)
	case p.Group == placement.MetaGroup:
		return ""
	case complete && len(p.Replicas) > t.Cluster.Replicas:
		return fmt.Sprintf("it has more than %d replicas", t.Cluster.Replicas)
	case len(running) < want:
		return fmt.Sprintf("only nodes %v have it and run, but nodes %v are available", running, useful)
	case complete && uint64(leader) != p.Replicas[0]:
		return fmt.Sprintf("node %d is its leader instead of node %d", leader, p.Replicas[0])
	case complete:
		return crowdedZone(t, p.Replicas, useful)
	}
	return ""
}

// known counts the members that are in the table. An initial member that never reported may remain.
func known(t *placement.State, c confchange.Config) (n int) {
	for _, m := range c.Members {
		if t.Node(m.Node()) != nil {
			n++
		}
	}
	return n
}

// orphan returns a replica that a node has but should not have, or the reverse.
func (r *runner) orphan(t *placement.State, m *cluster.Member) string {
	number := m.Number
	if t.Users != nil && t.Node(uint64(number)) == nil {
		// A table with users goes only to nodes that it lists (NODE-30), and without it this node
		// cannot tell who may order it to destroy a replica (NODE-19). It cleans up when it joins.
		return ""
	}
	if r.nemesis.deaf(number) {
		return ""
	}
	for rep := range m.Replicas() {
		p := t.Partition(uint64(rep.Group()))
		if p == nil || !slices.Contains(p.Replicas, uint64(number)) && r.completes(t, p) && !r.undecided(t, rep) {
			return fmt.Sprintf("node %d still has replica %d of group %d", number, rep.ID(), rep.Group())
		}
	}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		if slices.Contains(p.Replicas, uint64(number)) && r.runs(t, uint64(number)) && m.Replica(raft.GroupID(p.Group)) == nil {
			return fmt.Sprintf("node %d has no replica of group %d", number, p.Group)
		}
	}
	return ""
}

// removedLeaderRemains reports whether a replica that was removed from its group still takes itself
// for the leader. It may have nobody left to learn better from, and then keeps the clients and
// nodes that believe it waiting. Only check-quorum ends that. Some plans disable it, unlike any
// real node, so such a run promises safety alone.
func (r *runner) removedLeaderRemains() bool {
	if !r.plan.Settings.NoCheckQuorum {
		return false
	}
	for m := range r.cluster.Running {
		for rep := range m.Replicas() {
			if rep.Stopped() || rep.Raft().Role() != raft.Leader {
				continue
			}
			newest := r.cluster.Member(r.cluster.LeaderOf(rep.Group())).Replica(rep.Group())
			if newest != rep && !newest.Raft().CommittedConfiguration().Contains(uint64(rep.ID())) {
				return true
			}
		}
	}
	return false
}

// undecided reports whether a replica of a node in service may still be added to its group: its
// leader created it and then lost the entry about it (PLACE-10).
func (r *runner) undecided(t *placement.State, rep *replica.Replica) bool {
	if n := t.Node(rep.ID().Node()); n == nil || n.State == placement.Removed {
		return false
	}
	leader := r.cluster.LeaderOf(rep.Group())
	return rep.ID().Generation() > r.cluster.Member(leader).Replica(rep.Group()).Raft().CommittedConfiguration().Generation
}
