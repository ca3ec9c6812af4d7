package oracle

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// drains is what the driver believed of drained nodes since it had the newest table. Only its acts
// in one term are checked: another driver may have had other reasons.
type drains struct {
	driver *cluster.Member
	term   uint64
	// version is the version of the driver's first table.
	version uint64
	// dead are the drained nodes that it considered dead at some time since.
	dead map[uint64]bool
}

// observeDrains records, after a turn of the driver, which drained nodes it considers dead.
func (o *Oracle) observeDrains(m *cluster.Member) {
	t := o.tables.newest
	if !o.tables.draining || m.Table() == nil || m.Table().Version != t.Version {
		return
	}
	meta, driver := m.Replica(placement.MetaGroup), m.Driver()
	if meta == nil || driver == nil {
		return
	}
	d := &o.tables.drains
	if term := meta.Raft().Term(); d.driver != m || d.term != term || d.version != t.Version {
		*d = drains{driver: m, term: term, version: t.Version, dead: map[uint64]bool{}}
	}
	now := m.Process.Host().Now()
	for i := range t.Nodes {
		if n := &t.Nodes[i]; driver.Dead(now, n) {
			d.dead[n.ID] = true
		}
	}
}

// checkDrains reports a new table that removes a replica from a drained node that is alive, without
// another one in its place, though too few replicas remain.
func (o *Oracle) checkDrains(m *cluster.Member, old, t *placement.State) {
	d, meta := &o.tables.drains, m.Replica(placement.MetaGroup)
	if d.driver != m || d.version != old.Version || meta == nil || meta.Raft().Term() != d.term {
		return
	}
	if term, _ := meta.Raft().TermAt(old.Version + 1); term != d.term {
		return // the change may be another driver's
	}
	for i := range old.Partitions {
		was, is := &old.Partitions[i], t.Partition(old.Partitions[i].Group)
		wanted := min(t.Cluster.Replicas, len(was.Replicas)) // of a group that has fewer, a replica may move
		if was.Group == placement.MetaGroup {
			wanted = min(wanted, 3)
		}
		if is == nil || len(is.Replicas) >= wanted {
			continue
		}
		for _, id := range was.Replicas {
			n := t.Node(id)
			if slices.Contains(is.Replicas, id) || n.State != placement.Draining || d.dead[id] || o.Forced(int(id)) {
				continue
			}
			o.Check(verdict.Violationf(Placement, "drained-too-far", "node %d is being drained, and group %d moved from nodes %v to %v, but it should have %d replicas",
				id, was.Group, was.Replicas, is.Replicas, wanted).On(was.Group, id))
		}
		o.Count("drains that were checked", 1)
	}
}
