package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// SnapshotReceiver receives Raft snapshots. It executes the requests of a transfer.Receiver: it
// writes the chunks to a staging area in the engine, has the apply job install that stage, and only
// then informs the Raft core (REP-13).
type SnapshotReceiver struct {
	*core
	host       receiverHost
	protocol   *transfer.Receiver
	chunkBytes int
	// stage belongs to a job while busy is set.
	stage *machine.Stage
	busy  bool
	// pending is the work that waits for the apply job, or nil.
	pending *installation
	// installs counts the snapshots installed since the start. installed is the mark of the newest.
	installs  uint64
	installed raft.Mark
}

// receiverHost is what a SnapshotReceiver needs from the node.
type receiverHost interface {
	jobHost
	SendAck(a *transfer.Ack)
}

// installation opens or installs a stage. Both need exclusive access to the state machine, so the
// apply job runs them.
type installation struct {
	request transfer.Request
	stage   *machine.Stage
	err     error
	// fatal is set if the state machine has become unusable.
	fatal bool
}

// verify compares the stage with the sender's totals.
func (in *installation) verify() error {
	_, _, sum := in.stage.Next()
	if pairs, _ := in.stage.Progress(); pairs != in.request.Pairs || sum != in.request.Sum {
		return fmt.Errorf("%d pairs with sum %016x are staged, the sender has %d with sum %016x", pairs, sum, in.request.Pairs, in.request.Sum)
	}
	return nil
}

func (in *installation) run(m *machine.Machine) {
	if in.request.Kind == transfer.Open {
		id := in.request.Identity
		in.stage, in.err = m.Stage(machine.StageID{Index: id.Index, Term: id.Term, Hash: id.StateHash})
	} else if in.err = in.verify(); in.err == nil {
		in.err = m.Install(in.stage, in.request.Mark)
		if errors.Is(in.err, machine.ErrSnapshotStale) {
			// The stage is useless now. If deleting it fails, that error will surface again.
			_ = in.stage.Abort()
		}
	}
	in.fatal = m.Failed() != nil
}

// Installed returns the mark of the newest installed Raft snapshot, and the number of snapshots
// installed since the replica started. The mark comes from the engine, so it may be set although
// the number is 0.
func (r *SnapshotReceiver) Installed() (raft.Mark, uint64) { return r.installed, r.installs }

// adoptLeftover takes over a partial Raft snapshot from before a restart. If no leader resumes its
// transfer in time, it is deleted, since it may be as large as the partition.
func (r *SnapshotReceiver) adoptLeftover(m *machine.Machine) (err error) {
	if r.stage, err = m.LeftoverStage(); r.stage != nil {
		r.protocol.Found(r.now)
	}
	return err
}

// StagedBytes returns the approximate size of the part of a Raft snapshot that has been received so
// far, or 0 if none is being received.
func (r *SnapshotReceiver) StagedBytes() uint64 {
	_, chunks, ok := r.protocol.Receiving()
	if !ok {
		return 0
	}
	return chunks * uint64(r.chunkBytes)
}

// appendTransfer appends a description of the Raft snapshot that is being received, if any.
func (r *SnapshotReceiver) appendTransfer(all []Transfer) []Transfer {
	if mark, chunks, ok := r.protocol.Receiving(); ok {
		all = append(all, Transfer{Peer: r.raft.Leader(), Mark: mark, Chunks: chunks})
	}
	return all
}

// stop drops the work that waits for the apply job.
func (r *SnapshotReceiver) stop() {
	if r.pending != nil {
		r.pending, r.busy = nil, false
	}
}

// idle reports whether no job works on the stage.
func (r *SnapshotReceiver) idle() bool { return !r.busy }

// deadline returns when turn next has work to do.
func (r *SnapshotReceiver) deadline() env.Instant { return r.protocol.Deadline() }

// Chunk handles a chunk of a Raft snapshot. It ignores a chunk of a term that the Raft core has not
// seen yet: that leader's heartbeat will follow, and the sender retries.
func (r *SnapshotReceiver) Chunk(now env.Instant, c *transfer.Chunk) {
	r.advance(now)
	if r.stopped || c.Term > r.raft.Term() || r.raft.Role() == raft.Leader {
		return
	}
	r.syncWithRaft()
	r.protocol.Chunk(r.now, c)
}

// syncWithRaft passes the Raft core's term and commit index to the protocol.
func (r *SnapshotReceiver) syncWithRaft() {
	r.protocol.SetTerm(r.raft.Term())
	r.protocol.SetCovered(r.now, r.raft.Commit())
}

