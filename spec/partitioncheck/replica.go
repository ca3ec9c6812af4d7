package partitioncheck

import (
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/interp"
	"github.com/holdfastdb/holdfast/spec/raftcheck"
)

// Replica translates the events of one replica into steps. It implements raft.Observer.
type Replica struct {
	*raftcheck.Replica
	// Proposing, if not nil, is called for each command that the replica appends as a leader, with
	// its position in the EventPropose. It returns the request of the command, or nil.
	Proposing func(position int) *Request

	partition *Partition
	id        raft.ReplicaID
	// loaded is the entry after which the state machine has last loaded its state.
	loaded struct{ index, term uint64 }
	// proposals has the entries that the replica has proposed and not applied yet, by index.
	proposals map[uint64][]proposal
}

var _ raft.Observer = (*Replica)(nil)

type proposal struct {
	request *Request
	term    uint64
}

// Replica returns the observer of a replica. It stays the same across restarts.
func (p *Partition) Replica(id raft.ReplicaID) *Replica {
	r := p.replicas[id]
	if r == nil {
		r = &Replica{Replica: p.Raft.Replica(id), partition: p, id: id, proposals: map[uint64][]proposal{}}
		p.replicas[id] = r
	}
	return r
}

// Observe implements raft.Observer.
func (r *Replica) Observe(e raft.Event) {
	switch e.Kind {
	case raft.EventPropose:
		r.propose(e)
	case raft.EventStart:
		// The state machine is opened first, when the specification may not have the replica yet.
		r.Replica.Observe(e)
		r.Load(r.loaded.index, r.loaded.term)
	default:
		r.Replica.Observe(e)
	}
}

// propose takes the step Propose before each LeaderAppend whose entry has a client's command.
func (r *Replica) propose(e raft.Event) {
	p, entries := r.partition, e.Entries
	for i := range entries {
		entry := &entries[i]
		var q *Request
		if entry.Kind == raft.EntryNormal && r.Proposing != nil && p.Active() {
			q = r.Proposing(i)
		}
		if q != nil {
			log := r.With(entry)
			p.take(stepPropose, subject{replica: r.id, request: q}, r.Value(), q.value, log)
			p.entry(log).request = q
			r.proposals[entry.Index] = append(r.proposals[entry.Index], proposal{q, entry.Term})
		}
		e.Entries = entries[i : i+1]
		r.Replica.Observe(e)
	}
}

// Load reports that the state machine has the state after an entry, from its disk or a snapshot.
func (r *Replica) Load(index, term uint64) {
	r.loaded.index, r.loaded.term = index, term
	if p := r.partition; p.Active() {
		p.take(stepLoadState, subject{replica: r.id}, r.Value(), p.Raft.EndingAt(index, term))
	}
}

// Apply reports an entry that the state machine has applied (PCHK-1).
func (r *Replica) Apply(e *machine.AppliedEntry) {
	p, index := r.partition, e.Entry.Index
	if !p.Active() || index <= p.Raft.Bootstrap() {
		return
	}
	c, log := p.program, r.With(e.Entry)
	q := p.entry(log).request
	outcome, keys := c.outcomeOf(e, q != nil), r.keysAfter(e)
	if !p.entry(log).applied {
		p.noteFirst(e, log, outcome, keys)
	}
	result := c.noResult
	if q != nil && (outcome == c.executed || outcome == c.repeated) {
		result = q.operation.encode(resultOfEntry(&e.Result))
	}
	p.take(stepApply, subject{replica: r.id, request: q}, r.Value(), log, outcome, result, keys)
	r.endProposals(e.Entry)
}

// outcomeOf returns what a state machine has done with an entry. An entry without a request is the
// cluster's own, or belongs to a part of the store that is outside the specification.
func (c *Program) outcomeOf(e *machine.AppliedEntry, hasRequest bool) interp.Value {
	status := e.Result.Status
	hasResult := status == machine.StatusOK || status == machine.StatusConditionFailed
	switch {
	case hasRequest && hasResult && e.Result.Duplicate:
		return c.repeated
	case hasRequest && hasResult, !hasRequest && len(e.Written) > 0:
		return c.executed
	case hasRequest && status == machine.StatusSessionUnknown:
		return c.sessionEnded
	case e.Result.Session != 0:
		return c.sessionOpened
	}
	return c.skipped
}

// keysAfter returns the keys of the state machine after the writes of an entry.
func (r *Replica) keysAfter(e *machine.AppliedEntry) mapValue {
	p := r.partition
	before := p.Raft.Machine().Get(p.program.state, r.Value())
	keys := p.states.items[before].data
	for i, key := range e.Written {
		value := absent
		if e.Values[i].Found {
			value = hashValue(e.Values[i].Value)
		}
		keys = p.maps.put(keys, p.keyValue(key), value)
	}
	return keys
}

// noteFirst records what the first application of an entry decides (PCHK-2).
func (p *Partition) noteFirst(e *machine.AppliedEntry, log, outcome interp.Value, keys mapValue) {
	index, first := e.Entry.Index, p.entry(log)
	first.applied, first.outcome = true, outcome
	switch outcome {
	case p.program.sessionOpened:
		p.sessions[e.Result.Session] = interp.Value(index)
	case p.program.executed:
		p.effects[interp.Value(index-1)] = keys
		if q := first.request; q != nil && q.operation.executedAt == 0 {
			q.operation.executedAt, q.operation.digest = index, resultOfEntry(&e.Result).digest()
		}
	}
}

// endProposals takes a step for each proposal of the replica at the index of an applied entry.
func (r *Replica) endProposals(applied *raft.Entry) {
	for _, proposed := range r.proposals[applied.Index] {
		s := stepLoseProposal
		if proposed.term == applied.Term {
			s = stepComplete
		}
		r.partition.take(s, subject{replica: r.id, request: proposed.request}, r.Value(), proposed.request.value)
	}
	delete(r.proposals, applied.Index)
}
