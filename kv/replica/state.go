package replica

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// machineState is a summary of the state machine, which the event loop can read while an apply job
// owns the machine itself. Only the Replica updates it; its parts read it.
type machineState struct {
	// applied is the last applied index, and hash the state hash at that index.
	applied, hash uint64
	// sessions is the number of open client sessions.
	sessions int
	// level is the group's feature level, and cluster the id of its cluster.
	level, cluster uint64
	logTime        int64
	// bases maps log indexes to versions. restoreBase is the base that the group's restore set.
	bases       machine.VersionBases
	restoreBase uint64
	// restoring is set while the restore with restoreID is in progress.
	restoring bool
	restoreID uint64
	leases    machine.LeaseState
	txns      machine.TxnState
	// leaseTime is the lease time, and nextExpiry the lease time at which something expires next.
	leaseTime, nextExpiry time.Duration
	keyspaceRevisions     uint64
}

func stateOf(m *machine.Machine) machineState {
	applied, _ := m.Applied()
	return machineState{
		applied: applied, hash: m.Hash(), sessions: m.Sessions(),
		level: m.Level(), cluster: m.ClusterID(), logTime: m.LogTime(),
		bases: m.VersionBases(), restoreBase: m.VersionBases().RestoreBase(),
		restoring: m.Restoring(), restoreID: m.RestoreID(), leases: m.Leases(), txns: m.Txns(),
		leaseTime: m.LeaseTime(), nextExpiry: m.NextExpiry(), keyspaceRevisions: m.KeyspaceRevisions(),
	}
}

// Applied returns the state machine's applied index and its state hash there.
func (r *Replica) Applied() (index, hash uint64) { return r.applied, r.hash }

// Sessions returns the number of open client sessions.
func (r *Replica) Sessions() int { return r.sessions }

// Level returns the group's feature level at the applied index, and the id of its cluster, which is
// 0 if the group has not recorded one.
func (r *Replica) Level() (level, cluster uint64) { return r.level, r.cluster }

// Restore returns the id of the group's last restore, or 0 if there was none, and whether that
// restore is unfinished at the applied index.
func (r *Replica) Restore() (id uint64, unfinished bool) { return r.restoreID, r.restoring }

// Unwritten reports whether no client has written to the group yet, as far as this replica knows.
// settled reports whether the replica has applied its whole log.
func (r *Replica) Unwritten() (unwritten, settled bool) {
	return r.logTime == 0, r.applied >= r.raft.LastIndex()
}

// Txns returns the partition's unfinished transactions as of the applied index.
func (r *Replica) Txns() *machine.TxnState { return &r.txns }

// KeyspaceRevisions returns a number that changes whenever the revision of a keyspace does.
func (r *Replica) KeyspaceRevisions() uint64 { return r.keyspaceRevisions }

// Settled reports whether this replica is the leader and has applied an entry of its term. Its
// state then contains everything that earlier leaders committed.
func (r *Replica) Settled() bool {
	term, _ := r.raft.TermAt(r.applied)
	return r.raft.Role() == raft.Leader && term == r.raft.Term()
}
