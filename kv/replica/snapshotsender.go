package replica

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/transfer"
	"github.com/holdfastdb/holdfast/raft"
)

// maxSendings bounds the snapshots that a replica sends at a time; others wait.
const maxSendings = 2

// sending is the transfer of a snapshot to one follower.
type sending struct {
	replica *Replica
	to      raft.ReplicaID
	// term is that of the leadership that requested it.
	term uint64
	// asked: the export was requested from the apply lane.
	asked bool
	// export and err belong to the job that makes them until exported is called.
	export *machine.Export
	err    error
	sender *transfer.Sender
	// reading: a job reads from the export.
	reading bool
	// over: it is no longer needed, and closed once no job uses it.
	over bool
}

// sendings are a leader's transfers, in order of their requests.
type sendings struct {
	list []*sending
	// streams numbers the senders of this replica (transfer.Task.Stream).
	streams uint64
}

// updateSendings adds and cancels transfers as the core requests. Since the last output it may have
// done both for one peer, several times in turns.
func (r *Replica) updateSendings(out *raft.Output) {
	if len(out.Snapshots)+len(out.Cancelled) == 0 {
		return
	}
	peers := append(slices.Clone(out.Cancelled), out.Snapshots...)
	slices.Sort(peers)
	for _, to := range slices.Compact(peers) {
		asked, cancelled := count(out.Snapshots, to), count(out.Cancelled, to)
		if old := r.sendings.live(to); old != nil {
			asked++
			old.over = cancelled > 0
			if !old.over {
				continue
			}
		}
		if asked > cancelled {
			r.sendings.list = append(r.sendings.list, &sending{replica: r, to: to, term: r.raft.Term()})
		}
	}
}

func count(ids []raft.ReplicaID, id raft.ReplicaID) (n int) {
	for _, x := range ids {
		if x == id {
			n++
		}
	}
	return n
}

// live is the peer's transfer that the core waits for, nil if there is none.
func (s *sendings) live(to raft.ReplicaID) *sending {
	for _, x := range s.list {
		if x.to == to && !x.over {
			return x
		}
	}
	return nil
}

// busy reports whether a job uses it.
func (s *sending) busy() bool { return s.reading || s.asked && s.sender == nil }

// idle reports whether no job uses any of them.
func (s *sendings) idle() bool {
	for _, x := range s.list {
		if x.busy() {
			return false
		}
	}
	return true
}

// stop ends all transfers.
func (s *sendings) stop() {
	for _, x := range s.list {
		x.over = true
	}
	s.sweep()
}

// sweep removes transfers that are over and not used by a job.
func (s *sendings) sweep() {
	kept := s.list[:0]
	for _, x := range s.list {
		if !x.over || x.busy() {
			kept = append(kept, x)
			continue
		}
		if x.export != nil {
			x.export.Close()
		}
	}
	clear(s.list[len(kept):])
	s.list = kept
}

// pin is the oldest index after which the log must be kept for followers that are receiving a
// snapshot.
func (s *sendings) pin() (index uint64, ok bool) {
	for _, x := range s.list {
		if x.sender == nil || x.over {
			continue
		}
		if at := x.sender.Task().Mark.Index; !ok || at < index {
			index, ok = at, true
		}
	}
	return index, ok
}

// nextExport returns a transfer that needs the state after the next entries.
func (s *sendings) nextExport() *sending {
	for i, x := range s.list {
		if i < maxSendings && !x.asked && !x.over {
			x.asked = true
			return x
		}
	}
	return nil
}

func (s *sendings) deadline() env.Instant {
	at := env.Never
	for _, x := range s.list {
		if x.sender != nil && !x.over {
			at = min(at, x.sender.Deadline())
		}
	}
	return at
}

