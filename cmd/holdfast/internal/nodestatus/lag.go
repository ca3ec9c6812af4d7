package nodestatus

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Lagging is a voter that its leader does not hear from, or that lacks committed entries.
type Lagging struct {
	Group, Node uint64
	// Silent is set if the leader does not hear from the replica.
	Silent bool
}

const (
	// UnreachableAfterMS is the time after which a follower counts as unreachable if its leader has
	// not heard from it.
	UnreachableAfterMS = 1000
	// catchUpTime is how long a replica may take to receive the entries that were committed at the
	// first query. The replicas of a busy cluster are always slightly behind.
	catchUpTime = time.Second
	catchUpPoll = 50 * time.Millisecond
)

// Leader returns the node that reports leading a group in the highest term, or nil if no node
// reports leading it.
func Leader(reports []Report, group uint64) (leader *kvpb.NodeStatus, g *kvpb.GroupStatus) {
	for _, r := range reports {
		for _, x := range r.Status.GetGroups() {
			if x.Group == group && x.Role == leaderRole && (g == nil || x.Term > g.Term) {
				leader, g = r.Status, x
			}
		}
	}
	return leader, g
}

// lagging returns the voters that their leaders do not hear from, or that lack entries. Only the
// leader can know this. committed maps each group to the index that its replicas must have reached.
// Groups that are missing from the map are added with their current commit index.
func lagging(reports []Report, committed map[uint64]uint64) (all []Lagging) {
	groups := map[uint64]bool{}
	for _, r := range reports {
		for _, g := range r.Status.GetGroups() {
			groups[g.Group] = true
		}
	}
	for group := range groups {
		_, g := Leader(reports, group)
		if g == nil {
			continue
		}
		if _, known := committed[group]; !known {
			committed[group] = g.Commit
		}
		for _, p := range g.Peers {
			votes := slices.ContainsFunc(g.Configuration, func(m *kvpb.GroupMember) bool {
				return m.Replica == p.Replica && m.Role != kvpb.MemberRole_LEARNER
			})
			if silent := p.SinceHeardMs >= UnreachableAfterMS; votes && (silent || p.Match < committed[group]) {
				all = append(all, Lagging{Group: group, Node: p.Node, Silent: silent})
			}
		}
	}
	slices.SortFunc(all, func(a, b Lagging) int { return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Node, b.Node)) })
	return all
}

// FindLagging returns the voters that lag. A voter that merely lacks entries is given catchUpTime
// to receive them.
func FindLagging(ctx context.Context, reports []Report) []Lagging {
	committed := map[uint64]uint64{}
	all := lagging(reports, committed)
	until := time.Now().Add(catchUpTime)
	for time.Now().Before(until) && slices.ContainsFunc(all, func(l Lagging) bool { return !l.Silent }) {
		if !sleep.For(ctx, catchUpPoll) {
			return all
		}
		again := Query(ctx, responding(reports))
		if ctx.Err() != nil {
			return all
		}
		all = lagging(again, committed)
	}
	return all
}

// responding returns the endpoints of the nodes that responded.
func responding(reports []Report) (endpoints []string) {
	for _, r := range reports {
		if r.Status != nil {
			endpoints = append(endpoints, r.Endpoint)
		}
	}
	return endpoints
}

// attach adds each lagging replica to the report of its node.
func attach(reports []Report, lagging []Lagging) {
	for i := range reports {
		for _, l := range lagging {
			if reports[i].Status != nil && reports[i].Status.Node == l.Node {
				reports[i].Lagging = append(reports[i].Lagging, l)
			}
		}
	}
}

// Healthy reports whether a node responds, serves requests and is up to date.
func (n *Node) Healthy() bool {
	state, _ := n.state()
	return n.Alive && state == "up"
}
