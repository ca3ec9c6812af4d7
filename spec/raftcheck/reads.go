package raftcheck

import (
	"slices"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// reads has the reads of a replica that have begun and not ended, oldest first.
type reads struct {
	core []coreRead
	// clients are the numbers of clients' reads. The first granted of them have a read index.
	clients []interp.Value
	granted int
	// cuts are the numbers of the cuts that wait for a grant, and lists those of the lists that
	// wait for the grant of a cut.
	cuts, lists []interp.Value
}

// coreRead is a call of Raft.Read.
type coreRead struct {
	id     uint64
	number interp.Value
	// nonce identifies the request by which a follower has passed the read to its leader, or is 0.
	nonce uint64
}

// forward records a follower's request for all reads since the last one.
func (s *reads) forward(nonce uint64) {
	for i := len(s.core) - 1; i >= 0 && s.core[i].nonce == 0; i-- {
		s.core[i].nonce = nonce
	}
}

// forwardedUpTo returns the reads that the answer to a request is for: its own and all earlier
// ones.
func (s *reads) forwardedUpTo(nonce uint64) []coreRead {
	n := len(s.core)
	for n > 0 && s.core[n-1].nonce != nonce {
		n--
	}
	return s.core[:n]
}

func (s *reads) find(id uint64) int {
	return slices.IndexFunc(s.core, func(c coreRead) bool { return c.id == id })
}

// begin takes the step BeginRead, and returns the number of the read.
func (r *Replica) begin() interp.Value {
	r.take(stepBeginRead, r.value)
	return r.group.get(varLastRead)
}

func (r *Replica) beginCoreRead(id uint64) {
	if r.active() {
		r.reads.core = append(r.reads.core, coreRead{id: id, number: r.begin()})
	}
}

// ConfirmLeader reports that the replica tells the leader of a term that it knows no newer one. The
// shell calls it where it does so without the core (raft.Config.HostConfirmsReads).
func (r *Replica) ConfirmLeader(term uint64) {
	if !r.active() {
		return
	}
	// Most heartbeats confirm no new read.
	if g, t := r.group, interp.Value(term); g.get(varConfirmed, r.value, t) != g.get(varLastRead) {
		r.take(stepConfirmLeader, r.value, t)
	}
}

func (r *Replica) grantOwnReads(e *raft.Event) {
	for _, id := range e.ReadIDs {
		if at := r.reads.find(id); at >= 0 {
			r.grant(r.reads.core[at:at+1], e.Index, e)
			r.grantCuts(r.reads.core[at].number, e)
		}
	}
}

// grant gives reads of any replica an index. A read keeps its lowest grant. That need not be the
// first one: a new leader may grant a follower's request at once, while an earlier request of that
// follower still waits in a batch.
func (r *Replica) grant(reads []coreRead, index uint64, e *raft.Event) {
	g := r.group
	for _, read := range reads {
		if granted := g.get(varGrantedIndex, read.number); granted != 0 && granted <= interp.Value(index) {
			continue
		}
		log := g.upTo(r.get(varLog), index)
		if e.Lease {
			r.take(stepGrantLeaseRead, r.value, read.number, log)
			continue
		}
		if slices.Contains(e.Quorum, r.id) {
			r.ConfirmLeader(uint64(r.get(varCurrentTerm)))
		}
		r.take(stepGrantReadIndex, r.value, read.number, log, g.voterSet(e.Quorum))
	}
}

// endCoreReads takes the steps for the reads that the core returns to its shell. A grant also
// serves the reads of clients that began before it was requested.
func (r *Replica) endCoreReads(grants []raft.ReadGrant, dropped []uint64) {
	if !r.active() {
		return
	}
	s := &r.reads
	for _, grant := range grants {
		// A read that never began has the number 0, which has no grant.
		number, index := interp.Value(0), interp.Value(grant.Index)
		if at := s.find(grant.ID); at >= 0 {
			number = s.core[at].number
		}
		r.take(stepAcceptReadIndex, number, number, index)
		for ; s.granted < len(s.clients) && s.clients[s.granted] < number; s.granted++ {
			r.take(stepAcceptReadIndex, s.clients[s.granted], number, index)
		}
		r.endCoreRead(grant.ID)
	}
	for _, id := range dropped {
		r.endCoreRead(id)
	}
}

func (r *Replica) endCoreRead(id uint64) {
	if at := r.reads.find(id); at >= 0 {
		r.forgetRead(r.reads.core[at].number)
		r.reads.core = slices.Delete(r.reads.core, at, at+1)
	}
}

// Read is a linearizable read of a client, from its request to its response. The zero value is a
// read that is not checked.
type Read struct {
	replica *Replica
	number  interp.Value
}

// BeginRead reports that a client's read has reached the node of the replica. Serve or End must
// follow, unless the node crashes.
func (r *Replica) BeginRead() Read {
	if !r.active() {
		return Read{}
	}
	number := r.begin()
	r.reads.clients = append(r.reads.clients, number)
	return Read{r, number}
}

// Serve reports that the client gets an answer from the state at an index.
func (read Read) Serve(index uint64) {
	read.Check(index)
	read.End()
}

// Check is like Serve, but leaves the read open for the steps of an importing specification.
func (read Read) Check(index uint64) {
	if r := read.replica; r != nil {
		r.take(stepServeRead, read.number, interp.Value(index))
	}
}

// End ends a read, which takes no step. Called by itself, it reports that the client gets an error.
func (read Read) End() {
	if read.replica == nil {
		return
	}
	s := &read.replica.reads
	if at := slices.Index(s.clients, read.number); at >= 0 {
		s.clients = slices.Delete(s.clients, at, at+1)
		if at < s.granted {
			s.granted--
		}
	}
	isRead := func(number interp.Value) bool { return number == read.number }
	s.cuts, s.lists = slices.DeleteFunc(s.cuts, isRead), slices.DeleteFunc(s.lists, isRead)
	read.replica.forgetRead(read.number)
}

// forgetReads ends the reads that were lost in a crash.
func (r *Replica) forgetReads() {
	for _, read := range r.reads.core {
		r.forgetRead(read.number)
	}
	for _, number := range slices.Concat(r.reads.clients, r.reads.cuts, r.reads.lists) {
		r.forgetRead(number)
	}
	r.reads = reads{}
}

// forgetRead frees the memory of a read that has ended. No guard accepts the read afterwards.
func (r *Replica) forgetRead(number interp.Value) {
	for _, v := range [...]variable{varReadTerm, varReadFloor, varNoSuccessor, varGrantedIndex, varReadIndex} {
		r.group.machine.Forget(r.group.program.variables[v], number)
	}
}