// exported starts the transfer of a state, taken at the applied index.
func (r *Replica) exported(s *sending) {
	if s.err != nil {
		s.asked, s.over = false, true
		r.node.Fail(fmt.Errorf("partition %d: reading the state for a follower: %w; the node stops serving", r.Group(), s.err))
		return
	}
	index, _, hash := s.export.Position()
	mark, ok := r.raft.MarkAt(index)
	config := r.raft.Configuration()
	member, isMember := config.Member(uint64(s.to))
	if s.over || !ok || !isMember || r.raft.Role() != raft.Leader || r.raft.Term() != s.term {
		if !s.over {
			// It will not end otherwise; the core requests another if it is still needed.
			r.raft.SnapshotEnded(s.to, false)
		}
		s.asked, s.over = false, true
		return
	}
	task := transfer.Task{
		Group: r.Group(), From: r.ID(), To: s.to, Term: r.raft.Term(), Mark: mark, StateHash: hash,
		Stream: r.nextStream(),
	}
	if member.Learner {
		task.Join = member.Store
	}
	s.sender = transfer.NewSender(r.now, task, r.cfg.Snapshots)
}

// nextStream returns a number that no sender of this replica had, in this run or another: the seed
// differs between runs.
func (r *Replica) nextStream() uint64 {
	r.sendings.streams++
	return r.cfg.Raft.Seed + r.sendings.streams*0x9e3779b97f4a7c15
}

// TransferAck handles a receiver's answer.
func (r *Replica) TransferAck(now env.Instant, a *transfer.Ack) {
	r.now = max(r.now, now)
	for _, s := range r.sendings.list {
		if s.to == a.From && s.sender != nil && !s.over {
			s.sender.Ack(now, a)
		}
	}
}

// turnSendings lets the senders do what is due, and sends their messages.
func (r *Replica) turnSendings(now env.Instant) {
	if len(r.sendings.list) == 0 {
		return
	}
	for _, s := range r.sendings.list {
		if r.raft.Role() != raft.Leader || r.raft.Term() != s.term {
			s.over = true
		}
		if s.sender == nil || s.over {
			continue
		}
		if s.sender.Deadline() <= now {
			s.sender.Tick(now)
		}
		if request, ok := s.sender.Next(); ok {
			s.reading = true
			r.node.Submit(r, env.LaneSnapshot, &exportRead{sending: s, request: request})
		}
		chunks := s.sender.Output()
		for i := range chunks {
			r.node.SendChunk(&chunks[i])
		}
		if state := s.sender.State(); state != transfer.Running {
			s.over = true
			r.raft.SnapshotEnded(s.to, state == transfer.Succeeded)
		}
	}
	r.sendings.sweep()
}

// exportRead reads one chunk.
type exportRead struct {
	sending *sending
	request transfer.ReadRequest
	result  transfer.ReadResult
}

// Run implements env.Job.
func (j *exportRead) Run() { j.result = readExport(j.sending.export, &j.request) }

// Done implements env.Job.
func (j *exportRead) Done() {
	s := j.sending
	r := s.replica
	s.reading = false
	if j.result.Err != nil && !r.stopped {
		r.node.Fail(fmt.Errorf("partition %d: reading the state for replica %d: %w; the node stops serving", r.Group(), s.to, j.result.Err))
	}
	if s.over || r.stopped {
		r.sendings.sweep()
		return
	}
	s.sender.Read(r.now, j.result)
}

// Transfer is the state of a snapshot transfer, for monitoring.
type Transfer struct {
	// Peer is the other replica.
	Peer    raft.ReplicaID
	Sending bool
	Mark    raft.Mark
	// Bytes and Chunks have arrived, as far as known here.
	Bytes, Chunks uint64
	// Resumed counts how often the receiver fell back.
	Resumed uint64
}

// Transfers returns the snapshots that this replica sends and receives.
func (r *Replica) Transfers() (all []Transfer) {
	for _, s := range r.sendings.list {
		if s.sender == nil || s.over {
			continue
		}
		p := s.sender.Progress()
		all = append(all, Transfer{
			Peer: s.to, Sending: true, Mark: s.sender.Task().Mark, Bytes: p.AckedBytes, Chunks: p.At, Resumed: uint64(p.Restarts),
		})
	}
	if mark, chunks, ok := r.reception.receiver.Receiving(); ok {
		all = append(all, Transfer{Peer: r.raft.Leader(), Mark: mark, Chunks: chunks})
	}
	return all
}

// Bytes returns the approximate size of the received part of a snapshot, 0 without one.
func (r *Replica) Bytes() uint64 {
	_, chunks, ok := r.reception.receiver.Receiving()
	if !ok {
		return 0
	}
	return chunks * uint64(r.cfg.Snapshots.ChunkBytes)
}
