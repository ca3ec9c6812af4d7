package control

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// Startup determines when a node has caught up after its start (NODE-21).
type Startup struct {
	local
	dir      *Directory
	rejoiner *Rejoiner

	// ready is never reset: losing a majority later is no reason to take a node out of service.
	ready bool
	// listed is set once lagging has been filled. From then on the list only shrinks, so a node
	// that receives new replicas for hours is ready meanwhile. The replicas that they replace still
	// count.
	listed  bool
	lagging []*laggingGroup
}

// laggingGroup is a group whose replica on this node has yet to catch up. It doubles as a follower
// read, which completes once the replica has applied everything that was committed when it asked
// its leader. The commit index in the leader's own messages would not do, because they may have
// been in flight since before the node started.
type laggingGroup struct {
	id              raft.GroupID
	asked, caughtUp bool
}

// Read implements replica.Reader.
func (*laggingGroup) Read(*machine.Machine) int { return 0 }

// ReadDone implements replica.Reader.
func (g *laggingGroup) ReadDone(uint64) { g.caughtUp = true }

// ReadDropped implements replica.Reader.
func (g *laggingGroup) ReadDropped(replica.Drop) { g.asked = false }

// WaitsFor describes what the node is still waiting for. It returns "" once each of the node's
// replicas has caught up with a leader, and always from then on. Until then it must be polled,
// because each call retries the leaders that have not responded.
func (s *Startup) WaitsFor() string {
	switch {
	case s.ready:
		return ""
	case s.run.Stopped():
		return "the node has stopped serving"
	}
	if why := s.awaitedAssignment(); why != "" {
		return why
	}
	if !s.listed {
		s.listed, s.lagging = true, s.ownGroups()
	}
	s.lagging = slices.DeleteFunc(s.lagging, func(g *laggingGroup) bool {
		r := s.replicas.Replica(g.id)
		if r != nil && !g.caughtUp && !g.asked {
			g.asked = true
			s.replicas.Use(r).ReadHere(g)
		}
		return g.caughtUp || r == nil && !s.dir.assigned(g.id, s.cfg.ID)
	})
	s.ready = len(s.lagging) == 0
	return s.describeLagging()
}

// awaitedAssignment returns why the node does not know yet which replicas it should have, or "".
func (s *Startup) awaitedAssignment() string {
	dir := s.dir
	switch {
	case s.rejoiner.Rejoining():
		return "the data was damaged or lost, and the other nodes have not replaced it yet"
	case !s.cfg.sharded():
		return ""
	case dir.recorded() && dir.IsRemoved(s.cfg.ID):
		return "the node was removed from the cluster"
	case dir.recorded() && len(dir.table.Partitions) > dir.table.Cluster.Partitions:
		return ""
	case dir.recorded():
		return "the cluster is creating its partitions"
	case dir.rejection != "":
		return "the cluster rejects the node: " + dir.rejection
	}
	return "no response yet from the leader of the metadata group"
}

// ownGroups returns the groups of which the node has a replica or should have one. A node that lost
// its data may have rejoined without all of its replicas.
func (s *Startup) ownGroups() (groups []*laggingGroup) {
	for r := range s.replicas.All() {
		groups = append(groups, &laggingGroup{id: r.Group()})
	}
	if t := s.dir.table; t != nil {
		for i := range t.Partitions {
			if id := raft.GroupID(t.Partitions[i].Group); s.replicas.Replica(id) == nil && s.dir.assigned(id, s.cfg.ID) {
				groups = append(groups, &laggingGroup{id: id})
			}
		}
	}
	return groups
}

// describeLagging counts the lagging replicas, and names a group without a leader if there is one.
func (s *Startup) describeLagging() string {
	if len(s.lagging) == 0 {
		return ""
	}
	text := fmt.Sprintf("%d replicas have not caught up", len(s.lagging))
	if len(s.lagging) == 1 {
		text = "1 replica has not caught up"
	}
	for _, g := range s.lagging {
		if r := s.replicas.Replica(g.id); r == nil || r.Raft().Leader() != 0 {
			continue
		}
		if g.id == placement.MetaGroup {
			return text + "; the metadata group has no leader"
		}
		return fmt.Sprintf("%s; partition %d has no leader", text, g.id)
	}
	return text
}
