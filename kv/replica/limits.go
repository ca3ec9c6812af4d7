package replica

import (
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// Limits are the bounds and batch sizes of a replica that operators do not configure. All must be
// positive.
type Limits struct {
	// ReadJobBytes is how much the readers of one apply job may read before the remaining readers
	// wait for the next job. Their results stay in memory until they are sent.
	ReadJobBytes int
	// A follower stops delaying committed entries when they reach BatchEntries or BatchBytes.
	BatchEntries, BatchBytes int
	// PinnedIntervals times Config.CompactBytes is the largest log that a leader keeps for active
	// followers that lag (REP-11). Followers that lag further need a Raft snapshot.
	PinnedIntervals int
	// HashEvery is the number of log entries between two comparisons of state hashes. It must be
	// the same on all replicas.
	HashEvery int
	// OutgoingSnapshots bounds the Raft snapshots that a replica sends concurrently. Further
	// requests wait.
	OutgoingSnapshots int
	// LockWaitTimeouts is how many election timeouts a request waits for a key lock. Transactions
	// take milliseconds, unless a partition has no leader.
	LockWaitTimeouts int
	// Observer is notified when a limit is reached. It may be nil.
	Observer limit.Observer
}

// DefaultLimits returns the limits of production.
func DefaultLimits() Limits {
	return Limits{
		ReadJobBytes: 4 << 20, BatchEntries: 128, BatchBytes: 256 << 10, PinnedIntervals: 8, HashEvery: HashEvery,
		OutgoingSnapshots: 2, LockWaitTimeouts: 10,
	}
}

// Usage is what a replica holds on behalf of requests. It is measured by walking the queues, so it
// does not depend on the running totals by which the replica enforces its limits.
type Usage struct {
	// WriteBytes is the size of the commands of all pending writes, and LargestWrite the size of
	// the largest one.
	WriteBytes, LargestWrite int
	Reads                    int
	// CountedWriteBytes and CountedReads are the running totals of WriteBytes and Reads.
	CountedWriteBytes, CountedReads int
	// Exports counts the outgoing Raft snapshots that hold a view of the engine.
	Exports int
}

// Usage measures what the replica holds after a turn. It is meant for tests.
func (r *Replica) Usage() Usage {
	u := Usage{CountedWriteBytes: r.writes.pendingBytes, CountedReads: r.reads.waiting}
	addWrite := func(size int) { u.WriteBytes, u.LargestWrite = u.WriteBytes+size, max(u.LargestWrite, size) }
	for _, command := range r.writes.commands {
		addWrite(len(command))
	}
	for _, w := range r.appended.all() {
		addWrite(w.size)
	}
	for _, w := range r.lockWait.writes.all() {
		addWrite(len(w.command))
	}
	u.Reads = len(r.reads.fresh) + len(r.reads.stale) + r.lockWait.reads.len() + r.pinned.waiting.len() + len(r.job.readers)
	for _, b := range r.reads.requested.all() {
		u.Reads += len(b.readers)
	}
	for _, b := range r.reads.granted.all() {
		u.Reads += len(b.readers)
	}
	for _, o := range r.sender.outgoing {
		if o.exportRequested && !o.ended {
			u.Exports++
		}
	}
	return u
}

// ApplyJobBytes returns the sizes of the entries in the apply job, and of the values in the results
// that it holds. Neither includes the last one, with which a job may exceed its limits (REP-22).
// It is meant for tests, and must not be called while the job runs.
func (r *Replica) ApplyJobBytes() (entries, results int) {
	j := &r.job
	for i := range len(j.entries) - 1 {
		entries += len(j.entries[i].Data)
	}
	for i := range len(j.results) - 1 {
		for k := range j.results[i].Ops {
			results += len(j.results[i].Ops[k].Value)
		}
	}
	return entries, results
}

// MachineUsage measures what the state machine holds, and lists its large results. It is meant for
// tests, and must not be called while the apply job runs.
func (r *Replica) MachineUsage() (u machine.Usage, large []machine.LargeResult, err error) {
	if u, err = r.machine.Usage(); u.LargeBytes > 0 {
		large = r.machine.LargeResults()
	}
	return u, large, err
}
