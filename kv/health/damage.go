package health

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// ScrubProblems returns the problem that a node's last scrub has found, if any. s may be nil.
func ScrubProblems(s *kvpb.ScrubStatus) []*kvpb.NodeProblem {
	switch {
	case s.GetDamage() != "":
		return []*kvpb.NodeProblem{DiskDamaged.Problem("it keeps serving until the other nodes can replace its data: %s", s.Damage)}
	case s.GetError() != "":
		return []*kvpb.NodeProblem{DiskDamaged.Problem("its data could not be verified: %s", s.Error)}
	}
	return nil
}

// CanDiscard reports whether a damaged node may give up its data, because each of its groups has a
// sound majority without it (HEALTH-7). others are the statuses of the nodes that have responded.
// They must be newer than the node's report of its own damage, so that two nodes that find damage
// at the same time do not rely on each other.
func CanDiscard(own *kvpb.NodeStatus, others []*kvpb.NodeStatus) bool {
	for _, g := range own.Groups {
		if g.Joint {
			return false
		}
		sound := 0
		for _, m := range g.Configuration {
			holds := func(s *kvpb.NodeStatus) bool { return isSound(s) && hasReplica(s, g.Group, m.Replica) }
			if m.Role == kvpb.MemberRole_VOTER && m.Node != own.Node && slices.ContainsFunc(others, holds) {
				sound++
			}
		}
		if slices.Contains(g.Voters, own.Node) && sound <= len(g.Voters)/2 {
			return false
		}
	}
	return true
}

func isSound(s *kvpb.NodeStatus) bool {
	disables := func(p *kvpb.NodeProblem) bool { return p.State == Damaged || p.State == Stalled || p.State == Full }
	return s.GetFailure() == "" && !slices.ContainsFunc(s.GetProblems(), disables)
}

// hasReplica reports whether a node has exactly this replica. One that has lost its data has none,
// or a replica with another ID.
func hasReplica(s *kvpb.NodeStatus, group, replica uint64) bool {
	return slices.ContainsFunc(s.GetGroups(), func(g *kvpb.GroupStatus) bool { return g.Group == group && g.Replica == replica })
}
