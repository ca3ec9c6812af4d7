package replica

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
)

// applyJob applies entries and then serves reads, off the event loop. Each replica has one, which
// owns the state machine while it runs.
type applyJob struct {
	replica *Replica
	entries []raft.Entry
	readers []Reader
	// export is an outgoing Raft snapshot that needs the state after the entries.
	export *outgoingSnapshot
	// install is work on an incoming Raft snapshot. A job that has it has no entries or readers.
	install *installation
	// leads is set on a leader, where clients are likely to read what the entries write.
	leads bool
	// firstIndex is where the log began when the job was submitted.
	firstIndex uint64
	// served is the number of readers that were called, and blocked are those that returned
	// Blocked.
	served  int
	blocked []Reader

	// results may be shorter than entries. The job then runs again for the remaining entries before
	// it serves its readers. produced is the size of the values that the last run applied and read.
	results  []machine.Result
	produced int
	state    machineState
	err      error
}

// producedPerApplied times MaxApplyBytes bounds the results of one run of an apply job. Small
// entries can have large results, which stay in memory until the run is done (REP-22).
const producedPerApplied = 4

// Run implements env.Job.
func (j *applyJob) Run() {
	m := j.replica.machine
	j.results, j.err, j.served, j.blocked, j.produced = j.results[:0], nil, 0, nil, 0
	if j.install != nil {
		j.install.run(m)
	}
	if len(j.entries) > 0 {
		m.KeepWritten(j.leads)
		m.LogCompacted(j.firstIndex)
		j.results, j.err = m.ApplyUpTo(producedPerApplied*j.replica.cfg.MaxApplyBytes, j.entries, j.results)
		if j.err != nil {
			return
		}
		j.produced = m.Produced()
		if len(j.results) < len(j.entries) {
			j.state = stateOf(m)
			return
		}
	}
	for found := 0; j.served < len(j.readers) && found < j.replica.limits.ReadJobBytes; j.served++ {
		if size := j.readers[j.served].Read(m); size != Blocked {
			found += size
			j.produced += size
			continue
		}
		j.blocked = append(j.blocked, j.readers[j.served])
		j.readers[j.served] = nil
	}
	if j.export != nil {
		j.export.export, j.export.err = m.Export()
	}
	j.state = stateOf(m)
}

// Done implements env.Job.
func (j *applyJob) Done() {
	r := j.replica
	r.applying = false
	readers := j.readers
	r.reads.waiting -= len(readers)
	if j.err != nil && !r.stopped {
		r.cannotApply(fmt.Errorf("partition %d: applying entries from %d on: %w", r.group, r.applied+1, j.err))
	}
	if j.err != nil || r.stopped || r.stateIsWrong() {
		j.discard()
		return
	}
	if len(j.results) < len(j.entries) {
		r.limits.Observer.Reached(limit.ApplyResultBytes)
		j.resume()
		return
	}
	r.limits.Observer.If(limit.ReadJobBytes, j.served < len(readers))
	// The readers that were not served have reached their read index, so they need no new grant.
	r.reads.stale = append(r.reads.stale, readers[j.served:]...)
	r.reads.waiting += len(readers) - j.served
	for _, rd := range j.blocked {
		r.lockWait.addRead(rd)
	}
	j.blocked = nil
	txnEnded := j.adoptState()
	if in := j.install; in != nil {
		j.install = nil
		if r.receiver.finish(in) {
			r.fetched = nil
			r.compactor.restartAt(in.request.Mark.Index)
		}
		r.watches.ForgetThrough(r.applied)
	}
	r.reportApplied()
	if s := j.export; s != nil {
		j.export = nil
		r.sender.start(s)
	}
	j.completeWrites()
	for _, rd := range readers[:j.served] {
		if rd != nil {
			rd.ReadDone(r.applied)
		}
	}
	if txnEnded {
		r.lockWait.retryAll()
	}
	clear(j.entries)
	clear(j.readers)
	j.entries, j.readers = j.entries[:0], j.readers[:0]
	if r.applied%r.hashes.every() == 0 && len(j.results) > 0 {
		r.hashes.reached(r.applied, r.hash)
	}
}

// resume finishes a run that applied only some of the entries, and submits the job again for the
// rest. The readers and the export keep waiting, because they need the state after all entries.
func (j *applyJob) resume() {
	r := j.replica
	r.applying, r.applySince = true, r.now
	r.reads.waiting += len(j.readers)
	txnEnded := j.adoptState()
	r.reportApplied()
	j.completeWrites()
	if txnEnded {
		r.lockWait.retryAll()
	}
	j.entries = slices.Delete(j.entries, 0, len(j.results))
	r.node.Submit(r, env.LaneApply, j)
}

// adoptState publishes the state after the run to the event loop. It reports whether a prepared
// transaction has ended.
func (j *applyJob) adoptState() (txnEnded bool) {
	r := j.replica
	txnEnded = r.txns.Ended != j.state.txns.Ended
	if r.restoreBase != j.state.restoreBase { // a restore changed the versions of older entries
		r.watches.ForgetThrough(j.state.applied)
	}
	r.machineState = j.state
	for i := range j.results {
		r.compactor.add(j.entries[i].Size())
	}
	return txnEnded
}

