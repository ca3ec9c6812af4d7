package replica

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// machineState is the state machine's position, with what the event loop needs of it.
type machineState struct {
	// applied is the last applied index, hash the state hash there.
	applied, hash uint64
	// sessions is the number of open sessions.
	sessions int
	// level is the group's feature level, cluster the id of its cluster.
	level, cluster uint64
	logTime        int64
	// bases maps log indexes to versions, and versionBase is the base of the group's restore.
	bases       machine.VersionBases
	versionBase uint64
	// restoring is set while the restore with restoreID has begun and not ended.
	restoring bool
	restoreID uint64
	leases    machine.LeaseState
	txns      machine.TxnState
}

func stateOf(m *machine.Machine) machineState {
	applied, _ := m.Applied()
	return machineState{
		applied: applied, hash: m.Hash(), sessions: m.Sessions(),
		level: m.Level(), cluster: m.ClusterID(), logTime: m.LogTime(),
		bases: m.VersionBases(), versionBase: m.VersionBases().RestoreBase(),
		restoring: m.Restoring(), restoreID: m.RestoreID(), leases: m.Leases(), txns: m.Txns(),
	}
}

// raiseTo is the feature level that the group should have.
type raiseTo struct {
	// level is 0 if there is none; cluster is the id of the cluster.
	level, cluster uint64
	// proposed is the term in which this replica proposed it, 0 if it did not.
	proposed uint64
	// ready, if not nil, are the only members that are known to support the level. checked is the
	// last term in which this replica became leader and found no others.
	ready   []confchange.Member
	checked uint64
}

// covers reports whether all of these members support the level.
func (to *raiseTo) covers(members []confchange.Member) bool {
	return to.ready == nil || !slices.ContainsFunc(members, func(m confchange.Member) bool {
		return !slices.ContainsFunc(to.ready, func(x confchange.Member) bool { return x.ID == m.ID && x.Store == m.Store })
	})
}

// Level returns the group's feature level at the applied index, and the id of its cluster, 0 if the
// group has none.
func (r *Replica) Level() (level, cluster uint64) { return r.level, r.cluster }

// Restore returns the id of the group's last restore, 0 if there was none, and whether it is
// unfinished at the applied index.
func (r *Replica) Restore() (id uint64, unfinished bool) { return r.restoreID, r.restoring }

// Unwritten reports whether no client has written to the group yet, as far as this replica knows;
// settled, whether it has applied its whole log.
func (r *Replica) Unwritten() (unwritten, settled bool) {
	return r.logTime == 0, r.applied >= r.raft.LastIndex()
}

// RaiseLevel raises the group to a feature level as soon as this replica leads it, before any later
// write. The caller ensures that all nodes of the cluster support the level from now on.
func (r *Replica) RaiseLevel(level, cluster uint64) {
	if level > r.raise.level {
		r.raise = raiseTo{level: level, cluster: cluster}
	}
}

// RaiseLevelOfMembers is RaiseLevel for a leader that only knows that the current members support
// the level. Other leaders do not know of the request until its entry reaches them, and may add a
// member with an older program. The request is void if this replica leads again after that.
func (r *Replica) RaiseLevelOfMembers(level, cluster uint64) {
	if level > r.raise.level {
		r.raise = raiseTo{level: level, cluster: cluster, ready: slices.Clone(r.raft.Configuration().Members), checked: r.raft.Term()}
	}
}

// LevelOfMembers returns the feature level that a new member must support. A leader only knows it
// once it has applied an entry of its term, and so everything that earlier leaders proposed.
func (r *Replica) LevelOfMembers() (level uint64, known bool) {
	term, _ := r.raft.TermAt(r.applied)
	return max(r.level, r.raise.level), term == r.raft.Term()
}

// proposeLevel puts the command before the writes of this turn. Repeating it has no effect.
func (r *Replica) proposeLevel() {
	term := r.raft.Term()
	if r.raft.Role() != raft.Leader || r.raise.level <= r.level || r.raise.proposed == term {
		return
	}
	// Members that this replica adds itself must support the level (LevelOfMembers).
	if r.raise.checked != term && !r.raise.covers(r.raft.Configuration().Members) {
		r.raise = raiseTo{}
		return
	}
	r.raise.proposed, r.raise.checked = term, term
	cmd := machine.AppendCommand(nil, &machine.Command{Kind: machine.CmdRaiseLevel, Seq: r.raise.level, Session: r.raise.cluster})
	r.writeBytes += len(cmd)
	r.proposals = slices.Insert(r.proposals, 0, cmd)
	r.proposers = slices.Insert(r.proposers, 0, Writer(raising{r}))
}

// raising waits for the command.
type raising struct{ replica *Replica }

// Written implements Writer.
func (raising) Written(*machine.Result) {}

// WriteDropped implements Writer: the next leader proposes the level again.
func (w raising) WriteDropped(Drop) { w.replica.raise.proposed = 0 }
