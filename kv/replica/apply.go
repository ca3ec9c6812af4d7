package replica

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
)

// applyJob applies entries and then serves reads, off the event loop. There is one per replica; it
// owns the state machine while it runs.
type applyJob struct {
	replica *Replica
	entries []raft.Entry
	readers []Reader
	// export is the sending that needs the state after the entries; install the reception whose
	// state replaces it, without entries and readers.
	export  *sending
	install *installation
	// leads: clients read here what the entries write.
	leads bool
	// served is the number of readers that have read, blocked are those of them that could not.
	served  int
	blocked []Reader

	// results may be fewer than entries: then the job runs again for the rest, before it serves its
	// readers. produced is the size of the values that the last run applied and read.
	results  []machine.Result
	produced int
	state    machineState
	err      error
}

// producedPerApplied times MaxApplyBytes is how much the entries of one run of a job may produce.
// Small entries can have large results, which stay in memory until the run is done (REP-22).
const producedPerApplied = 4

// maxReadBytes is how much the readers of one job may find before the others wait for the next job:
// the results stay in memory until they are sent.
const maxReadBytes = 4 << 20

// Run implements env.Job.
func (j *applyJob) Run() {
	m := j.replica.machine
	j.results, j.err, j.served, j.blocked, j.produced = j.results[:0], nil, 0, nil, 0
	if j.install != nil {
		j.install.run(m)
	}
	if len(j.entries) > 0 {
		m.KeepWritten(j.leads)
		j.results, j.err = m.ApplyUpTo(producedPerApplied*j.replica.cfg.MaxApplyBytes, j.entries, j.results)
		if j.err != nil {
			return
		}
		if j.produced = m.Produced(); len(j.results) < len(j.entries) {
			j.state = stateOf(m)
			return
		}
	}
	for found := 0; j.served < len(j.readers) && found < maxReadBytes; j.served++ {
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
	if j.err != nil {
		j.discard()
		r.node.Fail(fmt.Errorf("partition %d: applying entries from %d on: %w; "+
			"the node stops serving; restart it to recover from its log", r.Group(), r.applied+1, j.err))
		return
	}
	if r.stopped {
		j.discard()
		return
	}
	if len(j.results) < len(j.entries) {
		j.resume()
		return
	}
	// The others were granted an index that is reached.
	r.reads.stale = append(r.reads.stale, readers[j.served:]...)
	r.reads.waiting += len(readers) - j.served
	for _, rd := range j.blocked {
		r.waitToRead(rd)
	}
	j.blocked = nil
	ended := j.adoptState()
	if in := j.install; in != nil {
		j.install = nil
		r.finished(in)
		r.watches.history.restart(r.applied)
	}
	r.tellApplied()
	if s := j.export; s != nil {
		j.export = nil
		r.exported(s)
	}
	j.completeWrites()
	for _, rd := range readers[:j.served] {
		if rd != nil {
			rd.ReadDone(r.applied)
		}
	}
	if ended {
		r.unlocked()
	}
	clear(j.entries)
	clear(j.readers)
	j.entries, j.readers = j.entries[:0], j.readers[:0]
	if r.applied%HashEvery == 0 && len(j.results) > 0 {
		r.passedHashPoint()
	}
}

// resume ends a run that applied only the first entries, and submits the job again for the others.
// Its readers and its export need the state after all of them.
func (j *applyJob) resume() {
	r := j.replica
	r.applying, r.applySince = true, r.now
	r.reads.waiting += len(j.readers)
	ended := j.adoptState()
	r.tellApplied()
	j.completeWrites()
	if ended {
		r.unlocked()
	}
	j.entries = slices.Delete(j.entries, 0, len(j.results))
	r.node.Submit(r, env.LaneApply, j)
}

// adoptState makes the state after the run that of the replica. It reports whether a prepared
// transaction has ended.
func (j *applyJob) adoptState() (ended bool) {
	r := j.replica
	ended = r.txns.Ended != j.state.txns.Ended
	if r.versionBase != j.state.versionBase { // a restore: older entries had other versions
		r.watches.history.restart(j.state.applied)
	}
	r.machineState = j.state
	for i := range j.results {
		r.compaction.total += j.entries[i].Size()
	}
	return ended
}

// completeWrites passes the results of the run to the history and to their writers.
func (j *applyJob) completeWrites() {
	r := j.replica
	r.catchUp()
	for i := range j.results {
		r.watches.history.add(&j.results[i])
		r.complete(&j.results[i], j.entries[i].Data)
	}
	clear(j.results) // an idle replica must not keep their values
}

// tellApplied reports the applied index to the core, up to what it knows to be applicable: a
// snapshot that was installed while this replica was elected may be ahead of that.
func (r *Replica) tellApplied() {
	if at := min(r.applied, r.raft.Applicable()); at > r.raft.Applied() {
		r.raft.SetApplied(at)
	}
}

// discard ends a job of a replica that has stopped or is about to.
func (j *applyJob) discard() {
	r := j.replica
	if in := j.install; in != nil {
		j.install = nil
		r.reception.busy = false
	}
	if s := j.export; s != nil {
		j.export = nil
		s.asked = s.sender != nil
		s.over = true
		r.sendings.sweep()
	}
	for _, rd := range append(j.readers, j.blocked...) {
		if rd != nil {
			rd.ReadDropped(Stopped)
		}
	}
	j.blocked = nil
	clear(j.readers)
	j.readers = j.readers[:0]
}

// complete ends the wait for the entry's write, if this replica proposed it (REP-3).
func (r *Replica) complete(res *machine.Result, command []byte) {
	for r.appended.len() > 0 && r.appended.front().index <= res.Index {
		a := r.appended.pop()
		r.writeBytes -= a.size
		switch {
		case a.index == res.Index && a.term == res.Term && res.Status == machine.StatusBlocked && machine.KindOf(command) == machine.CmdApply:
			r.waitToWrite(command, a.writer)
		case a.index == res.Index && a.term == res.Term:
			a.writer.Written(res)
		case a.index == res.Index:
			// Another leader's entry is committed at this index, so the one proposed here never
			// will be (§5.4.3, State Machine Safety).
			a.writer.WriteDropped(NotLeader)
		default:
			panic(fmt.Sprintf("replica: entry %d was applied before the write of entry %d was completed",
				res.Index, a.index))
		}
	}
}

// Applying returns how many operations the present apply job has, 0 without one.
func (r *Replica) Applying() int {
	if !r.applying {
		return 0
	}
	return max(1, len(r.job.entries)+len(r.job.readers))
}

// Produced returns the size of the values that the apply job holds until its Done. It may be called
// on the job's lane, after its Run.
func (r *Replica) Produced() int { return r.job.produced }

// machinePatience times ElectionTimeout is how long an apply job may take before the state machine
// counts as hanging.
const machinePatience = 10

// machineHangs reports whether a hanging state machine makes this replica useless as a leader
// (REP-9).
func (r *Replica) machineHangs(now env.Instant) bool {
	return r.applying && now.Sub(r.applySince) > machinePatience*r.cfg.Raft.ElectionTimeout
}

// startApply passes committed, durable entries (REP-1) and reads to the state machine, if it is
// idle.
func (r *Replica) startApply(now env.Instant) {
	if r.applying || r.stopped {
		return
	}
	if r.nothingToApply() {
		r.gatherUntil = env.Never
		return
	}
	j := &r.job
	if j.install = r.takeInstallation(); j.install != nil {
		r.applying, r.applySince = true, now
		r.node.Submit(r, env.LaneApply, j)
		return
	}
	j.entries = j.entries[:0]
	if !r.gathers(now) {
		j.entries = r.takeEntries(j.entries)
	}
	j.leads = r.raft.Role() == raft.Leader
	reach := r.applied
	if n := len(j.entries); n > 0 {
		reach = j.entries[n-1].Index
	}
	j.readers = r.reads.ready(reach, r.takeView(reach, j.entries, j.readers[:0]))
	j.export = r.sendings.nextExport()
	if len(j.entries) == 0 && len(j.readers) == 0 && j.export == nil {
		return
	}
	r.applying, r.applySince = true, now
	r.node.Submit(r, env.LaneApply, j)
}

// nothingToApply reports whether nothing waits for the state machine, as in most turns.
func (r *Replica) nothingToApply() bool {
	return r.applied >= r.raft.Applicable() && r.reads.waiting == 0 && r.gate.view == nil && r.reception.pending == nil && len(r.sendings.list) == 0
}

// takeEntries returns the next entries to apply. It stops at hash points, so that all replicas
// compare the same states.
func (r *Replica) takeEntries(into []raft.Entry) []raft.Entry {
	lo, hi := r.applied+1, r.raft.Applicable()
	if stop := (r.applied/HashEvery + 1) * HashEvery; hi > stop {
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

// applyFetch reads entries to apply back from the log, as after a restart.
type applyFetch struct {
	replica *Replica
	lo, hi  uint64
	entries []raft.Entry
	err     error
}

func (f *applyFetch) Run() {
	r := f.replica
	f.entries, f.err = r.log.ReadEntries(r.Group(), f.lo, f.hi, r.cfg.MaxApplyBytes)
	if f.err == nil && (len(f.entries) == 0 || f.entries[0].Index != f.lo) {
		f.err = fmt.Errorf("the log has no entry %d", f.lo)
	}
}

func (f *applyFetch) Done() {
	r := f.replica
	r.fetching = false
	if r.stopped || f.lo != r.applied+1 {
		return // a snapshot was installed meanwhile
	}
	if f.err != nil {
		r.node.Fail(fmt.Errorf("partition %d: reading committed entries %d to %d back: %w; the node stops serving",
			r.Group(), f.lo, f.hi, f.err))
		return
	}
	r.fetched = f.entries
}

// peerFetch reads older entries for a follower that is behind, for one leadership: after that the
// log may have been rewritten meanwhile, and neither the entries nor an error mean anything.
type peerFetch struct {
	replica *Replica
	term    uint64
	fetch   raft.Fetch
	entries []raft.Entry
	err     error
}

func (f *peerFetch) Run() {
	r := f.replica
	f.entries, f.err = r.log.ReadEntries(r.Group(), f.fetch.Lo, f.fetch.Hi, f.fetch.MaxBytes)
}

func (f *peerFetch) Done() {
	r := f.replica
	if r.stopped || r.raft.Role() != raft.Leader || r.raft.Term() != f.term {
		return
	}
	if errors.Is(f.err, wal.ErrCompacted) {
		f.entries, f.err = nil, nil // the follower gets a snapshot instead
	}
	if f.err != nil {
		r.node.Fail(fmt.Errorf("partition %d: reading entries %d to %d for a follower: %w; the node stops serving",
			r.Group(), f.fetch.Lo, f.fetch.Hi, f.err))
		return
	}
	r.raft.Fetched(f.fetch.Peer, f.fetch.Lo, f.entries)
}

// gatherEntries and gatherBytes are the size at which a follower's gathered entries are applied.
const (
	gatherEntries = 128
	gatherBytes   = 256 << 10
)

// gathers reports whether committed entries wait for more (REP-17). Each engine batch also has the
// position and the sessions, so it costs about the same for one entry as for many.
func (r *Replica) gathers(now env.Instant) bool {
	committed := r.raft.Applicable()
	if r.applied >= committed || r.raft.Role() == raft.Leader || r.reads.waiting > 0 {
		r.gatherUntil = env.Never
		return false
	}
	if r.applied < r.gathered {
		return false // the rest of what has waited: one job takes MaxApplyBytes at most
	}
	if r.gatherUntil == env.Never {
		r.gatherUntil = now.Add(min(r.cfg.ApplyDelay, r.cfg.Raft.ElectionTimeout))
	}
	if now < r.gatherUntil && !r.crowded(committed) {
		return true
	}
	r.gatherUntil, r.gathered = env.Never, committed
	return false
}

// crowded reports whether enough has gathered, or not all of it is in memory any more.
func (r *Replica) crowded(committed uint64) bool {
	waiting := committed - r.applied
	if waiting >= gatherEntries || r.cfg.ApplyDelay <= 0 {
		return true
	}
	entries, ok := r.raft.Slice(r.applied+1, committed, gatherBytes)
	return !ok || uint64(len(entries)) < waiting
}
