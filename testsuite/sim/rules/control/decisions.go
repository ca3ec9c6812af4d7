package control

import (
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/node/envelope"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// recentReports is the number of report intervals for which a node counts as having reported
// recently.
const recentReports = 4

// driver checks the decisions of a node's placement driver. What the driver knew at the time is
// taken from the status that it gives to operators, so the rules hold however late reports are.
type driver struct {
	*subject
	// planner is the driver that the following fields belong to.
	planner *placement.Driver
	// heard is when the driver last received a report of another node's store.
	heard map[placement.Replica]env.Instant
	// lastStep is the time of its latest step, and nextCheck the earliest time to check one again.
	lastStep, nextCheck env.Instant
}

// active reports whether the node is the placement driver, and forgets an earlier driver.
func (d *driver) active() bool {
	if planner := d.Driver(); planner != d.planner {
		*d = driver{subject: d.subject, planner: planner, heard: map[placement.Replica]env.Instant{}}
		if planner != nil {
			d.lastStep = planner.LastStep()
		}
	}
	return d.planner != nil
}

func (d *driver) receivingReport(payload []byte) {
	if !d.active() || d.Replica(placement.MetaGroup) == nil || d.Replica(placement.MetaGroup).Raft().Role() != raft.Leader {
		return
	}
	if m, err := envelope.Decode(payload); err == nil {
		d.heard[placement.Replica{Node: m.Report.Body.Node, Store: m.Report.Body.Store}] = d.now()
	}
}

// status is what the driver knows at the time of a decision.
type status struct {
	records *placement.State
	placement.Progress
	// recent has the nodes that reported within recentReports intervals, and that the driver knows
	// no reason to distrust.
	recent map[uint64]bool
	// hasReplica reports whether the replicas of a node in configurations are in its current store.
	hasReplica func(node uint64) bool
}

func (d *driver) status(records *placement.State) *status {
	now := d.now()
	s := &status{records: records, Progress: d.planner.Progress(now, records), recent: map[uint64]bool{}}
	s.hasReplica = func(node uint64) bool { return !d.env.Oracle.Damaged(int(node)) }
	for i := range s.Nodes {
		n := &s.Nodes[i]
		at, heard := d.heard[placement.Replica{Node: n.ID, Store: n.Store}]
		if own := n.ID == uint64(d.Number) && n.Store == d.env.Cluster.Store(d.Number); own {
			at, heard = now, n.Heard // the node reports to itself without a message
		}
		disabled := n.Dead || n.Outdated || n.Obstacle == placement.Stalled || n.Obstacle == placement.Unreachable
		s.recent[n.ID] = heard && !disabled && now.Sub(at) < recentReports*d.plan.Sharding.ReportEvery
	}
	return s
}

// node returns the status of a node. A removed node counts as dead.
func (s *status) node(id uint64) *placement.NodeProgress {
	for i := range s.Nodes {
		if s.Nodes[i].ID == id {
			return &s.Nodes[i]
		}
	}
	return &placement.NodeProgress{Node: placement.Node{ID: id, State: placement.Removed}, Dead: true}
}

func (s *status) group(id uint64) *placement.GroupProgress {
	return &s.Groups[slices.IndexFunc(s.Groups, func(g placement.GroupProgress) bool { return g.Group == id })]
}

// leaving reports whether the replicas of a node are to be replaced.
func (s *status) leaving(id uint64) bool { return s.node(id).Dead || s.node(id).State != placement.Up }

// eligible reports whether a node may get new replicas.
func (s *status) eligible(id uint64) bool {
	n := s.node(id)
	return s.recent[id] && n.State == placement.Up && n.Probation == 0 && n.Obstacle == placement.NoObstacle
}

// recentMajority reports whether most of the nodes have reported recently.
func (s *status) recentMajority(nodes []uint64) bool {
	return count(nodes, func(id uint64) bool { return s.recent[id] }) > len(nodes)/2
}

// moving reports whether a group has a leader, and has not reached its target.
func moving(g *placement.GroupProgress) bool {
	return g.Phase == placement.PhaseAdding || g.Phase == placement.PhaseCatchingUp || g.Phase == placement.PhaseSwapping
}

func count[T any](items []T, matches func(T) bool) (n int) {
	for _, x := range items {
		if matches(x) {
			n++
		}
	}
	return n
}

// without returns the nodes of a that are not in b.
func without(a, b []uint64) []uint64 {
	return slices.DeleteFunc(slices.Clone(a), func(id uint64) bool { return slices.Contains(b, id) })
}

// checkWrite checks a change of the records that the driver proposes.
func (d *driver) checkWrite(ops []kvop.Op) {
	records, _ := d.DriverRecords()
	if !d.active() || records == nil {
		return
	}
	d.checked("changes of records")
	if !slices.ContainsFunc(ops, func(op kvop.Op) bool { return string(op.Key) == "cluster" }) {
		d.broken("unconditional-records", placement.MetaGroup, "changes records without writing the cluster record")
	}
	var targets []placement.Partition
	for i := range ops {
		op := &ops[i]
		version := versionOf(records, string(op.Key))
		if conditional := op.Cond == kvop.CondVersion && op.CondVersion == version || op.Cond == kvop.CondAbsent && version == 0; !conditional {
			d.broken("unconditional-records", placement.MetaGroup, "writes the record %q, but not on condition that it still has version %d", op.Key, version)
		}
		if strings.HasPrefix(string(op.Key), "part/") && version != 0 {
			if p, err := placement.DecodePartition(op.Value); err == nil {
				targets = append(targets, p)
			}
		}
	}
	if len(targets) > 0 {
		d.checkTargets(d.status(records), targets)
	}
}

// versionOf returns the version of a record (docs/internals/formats.md), or 0 if it does not exist.
func versionOf(records *placement.State, key string) uint64 {
	kind, number, _ := strings.Cut(key, "/")
	id, _ := strconv.ParseUint(number, 10, 64)
	switch {
	case kind == "cluster":
		return records.Version
	case kind == "users":
		return records.UsersVersion
	case kind == "node" && records.Node(id) != nil:
		return records.Node(id).Version
	case kind == "part" && records.Partition(id) != nil:
		return records.Partition(id).Version
	}
	return 0
}

// checkTargets checks the new targets of one decision, and their number (PLACE-4).
func (d *driver) checkTargets(s *status, targets []placement.Partition) {
	started := 0
	for i := range targets {
		p := &targets[i]
		d.checkTarget(s, s.records.Partition(p.Group), p)
		if p.Group != placement.MetaGroup && !moving(s.group(p.Group)) {
			started++
		}
	}
	d.checkRepairsFirst(s, targets)
	before := count(s.Groups, func(g placement.GroupProgress) bool { return g.Group != placement.MetaGroup && moving(&g) })
	if limit := d.plan.Sharding.MaxMoves; started > 0 && before+started > limit {
		d.broken("too-many-moves", 0, "starts %d moves while %d are in progress, but the limit is %d", started, before, limit)
	}
}

// checkTarget checks the change of one group's target (PLACE-3, PLACE-5, PLACE-6, PLACE-14).
func (d *driver) checkTarget(s *status, was, is *placement.Partition) {
	d.checked("targets")
	g := s.group(was.Group)
	broken := func(rule, why string) {
		d.broken(rule, raft.GroupID(g.Group), "moves group %d from nodes %v to %v, although %s", g.Group, was.Replicas, is.Replicas, why)
	}
	ineligible := func(id uint64) bool {
		// A draining node may return to the target if it still has its voter.
		returns := s.recent[id] && s.node(id).State == placement.Draining && slices.Contains(g.Voters, id)
		return !s.eligible(id) && !returns
	}
	switch {
	case is.Epoch != was.Epoch+1 || !slices.Equal(is.Initial, was.Initial):
		broken("target-record", "the record does not have the next epoch and the same initial replicas")
	case g.Leader == 0:
		broken("move-too-early", "it knows no leader of the group")
	case moving(g) && !slices.ContainsFunc(was.Replicas, s.leaving):
		broken("move-too-early", "the previous move can still finish")
	case slices.ContainsFunc(without(is.Replicas, was.Replicas), ineligible):
		broken("ineligible-target", "a new node is silent, draining or on probation, or has an obstacle")
	case !s.recentMajority(is.Replicas):
		broken("ineligible-target", "most of the new target has not reported recently")
	case d.givesUpCopy(s, was, is):
		broken("too-few-copies", "that gives up a voter of a node in service, and too few replicas remain")
	case s.weakens(was, is):
		broken("keeps-silent-replica", "that gives up a working replica, and keeps one that is silent or lagging")
	case s.crowds(was, is):
		broken("crowded-zone", "that puts a majority into one zone")
	}
}

// leastKept is the number of replicas that a partition keeps even if their nodes are dead.
const leastKept = 3

// givesUpCopy reports whether a partition shrinks below leastKept and below the replication factor,
// by dropping a voter that nobody asked to drain. A dead node usually returns with its copy.
func (d *driver) givesUpCopy(s *status, was, is *placement.Partition) bool {
	if was.Group == placement.MetaGroup || len(is.Replicas) >= min(len(was.Replicas), leastKept, s.records.Cluster.Replicas) {
		return false
	}
	return slices.ContainsFunc(without(was.Replicas, is.Replicas), func(id uint64) bool {
		return s.node(id).State == placement.Up && slices.Contains(s.group(was.Group).Voters, id) && !d.env.Oracle.Damaged(int(id))
	})
}
