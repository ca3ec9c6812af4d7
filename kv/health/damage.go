package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// DamageProblems returns the problem of a node that has found damage, or whose last scrub could not
// read its data. keptBecause is the last result of WhyKeep. scrub may be nil.
func DamageProblems(damage error, keptBecause string, scrub *kvpb.ScrubStatus) []*kvpb.NodeProblem {
	switch {
	case damage != nil:
		why := cmp.Or(keptBecause, "the other nodes have to verify their copies first")
		return []*kvpb.NodeProblem{DiskDamaged.Problem("it keeps its data, because %s. The damage: %v", why, damage)}
	case scrub.GetError() != "":
		return []*kvpb.NodeProblem{DiskDamaged.Problem("its data could not be verified: %s", scrub.Error)}
	}
	return nil
}

// WhyKeep returns why a damaged node must keep its data, and what an operator can do about that. It
// returns "" if each of the node's groups has a sound majority without it (HEALTH-7).
//
// others are the statuses of the nodes that have responded, and may include nil. They must be newer
// than groups, and than the node's report of its own damage, so that two nodes that find damage at
// the same time do not rely on each other.
func WhyKeep(node uint64, groups []*kvpb.GroupStatus, others []*kvpb.NodeStatus) string {
	for _, g := range groups {
		if !slices.Contains(g.Voters, node) {
			continue
		}
		if g.Joint {
			return "the members of a partition are changing"
		}
		if len(g.Voters) < 3 {
			return fmt.Sprintf("a partition has %d of the 3 replicas that a repair needs: take a backup, and restore it into a new cluster", len(g.Voters))
		}
		sound, objection := 0, ""
		for _, m := range g.Configuration {
			if m.Role != kvpb.MemberRole_VOTER || m.Node == node {
				continue
			}
			if why := whyUnsound(statusOf(others, m.Node), g, m.Replica); why != "" {
				objection = fmt.Sprintf("node %d %s", m.Node, why)
			} else {
				sound++
			}
		}
		if sound <= len(g.Voters)/2 {
			return objection
		}
	}
	return ""
}

func statusOf(all []*kvpb.NodeStatus, node uint64) *kvpb.NodeStatus {
	if i := slices.IndexFunc(all, func(s *kvpb.NodeStatus) bool { return s.GetNode() == node }); i >= 0 {
		return all[i]
	}
	return nil
}

// whyUnsound returns why a node's replica of a group cannot be relied on, or "". s is nil if the
// node has not responded.
func whyUnsound(s *kvpb.NodeStatus, group *kvpb.GroupStatus, replica uint64) string {
	has := func(state string) bool {
		return slices.ContainsFunc(s.Problems, func(p *kvpb.NodeProblem) bool { return p.State == state })
	}
	// A node that has lost its data has no replica, or one with another ID.
	upToDate := func(g *kvpb.GroupStatus) bool {
		return g.Group == group.Group && g.Replica == replica && g.Applied >= group.Commit
	}
	switch {
	case s == nil || s.Failure != "":
		return "is down: start it"
	case has(Damaged):
		return "is damaged too: add a new node, then remove one of the damaged nodes"
	case has(Stalled):
		return "is stalled"
	case has(Full):
		return "is full: give it more space"
	case s.Scrub == nil:
		return "runs a version that cannot verify its data: upgrade it"
	case !slices.ContainsFunc(s.Groups, upToDate):
		return "has not caught up yet"
	}
	return ""
}

// GroupsSeenBy returns the newest status of each group among those of some nodes, for a node that
// cannot read its own log. complete is false if a partition is missing.
func GroupsSeenBy(others []*kvpb.NodeStatus) (groups []*kvpb.GroupStatus, complete bool) {
	newest := map[uint64]*kvpb.GroupStatus{}
	expected := 1
	for _, s := range others {
		expected = max(expected, int(s.GetGroupCount()))
		for _, g := range s.GetGroups() {
			if known := newest[g.Group]; len(g.Voters) > 0 && (known == nil || g.Commit > known.Commit) {
				newest[g.Group] = g
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(newest)) {
		groups = append(groups, newest[id])
	}
	return groups, len(groups) >= expected
}
