package storage

import (
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/storage/memory"
	"github.com/holdfastdb/holdfast/raft"
)

// position is the applied index of a replica's state.
type position struct {
	replica raft.ReplicaID
	index   uint64
}

// recoverEngine returns the states that the engine would have after a power loss now. It reports a
// broken rule and returns nil if they are damaged.
func (n *node) recoverEngine(deleted string) map[raft.GroupID]position {
	n.env.Oracle.Count("audits of the engine", 1)
	var reports []machine.GroupReport
	engine, err := memory.Read(n.durable(deleted), n.engineDir)
	if err == nil {
		reports, err = machine.Verify(engine)
	}
	if err != nil {
		n.broken("state-unreadable", 0, "could not recover its engine after a power loss: %v", err)
		return nil
	}
	states := make(map[raft.GroupID]position)
	for i := range reports {
		r := &reports[i]
		if len(r.Problems) > 0 {
			n.broken("state-incomplete", r.Group, "would recover a damaged state after a power loss: %s", r.Problems[0])
			return nil
		}
		states[r.Group] = position{r.Owner, r.Index}
	}
	return states
}

// auditEngine checks that every durable state is whole, covers the entries that the log has
// compacted (REP-10), and is not older than an earlier durable state (MACH-10).
func (n *node) auditEngine(deleted string) {
	states := n.recoverEngine(deleted)
	if states == nil {
		return
	}
	for _, group := range slices.Sorted(maps.Keys(n.log.groups)) {
		g := n.log.groups[group]
		if !n.runs(group, g.replica) {
			continue
		}
		index := uint64(0)
		if is := states[group]; is.replica == g.replica {
			index = is.index
		}
		if index < g.log.Base {
			n.broken("state-behind-log", group, "would recover the state at entry %d after a power loss, but its log starts after entry %d",
				index, g.log.Base)
		}
		if was := n.applied[group]; was.replica == g.replica && index < was.index {
			n.broken("state-goes-back", group, "has replaced its durable state at entry %d by the state at entry %d", was.index, index)
		}
	}
	n.applied = states
}

// auditRestore checks that the Raft core only learns of a snapshot that is durable (REP-13).
func (n *node) auditRestore(group raft.GroupID, index uint64) {
	if states := n.recoverEngine(""); states != nil && states[group].index < index {
		n.broken("snapshot-not-durable", group, "moves its log to the snapshot at entry %d, but its durable state is at entry %d",
			index, states[group].index)
	}
}
