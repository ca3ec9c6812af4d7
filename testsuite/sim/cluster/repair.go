package cluster

import (
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
)

// whyKeep stands in for kv/server when a node has found damage (HEALTH-7). own is nil if the node
// is starting. The simulated nodes do not verify their files, so plans may only damage a minority.
func (c *Cluster) whyKeep(number int, own *kvpb.NodeStatus) string {
	var others []*kvpb.NodeStatus
	for m := range c.Running {
		if m.Number != number {
			s := m.Status()
			s.Scrub = &kvpb.ScrubStatus{}
			others = append(others, s)
		}
	}
	groups, complete := health.GroupsSeenBy(others)
	if own != nil {
		groups = own.Groups
	} else if !complete {
		return "a partition is unknown"
	}
	for _, g := range groups {
		g.Commit = g.SnapIndex // All statuses are of one instant, so followers lag a little.
	}
	return health.WhyKeep(uint64(number), groups, others)
}

// DiscardIfSafe ends the process of a damaged node if the others can replace its data, and reports
// whether it did. The next start sets the data aside.
func (m *Member) DiscardIfSafe() bool {
	if m.cluster.whyKeep(m.Number, m.Status()) != "" {
		return false
	}
	m.Discard()
	_ = m.dir.Failed(m.Failed()) // If the disk fails, the node has to find the damage again.
	if m.Process.Alive() {
		m.Process.Crash(netsim.ProcessKill)
	}
	return true
}
