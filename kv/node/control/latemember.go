package control

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// An unsharded cluster may begin without one of its initial members, which can turn out to run an
// older program. A program that predates feature levels would skip the entry that raises the level,
// and then compute another state. So a member gets neither that entry nor a Raft snapshot until it
// has confirmed the level. Without them it cannot apply any write, nor win an election.

// MayAppend reports whether log entries may be sent to a node.
func (l *Levels) MayAppend(to env.NodeID, entries []raft.Entry) bool {
	if l.cfg.sharded() {
		return true
	}
	for i := range entries {
		if e := &entries[i]; e.Kind == raft.EntryNormal && !l.maySend(to, machine.RaisedLevel(e.Data)) {
			return false
		}
	}
	return true
}

// MaySendSnapshot reports whether a Raft snapshot may be sent to a node.
func (l *Levels) MaySendSnapshot(to env.NodeID) bool {
	return l.cfg.sharded() || l.maySend(to, l.dir.Level())
}

// withheldUntilReported is the number of messages that a node is denied before that is logged. The
// first few are normal, since a new leader has yet to ask.
const withheldUntilReported = 5

// maySend reports whether a node has confirmed a level, and otherwise asks it to.
func (l *Levels) maySend(to env.NodeID, level uint64) bool {
	if level <= feature.LevelFirst {
		return true
	}
	if l.isReady(to, 0, level) {
		delete(l.withheld, to)
		return true
	}
	l.ask([]placement.Replica{{Node: uint64(to)}}, level)
	l.withheld[to]++
	if l.withheld[to] == withheldUntilReported {
		l.local.announce(fmt.Sprintf("node %d gets no data, because it has not confirmed that it supports the cluster's feature level %d: "+
			"if it is running, install a newer version of holdfast on that node", to, level))
	}
	return false
}
