package cluster

import (
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Install makes a node run today's program, or the old one, from its next start on.
func (c *Cluster) Install(number int, old bool) { c.old[number] = old }

// Old reports whether a node runs the old program, or will when it starts.
func (c *Cluster) Old(number int) bool { return c.old[number] }

// maxLevel is the highest feature level that the program of a node supports.
func (c *Cluster) maxLevel(number int) uint64 {
	if c.old[number] {
		return c.plan.OldLevel()
	}
	return feature.MaxLevel
}

// Upgrade hands an operator's request for a level to a node that runs, as one of its inputs.
func (c *Cluster) Upgrade(number int, level uint64, reply func(*kvpb.UpgradeResponse)) {
	c.inject(number, func(m *Member) { m.Node.Upgrade(&kvpb.UpgradeRequest{Level: uint32(level)}, reply) })
}