// completeWrites passes the results of the run to the watches and to the writers.
func (j *applyJob) completeWrites() {
	r := j.replica
	r.freshness.update(r.raft, r.applied)
	for i := range j.results {
		r.watches.Record(&j.results[i])
		r.complete(&j.results[i], j.entries[i].Data)
	}
	clear(j.results) // an idle replica must not keep their values
}

// reportApplied reports the applied index to the Raft core, but no further than the core considers
// applicable. The state machine can be ahead of that if the replica was elected while it installed
// a Raft snapshot.
func (r *Replica) reportApplied() {
	if at := min(r.applied, r.raft.Applicable()); at > r.raft.Applied() {
		r.raft.SetApplied(at)
	}
}

// discard ends the job of a replica that has stopped or halted.
func (j *applyJob) discard() {
	r := j.replica
	why := Stopped
	if r.halt.damage != nil && !r.stopped {
		why = Unreadable
	}
	if j.install != nil {
		j.install = nil
		r.receiver.abandonInstallation()
	}
	if s := j.export; s != nil {
		j.export = nil
		r.sender.abandonExport(s)
	}
	for _, rd := range append(j.readers, j.blocked...) {
		if rd != nil {
			rd.ReadDropped(why)
		}
	}
	j.blocked = nil
	clear(j.readers)
	j.readers = j.readers[:0]
}

// Applying returns the number of entries and reads in the current apply job. It returns at least 1
// if there is a job, and 0 otherwise.
func (r *Replica) Applying() int {
	if !r.applying {
		return 0
	}
	return max(1, len(r.job.entries)+len(r.job.readers))
}

// Produced returns the size of the values that the apply job holds until its Done. It may be called
// on the job's lane, after its Run.
func (r *Replica) Produced() int { return r.job.produced }

// hangTimeouts is how many election timeouts an apply job may take before the state machine is
// considered to hang.
const hangTimeouts = 10

// machineHangs reports whether the state machine hangs, which makes the replica unfit to lead
// (REP-9).
func (r *Replica) machineHangs(now env.Instant) bool {
	return r.applying && now.Sub(r.applySince) > hangTimeouts*r.electionTimeout
}

// startApply passes committed, durable entries (REP-1) and pending reads to the state machine, if
// it is idle.
func (r *Replica) startApply(now env.Instant) {
	if r.applying || r.stopped {
		return
	}
	if r.halt.damage != nil {
		r.startReload(now)
		r.applyDelay.until = r.halt.reloadAt
		return
	}
	if r.nothingToApply() {
		r.applyDelay.until = env.Never
		return
	}
	j := &r.job
	if j.install = r.receiver.takeInstallation(r.applied); j.install != nil {
		r.applying, r.applySince = true, now
		r.node.Submit(r, env.LaneApply, j)
		return
	}
	j.entries = j.entries[:0]
	if !r.applyDelay.holds(now, r.applied, r.reads.waiting > 0) {
		j.entries = r.takeEntries(j.entries)
	}
	j.leads = r.raft.Role() == raft.Leader
	j.firstIndex = r.raft.FirstIndex()
	last := r.applied
	if n := len(j.entries); n > 0 {
		last = j.entries[n-1].Index
	}
	// A digest and pinned reads come first, so that the limit of the job never postpones them to a
	// later index.
	j.readers = j.readers[:0]
	if scan := r.digester.takeReader(last); scan != nil {
		j.readers = append(j.readers, scan)
		r.reads.waiting++
	}
	j.readers = r.pinned.ready(last, j.readers)
	if view := r.barrier.takeView(last, j.entries); view != nil {
		j.readers = append(j.readers, view)
		r.reads.waiting++
	}
	j.readers = r.reads.ready(last, j.readers)
	j.export = r.sender.nextExport()
	if len(j.entries) == 0 && len(j.readers) == 0 && j.export == nil {
		return
	}
	r.applying, r.applySince = true, now
	r.node.Submit(r, env.LaneApply, j)
}

// nothingToApply reports whether nothing waits for the state machine, as in most turns.
func (r *Replica) nothingToApply() bool {
	return r.applied >= r.raft.Applicable() && r.reads.waiting == 0 && r.barrier.view == nil && r.receiver.pending == nil && len(r.sender.outgoing) == 0 &&
		!r.digester.due()
}

// takeEntries appends the next entries to apply, or starts to read them from the log. It stops at
// each multiple of Limits.HashEvery, so that all replicas compare the same states, and at the index
// of a pinned read or a digest.
func (r *Replica) takeEntries(into []raft.Entry) []raft.Entry {
	lo, hi := r.applied+1, r.pinned.bound(r.raft.Applicable())
	hi = r.digester.bound(hi)
	if stop := (r.applied/r.hashes.every() + 1) * r.hashes.every(); hi > stop {
		hi = stop
	}
	if lo > hi || r.fetching {
		return into
	}
	if len(r.fetched) > 0 {
		into = append(into, r.fetched...)
		r.fetched = nil
		return into
	}
	if entries, ok := r.raft.Slice(lo, hi, r.cfg.MaxApplyBytes); ok {
		return append(into, entries...)
	}
	r.fetching = true
	r.node.Submit(r, env.LaneFetch, &applyFetch{replica: r, lo: lo, hi: hi})
	return into
}
