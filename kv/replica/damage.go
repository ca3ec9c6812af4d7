package replica

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/wal"
)

// IsDamage reports whether an error means that stored data is wrong, missing or unreadable.
func IsDamage(err error) bool {
	var corrupt *wal.CorruptError
	return errors.Is(err, ErrDamaged) || errors.Is(err, machine.ErrDamaged) || errors.Is(err, env.ErrCorrupt) ||
		errors.As(err, &corrupt) || env.IsUnreadable(err)
}

// reloadTimeouts is the number of election timeouts after which a halted replica tries again, since
// a disk may fail only for a while.
const reloadTimeouts = 20

// halt is the state of a replica that damage keeps from applying entries (REP-26).
type halt struct {
	// damage is nil unless the replica is halted.
	damage error
	// reloadAt is when the state machine is loaded again. It is env.Never if the state is wrong.
	reloadAt env.Instant
}

// Halted returns the damage that keeps the replica from applying entries and serving requests, or
// nil.
func (r *Replica) Halted() error { return r.halt.damage }

// cannotApply halts the replica if err is damage, and stops the node otherwise.
func (r *Replica) cannotApply(err error) {
	if IsDamage(err) && !r.stateIsWrong() {
		r.halt = halt{damage: err, reloadAt: r.now.Add(reloadTimeouts * r.electionTimeout)}
	}
	r.node.ReadFailed(err)
}

// disown halts the replica permanently, because its state is wrong.
func (r *Replica) disown(damage error) {
	r.halt = halt{damage: damage, reloadAt: env.Never}
	r.node.ReadFailed(damage)
}

func (c *core) stateIsWrong() bool { return c.halt.damage != nil && c.halt.reloadAt == env.Never }

// dropRequests ends the requests that wait for the state machine of a halted replica. Reads that
// wait for their read index follow when they have it.
func (r *Replica) dropRequests() {
	r.writes.dropAll(Unreadable)
	r.abandonAppended()
	r.barrier.lift()
	r.pinned.dropAll(Unreadable)
	r.reads.drop(r.reads.ready(r.raft.LastIndex(), nil), Unreadable)
}

// startReload loads the state machine of a halted replica again when that is due. A Raft snapshot
// does not wait, because the group may need this replica to store the entries after it.
func (r *Replica) startReload(now env.Instant) {
	if r.stateIsWrong() || now < r.halt.reloadAt && r.receiver.pending == nil {
		return
	}
	r.applying, r.applySince = true, now
	r.node.Submit(r, env.LaneApply, &reloadJob{replica: r})
}

// reloadJob owns the state machine while it runs, like the apply job.
type reloadJob struct {
	replica *Replica
	state   machineState
	term    uint64
	err     error
}

// Run implements env.Job.
func (j *reloadJob) Run() {
	m := j.replica.machine
	if j.err = m.Reload(); j.err == nil {
		j.state = stateOf(m)
		_, j.term = m.Applied()
	}
}

// Done implements env.Job.
func (j *reloadJob) Done() {
	r := j.replica
	r.applying = false
	if r.stopped || r.stateIsWrong() {
		return
	}
	if j.err != nil {
		r.receiver.refusePending(j.err)
		r.cannotApply(fmt.Errorf("partition %d: loading its state: %w", r.group, j.err))
		return
	}
	// A state that was unreadable at the start has not been compared with the log yet.
	if term, ok := r.raft.TermAt(j.state.applied); !ok || term != j.term {
		r.disown(damaged(r.group, "the storage engine has applied entry %d of term %d, which the log lacks", j.state.applied, j.term))
		return
	}
	r.halt = halt{}
	r.machineState = j.state
	r.fetched = nil
	r.watches.ForgetThrough(r.applied)
	r.reportApplied()
}