// turn starts the protocol's next request, and sends its acknowledgements.
func (r *SnapshotReceiver) turn(now env.Instant) {
	r.syncWithRaft()
	if r.protocol.Deadline() <= now {
		r.protocol.Tick(now)
	}
	if !r.protocol.HasOutput() {
		return
	}
	if request, ok := r.protocol.Request(); ok {
		r.busy = true
		switch request.Kind {
		case transfer.Open:
			if _, err := confchange.Decode(request.Mark.Config); err != nil {
				// Reject it now: after the installation, the Raft core could not restore it.
				r.busy = false
				r.protocol.Opened(r.now, transfer.Position{}, err)
				break
			}
			r.pending = &installation{request: request}
		case transfer.Install:
			r.pending = &installation{request: request, stage: r.stage}
		default:
			r.host.Submit(env.LaneSnapshot, &stageJob{receiver: r, stage: r.stage, request: request})
		}
	}
	acks := r.protocol.Acks()
	for i := range acks {
		r.host.SendAck(&acks[i])
	}
}

// takeInstallation returns the work that waits for the apply job, or nil. The job must pass it to
// finish or call abandonInstallation.
//
// A leader's log contains everything that a snapshot covers. So if the replica was elected while it
// received a snapshot, the installation waits until it is stale or another replica leads.
func (r *SnapshotReceiver) takeInstallation(applied uint64) *installation {
	in := r.pending
	if in != nil && in.request.Kind == transfer.Install && r.raft.Role() == raft.Leader && in.request.Mark.Index > applied {
		return nil
	}
	r.pending = nil
	return in
}

// refusePending fails the work that waits for the apply job, which cannot run.
func (r *SnapshotReceiver) refusePending(err error) {
	if in := r.pending; in != nil {
		r.pending, in.err = nil, err
		r.finish(in)
	}
}

// abandonInstallation records that the apply job with the installation was discarded.
func (r *SnapshotReceiver) abandonInstallation() { r.busy = false }

// finish handles the outcome of an installation. It reports whether the snapshot has replaced the
// state, and the Raft core has restored it.
func (r *SnapshotReceiver) finish(in *installation) (restored bool) {
	r.busy = false
	if !in.fatal && IsDamage(in.err) && !errors.Is(in.err, machine.ErrDamaged) { // The latter may be the sender's.
		r.host.ReadFailed(fmt.Errorf("partition %d: receiving a snapshot: %w", r.group, in.err))
	}
	switch {
	case r.stopped:
	case in.fatal:
		r.fail(in.err)
	case in.request.Kind == transfer.Open:
		r.stage = in.stage
		if in.err != nil {
			r.protocol.Opened(r.now, transfer.Position{}, in.err)
		} else {
			r.protocol.Opened(r.now, position(in.stage), nil)
		}
	case in.err == nil:
		r.stage = nil
		restored = r.restoreRaft(in.request.Mark)
		r.protocol.Installed(r.now, nil)
	case errors.Is(in.err, machine.ErrSnapshotStale):
		// The entries that the snapshot covers were applied from the log meanwhile.
		r.stage = nil
		r.protocol.Installed(r.now, nil)
	default:
		r.protocol.Installed(r.now, in.err)
	}
	return restored
}

// restoreRaft informs the Raft core that the state machine is now at the mark. If the core rejects
// that, it stops the node and returns false.
func (r *SnapshotReceiver) restoreRaft(mark raft.Mark) bool {
	err := r.raft.Restore(time.Duration(r.now), mark)
	if term, _ := r.raft.TermAt(mark.Index); err != nil && r.raft.Role() == raft.Leader && term == mark.Term {
		// The replica was elected during the job, so its log has the skipped entries. The core
		// learns that they are applied once it knows that they are committed (reportApplied).
		err = nil
	}
	if err != nil {
		r.host.Fail(fmt.Errorf("partition %d: the snapshot at entry %d that was installed: %w", r.group, mark.Index, err))
		return false
	}
	r.installs++
	r.installed = mark
	return true
}

func (r *SnapshotReceiver) fail(err error) {
	r.host.Fail(fmt.Errorf("partition %d: storing a snapshot: %w; the node stops serving", r.group, err))
}

func position(s *machine.Stage) transfer.Position {
	next, after, sum := s.Next()
	return transfer.Position{Next: next, After: after, Sum: sum}
}

// stageJob writes one chunk to the stage, or deletes the stage.
type stageJob struct {
	receiver *SnapshotReceiver
	stage    *machine.Stage
	request  transfer.Request
	err      error
}

// Run implements env.Job.
func (j *stageJob) Run() {
	switch {
	case j.stage == nil:
	case j.request.Kind == transfer.Write:
		j.err = j.stage.Write(j.request.Number, j.request.Data)
	default:
		j.err = j.stage.Abort()
	}
}

// Done implements env.Job.
func (j *stageJob) Done() {
	r := j.receiver
	r.busy = false
	switch {
	case r.stopped:
	case j.err != nil && j.stage.Failed() != nil:
		r.fail(j.err)
	case j.request.Kind == transfer.Write && j.err != nil:
		r.protocol.Written(r.now, transfer.Position{}, j.err)
	case j.request.Kind == transfer.Write:
		r.protocol.Written(r.now, position(j.stage), nil)
	default:
		r.stage = nil
		r.protocol.Discarded()
	}
}
