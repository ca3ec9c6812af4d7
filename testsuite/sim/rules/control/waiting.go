package control

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// afterTurn checks a step in which the driver decided to change nothing: no partition may wait for
// a move that the limits allow (PLACE-4, PLACE-10). After healing, the cluster would converge even
// if the driver had been stuck for as long as some node was dead.
func (d *driver) afterTurn() {
	if !d.active() || d.planner.LastStep() == d.lastStep {
		return
	}
	d.lastStep = d.planner.LastStep()
	records, idle := d.DriverRecords()
	if !idle || records == nil || !records.Bootstrapped() || d.lastStep < d.nextCheck {
		return
	}
	d.nextCheck = d.lastStep.Add(d.plan.Sharding.ReportEvery)
	s := d.status(records)
	for i := range s.Groups {
		g := &s.Groups[i]
		if g.Group == placement.MetaGroup || g.Leader == 0 || !s.canAdvance(g) {
			continue
		}
		d.checked("waiting moves")
		if s.hasRoomFor(g, d.plan.Sharding.MaxMoves) {
			d.broken("move-postponed", raft.GroupID(g.Group), "is the placement driver, and does not move group %d from nodes %v towards %v, "+
				"although those nodes are healthy and no limit on moves is reached", g.Group, g.Wanted, g.Goal)
		}
	}
}

// stuck reports whether a move waits for a dead node.
func (s *status) stuck(g *placement.GroupProgress) bool {
	return moving(g) && slices.ContainsFunc(g.Wanted, func(id uint64) bool { return s.node(id).Dead })
}

// canAdvance reports whether a partition certainly needs a new target, and PLACE-5, PLACE-6 and
// PLACE-11 allow one. It leaves out the partitions that shrink.
func (s *status) canAdvance(g *placement.GroupProgress) bool {
	adds, drops := without(g.Goal, g.Wanted), without(g.Wanted, g.Goal)
	ineligible := func(id uint64) bool { return !s.eligible(id) }
	// A silent node that is not dead yet, or a dead one that stays, may cost a step its majority.
	silent := func(id uint64) bool { return !s.recent[id] && !s.node(id).Dead }
	draining := func(id uint64) bool { return s.node(id).State == placement.Draining }
	neverVotes := func(id uint64) bool { return s.node(id).Dead && !slices.Contains(g.Voters, id) }
	switch {
	case len(adds) < len(drops) || slices.ContainsFunc(adds, ineligible) || slices.ContainsFunc(g.Wanted, silent) || !s.recentMajority(g.Wanted):
		return false
	case len(g.Wanted) < s.records.Cluster.Replicas && slices.ContainsFunc(drops, draining):
		return false
	case moving(g):
		return slices.ContainsFunc(drops, neverVotes)
	}
	return len(adds) > 0 || g.Goal[0] != g.Wanted[0] && !ineligible(g.Goal[0])
}

// hasRoomFor reports whether the limits certainly allow a partition to get a new target. limit
// applies to the cluster, and to each node. A partition that has long had no leader does not count,
// and a move that is stuck does not count against its nodes.
func (s *status) hasRoomFor(g *placement.GroupProgress, limit int) bool {
	others := func(counts func(*placement.GroupProgress) bool) int {
		return count(s.Groups, func(x placement.GroupProgress) bool {
			return x.Group != g.Group && x.Group != placement.MetaGroup && counts(&x)
		})
	}
	takesSlot := func(x *placement.GroupProgress) bool { return moving(x) || x.Phase == placement.PhaseUnknown }
	if !moving(g) && others(takesSlot) >= limit {
		return false
	}
	return !slices.ContainsFunc(append(without(g.Goal, g.Wanted), g.Leader), func(id uint64) bool {
		return others(func(x *placement.GroupProgress) bool {
			return moving(x) && !s.stuck(x) && (x.Leader == id || slices.Contains(x.Wanted, id))
		}) >= limit
	})
}
