package control

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// The rules in this file matter most when the number of replicas changes (PLACE-14, PLACE-15).

// weakens reports whether a smaller target drops a working voter, and keeps a node that is silent
// or lagging.
func (s *status) weakens(was, is *placement.Partition) bool {
	g := s.group(was.Group)
	fails := func(id uint64) bool { return !s.recent[id] || slices.Contains(g.Behind, id) }
	dropsWorking := slices.ContainsFunc(without(was.Replicas, is.Replicas), func(id uint64) bool {
		return !fails(id) && slices.Contains(g.Voters, id) && !s.node(id).Forced && s.hasReplica(id)
	})
	keepsFailing := slices.ContainsFunc(is.Replicas, func(id uint64) bool { return fails(id) && s.hasReplica(id) })
	return len(is.Replicas) < len(was.Replicas) && dropsWorking && keepsFailing
}

// crowds reports whether a target needlessly has a majority in one zone.
func (s *status) crowds(was, is *placement.Partition) bool {
	crowded := func(nodes []uint64) bool {
		return slices.ContainsFunc(nodes, func(id uint64) bool {
			zone := s.node(id).Zone
			return count(nodes, func(other uint64) bool { return other == id || zone != "" && s.node(other).Zone == zone }) > len(nodes)/2
		})
	}
	return !slices.ContainsFunc(was.Replicas, s.leaving) && crowded(is.Replicas) && !crowded(was.Replicas) && !crowded(s.group(was.Group).Goal)
}

// checkRepairsFirst reports a decision that only enlarges healthy partitions, while another one
// could replace a dead replica.
func (d *driver) checkRepairsFirst(s *status, targets []placement.Partition) {
	for i := range targets {
		g := s.group(targets[i].Group)
		if g.Group == placement.MetaGroup || moving(g) || slices.ContainsFunc(g.Wanted, s.leaving) || len(targets[i].Replicas) <= len(g.Wanted) {
			return
		}
	}
	for i := range s.Groups {
		g := &s.Groups[i]
		lost := slices.ContainsFunc(without(g.Wanted, g.Goal), func(id uint64) bool { return s.node(id).Dead })
		if g.Group != placement.MetaGroup && g.Leader != 0 && lost && s.canAdvance(g) && s.hasRoomFor(g, d.plan.Sharding.MaxMoves) {
			d.broken("repair-postponed", raft.GroupID(g.Group), "adds replicas to group %d, although group %d on nodes %v has a dead one "+
				"that could be replaced", targets[0].Group, g.Group, g.Wanted)
		}
	}
}
