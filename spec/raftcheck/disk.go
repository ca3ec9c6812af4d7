package raftcheck

import (
	"slices"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// disk follows the writes of a replica (RCHK-2).
type disk struct {
	// log is the result of the writes that have completed.
	log logValue
	// pending are the writes that the core has submitted since, oldest first.
	pending []pendingWrite
}

type pendingWrite struct {
	seq uint64
	// stays is the part of the log that the replica has had ever since it submitted the write. A
	// later write may replace the rest at any moment, so the rest does not count as durable.
	stays logValue
}

// truncate records that the replica has replaced its log by another one.
func (d *disk) truncate(l *logs, log logValue) {
	for i := range d.pending {
		d.pending[i].stays = l.commonPrefix(d.pending[i].stays, log)
	}
}

// submit records a write that the core has handed to its shell; seq is 0 if there is none.
func (r *Replica) submit(seq uint64) {
	if seq != 0 {
		r.disk.pending = append(r.disk.pending, pendingWrite{seq, r.get(varLog)})
	}
}

// Written reports that a write of the replica has become durable. The owner of the disk calls it
// for each write, in order, and before the core learns of it.
func (r *Replica) Written(p *raft.Persist) {
	g, d := r.group, &r.disk
	at := slices.IndexFunc(d.pending, func(w pendingWrite) bool { return w.seq == p.Seq })
	if at < 0 || !r.active() {
		return // The shell has written the state that the replica will start from.
	}
	stays := d.pending[at].stays
	d.pending = slices.Delete(d.pending, 0, at+1)
	if p.Mark.Index != 0 {
		if snapshot := g.endingAt(p.Mark.Index, p.Mark.Term); !g.logs.isPrefix(snapshot, d.log) {
			d.log = snapshot
		}
	}
	d.log = g.withEntries(d.log, p.Entries)
	r.take(stepPersist, r.value, interp.Value(p.State.Term), g.valueOf(p.State.Vote), g.logs.commonPrefix(d.log, stays))
}

// start takes the step Restart, also at the first start of a replica.
func (r *Replica) start(cfg *raft.Config, restored *raft.Restored) {
	g := r.group
	if !r.checkInitialMembers(cfg, restored) {
		return
	}
	if r.started && restored.LastIndex == 0 && !r.wasVoter {
		// If the entry that added a learner is lost, its ID can be given out again. No quorum has
		// ever counted the old replica, so the new one can be another replica of the specification.
		r.value = g.newValue(r.id)
	}
	before := restored.LastIndex - uint64(len(restored.Tail))
	log := g.withEntries(g.endingAt(before, restored.TermAt(before)), restored.Tail)
	hard := &restored.HardState
	commit := g.upTo(log, max(restored.Applied, min(hard.Commit, restored.LastIndex)))
	r.take(stepRestart, r.value, interp.Value(hard.Term), g.valueOf(hard.Vote), log, commit, g.sourceOf(commit))
	r.forgetReads()
	r.started, r.disk = true, disk{log: log}
}

// checkInitialMembers begins the group with the first configuration of its first replica, and
// requires the same of all others that know it. That configuration is either Config.Voters, or a
// bootstrap entry at index 1.
func (r *Replica) checkInitialMembers(cfg *raft.Config, restored *raft.Restored) bool {
	g := r.group
	var initial config
	var length uint64
	switch {
	case len(cfg.Voters) > 0:
		voters := g.voterSet(cfg.Voters)
		initial = config{voters, voters}
	case len(restored.Configs) > 0 && restored.Configs[0].Index == 1 && (g.logs == nil || g.logs.length(emptyLog) == 1):
		initial, length = g.decodeConfig(restored.Configs[0].Data), 1
	case g.logs != nil:
		return true
	}
	if g.logs == nil {
		g.logs = newLogs(length, initial)
		g.startMachine()
	}
	if first := g.logs.all[emptyLog].config; first != initial {
		r.rejectState("founders", g.describeConfig(initial), g.describeConfig(first))
	}
	return g.rejection == nil
}
