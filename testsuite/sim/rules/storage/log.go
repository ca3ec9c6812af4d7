package storage

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules"
)

// logRecord is what a node's log has reported as durable.
type logRecord struct {
	groups map[raft.GroupID]*groupLog
	// syncs counts the syncs of the current job of the log.
	syncs int
	// committed is set if a commit has ended in this turn.
	committed bool
	// midway are the states that were durable during the current commit, and differed from the
	// state before it.
	midway [][]wal.GroupState
}

// groupLog is the part of the log that belongs to one group.
type groupLog struct {
	replica   raft.ReplicaID
	state     raft.HardState
	log       rules.Log
	destroyed bool
}

func newGroupLog(g *wal.GroupState) *groupLog {
	return &groupLog{replica: g.Replica, state: g.Restored.HardState, log: rules.NewLog(&g.Restored), destroyed: g.Destroyed()}
}

// describe returns everything that the audits compare. A checkpoint has no configurations of
// entries.
func (g *groupLog) describe(checkpoint bool) string {
	switch {
	case g == nil:
		return "nothing"
	case g.destroyed:
		return fmt.Sprintf("the tombstone of replica %d", g.replica)
	}
	l := &g.log
	config := l.ConfigAt(l.Last)
	if checkpoint {
		config = l.ConfigAt(l.Base)
	}
	return fmt.Sprintf("replica %d with %+v, entries (%d, %d] between terms %d and %d, and configuration %x",
		g.replica, g.state, l.Base, l.Last, l.BaseTerm, l.LastTerm(), config)
}

func (r *logRecord) write(group raft.GroupID, id raft.ReplicaID, p *raft.Persist) {
	g := r.groups[group]
	if g == nil || g.replica != id {
		g = newGroupLog(&wal.GroupState{Replica: id})
		r.groups[group] = g
	}
	g.state, r.committed = p.State, true
	g.log.Write(p)
}

// recoverLog starts the record from what the node has recovered.
func (n *node) recoverLog() {
	groups := n.member.Data().Recovery.Groups
	if len(groups) == 0 {
		// A node that bootstraps writes its first record while it starts. If that is unreadable,
		// the first audit reports it.
		found, _ := wal.Verify(n.durable(""), n.logDir)
		groups = found.Groups
	}
	n.log.groups = make(map[raft.GroupID]*groupLog)
	for i := range groups {
		n.log.groups[groups[i].Group] = newGroupLog(&groups[i])
	}
}

// durable returns the files that are certain to survive a power loss now, except a file that is
// about to be deleted, if there is one.
func (n *node) durable(deleted string) env.FS {
	view := n.member.Process.Disk().DurableView()
	if deleted != "" {
		_ = view.Remove(deleted) // Its name may not be durable anyway.
	}
	return view
}

// beforeLogChange audits the log in the middle of a job. All earlier jobs have been reported by
// then (NODE-1).
func (n *node) beforeLogChange(op netsim.Op, name string) {
	switch op {
	case netsim.OpSync:
		// Before the first sync of a job, nothing has changed.
		n.log.syncs++
		if n.log.syncs > 1 && n.commits.due(4) {
			n.auditCommit()
		}
	case netsim.OpRename:
		// The note is renamed when a new segment has its checkpoint (WAL-12).
		if n.checkpoints.due(2) {
			groups, err := wal.LastCheckpoint(n.durable(""), n.logDir)
			n.compare("checkpoint", "has begun a segment with a checkpoint", groups, err, true)
		}
	case netsim.OpRemove:
		if n.deletions.due(2) {
			n.auditDeletion(name)
		}
	default:
	}
}

// auditDeletion checks that a restart needs nothing of a segment that is about to be deleted, and
// is not confused if the segment survives (WAL-9).
func (n *node) auditDeletion(name string) {
	found, err := wal.Verify(n.durable(name), n.logDir)
	n.compare("segment-deletion", "deletes "+name+", and would recover a log", found.Groups, err, false)
	found, err = wal.Verify(n.durable(""), n.logDir)
	n.compare("obsolete-segment", "is about to delete "+name+", and with that file would recover a log", found.Groups, err, false)
}

// auditCommit checks that a crash in the middle of a commit leaves the state before it. The state
// after it is allowed too, but is only known when the commit has ended (WAL-2, WAL-3).
func (n *node) auditCommit() {
	found, err := wal.Verify(n.durable(""), n.logDir)
	if err != nil {
		n.broken("partial-commit", 0, "could not recover its log after a crash in the middle of a commit: %v", err)
	} else if _, difference := n.difference(found.Groups, false); difference != "" {
		n.log.midway = append(n.log.midway, found.Groups)
	}
}

// endLogJob is called after each turn, and so between any two jobs of the log. It checks that a
// commit that has ended is durable (WAL-1).
func (n *node) endLogJob() {
	r := &n.log
	r.syncs = 0
	if !r.committed {
		return
	}
	for _, groups := range r.midway {
		n.compare("partial-commit", "has made a commit durable in parts: a crash in between would have left a log", groups, nil, false)
	}
	r.committed, r.midway = false, nil
	if n.auditable(n.member.Number) != nil && n.reports.due(2) {
		found, err := wal.Verify(n.durable(""), n.logDir)
		n.compare("commit-not-durable", "has reported a commit, but after a power loss it would recover a log", found.Groups, err, false)
	}
}

// compare reports a broken rule unless the recovered groups equal the record.
func (n *node) compare(rule, action string, groups []wal.GroupState, err error, checkpoint bool) {
	n.env.Oracle.Count("audits of the log", 1)
	if err != nil {
		n.broken(rule, 0, "%s that is damaged: %v", action, err)
	} else if group, difference := n.difference(groups, checkpoint); difference != "" {
		n.broken(rule, group, "%s %s", action, difference)
	}
}

// difference describes the first recovered group that differs from the record, or returns "".
func (n *node) difference(groups []wal.GroupState, checkpoint bool) (raft.GroupID, string) {
	recovered := make(map[raft.GroupID]*groupLog)
	for id := range n.log.groups {
		recovered[id] = nil
	}
	for i := range groups {
		recovered[groups[i].Group] = newGroupLog(&groups[i])
	}
	for _, id := range slices.Sorted(maps.Keys(recovered)) {
		got, want := recovered[id], n.log.groups[id]
		if got != nil && got.destroyed && !n.runs(id, got.replica) && (want == nil || want.replica == got.replica) {
			continue // The log does not report tombstones.
		}
		if got, want := got.describe(checkpoint), want.describe(checkpoint); got != want {
			return id, fmt.Sprintf("that has %s, instead of %s", got, want)
		}
	}
	return 0, ""
}
