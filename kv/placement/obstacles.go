package placement

import (
	"cmp"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
)

// Obstacle is why a node cannot take replicas although it reports.
type Obstacle uint8

const (
	// NoObstacle means that none is known.
	NoObstacle Obstacle = iota
	// Full means that the node is short of disk space. Its replicas stay, because moving them could
	// fill the disks of the other nodes too.
	Full
	// Stalled means that the node's disk hangs.
	Stalled
	// Unreachable means that the node does not respond to the leader of one of its groups, or does not
	// hear the driver.
	Unreachable
)

// String names the obstacle. It returns "" for NoObstacle.
func (o Obstacle) String() string { return [...]string{"", "full", "stalled", "unreachable"}[o] }

// disables reports whether the replicas of a node with this obstacle are as useless as dead ones.
func (o Obstacle) disables() bool { return o == Stalled || o == Unreachable }

// Complaint is what a node knows of obstacles. It accompanies each report while there are any, and
// once more afterwards. It may be lost or late.
type Complaint struct {
	Store uint64
	// Own is NoObstacle, Full or Stalled.
	Own Obstacle
	// Unreachable lists the nodes that have not responded to the sender for several report
	// intervals. It is empty unless the sender hears the driver, since it may be deaf itself.
	Unreachable []uint64
}

// Empty reports whether the complaint names no obstacle.
func (c *Complaint) Empty() bool { return c.Own == NoObstacle && len(c.Unreachable) == 0 }

// HandleComplaint replaces the last complaint of a node. The driver owns c from now on.
func (d *Driver) HandleComplaint(now env.Instant, node uint64, c Complaint) {
	if x := d.contacts[origin{node, c.Store}]; x != nil {
		x.complaint, x.complained = c, now
	}
}

// complaints returns the recent complaints of the nodes in service.
func (d *Driver) complaints(now env.Instant, s *State) map[uint64]*Complaint {
	all := map[uint64]*Complaint{}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		x := d.contacts[origin{n.ID, n.Store}]
		if n.State != Removed && x != nil && !x.complaint.Empty() && now.Sub(x.complained) < suspectAfter*d.cfg.ReportEvery {
			all[n.ID] = &x.complaint
		}
	}
	return all
}

// blame returns the nodes that count as unreachable. Two nodes with a broken link between them
// accuse each other, and it is enough to avoid one of them. So the accusations of a blamed node do
// not count. The nodes with the most broken links come first, and then those that were blamed
// before, which keeps the choice stable.
func (d *Driver) blame(s *State, complaints map[uint64]*Complaint) (blamed []uint64) {
	accusers, links := map[uint64][]uint64{}, map[uint64]int{}
	for from, c := range complaints {
		for _, id := range c.Unreachable {
			accusers[id] = append(accusers[id], from)
			links[id]++
			links[from]++
		}
	}
	var accused []*Node
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.State != Removed && len(accusers[n.ID]) > 0 {
			accused = append(accused, n)
		}
	}
	before := func(n *Node) bool { return d.contacts[origin{n.ID, n.Store}].obstacle == Unreachable }
	slices.SortFunc(accused, func(m, n *Node) int {
		return cmp.Or(cmp.Compare(links[n.ID], links[m.ID]), compareBool(before(n), before(m)), cmp.Compare(n.ID, m.ID))
	})
	for _, n := range accused {
		if len(without(accusers[n.ID], blamed)) > 0 {
			blamed = append(blamed, n.ID)
		}
	}
	return blamed
}

// noteInformed notes whether a report shows that the driver's responses arrive.
func (x *contact) noteInformed(now env.Instant, r *Report) {
	switch {
	case !r.Outdated || !x.listed:
		x.uninformed = 0
	case x.uninformed == 0:
		x.uninformed, x.uninformedSince = 1, now
	default:
		x.uninformed++
	}
}

// deaf reports whether a node keeps reporting, but does not receive the table. No leader may
// complain of it, since it gets no replicas.
func (d *Driver) deaf(x *contact) bool {
	return x.uninformed > suspectAfter && x.heard.Sub(x.uninformedSince) >= suspectAfter*d.cfg.ReportEvery
}

// updateObstacles judges the nodes by the complaints (PLACE-13).
func (d *Driver) updateObstacles(now env.Instant, s *State) {
	complaints := d.complaints(now, s)
	blamed := d.blame(s, complaints)
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.State == Removed {
			continue
		}
		x, obstacle := d.contacts[origin{n.ID, n.Store}], NoObstacle
		if slices.Contains(blamed, n.ID) || d.deaf(x) {
			obstacle = Unreachable
		} else if c := complaints[n.ID]; c != nil {
			obstacle = c.Own
		}
		d.setObstacle(now, x, obstacle)
	}
}

// setObstacle records the current obstacle of a node, and decides whether to give the node up.
func (d *Driver) setObstacle(now env.Instant, x *contact, obstacle Obstacle) {
	if obstacle.disables() && !x.obstacle.disables() {
		x.disabled = now
	}
	x.obstacle = obstacle
	// A node without replicas has nothing that would be worth waiting for.
	empty := x.reported && len(x.report.Replicas) == 0
	expired := obstacle.disables() && now.Sub(max(x.disabled, d.began)) >= d.cfg.DeadAfter
	if x.expired && !expired && now >= x.trusted {
		d.beginProbation(now, x)
	}
	x.expired = expired
	x.givenUp = expired || obstacle != NoObstacle && empty
}
