package partitioncheck

import (
	"iter"
	"slices"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/interp"
	"github.com/holdfastdb/holdfast/spec/raftcheck"
)

// Partition is one partition in the specification. It must see each replica from its first start
// on. It is not safe for concurrent use.
type Partition struct {
	// Raft takes the steps of raft.spec.
	Raft *raftcheck.Group

	program  *Program
	report   func(*raftcheck.Rejection)
	rejected bool
	taken    [numSteps]int64
	replicas map[raft.ReplicaID]*Replica

	maps    maps
	states  numbering[state]
	keys    numbering[string]
	tickets numbering[ticket]
	// operations and requests are indexed by their values, and begin with a placeholder.
	operations []*Operation
	requests   []*Request
	// holders has the first operation that was sent with each ticket.
	holders map[ticket]*Operation
	// sessions has the index of the entry that opened each session, by ID.
	sessions map[uint64]interp.Value
	// entries is indexed by the logs that end with them.
	entries []entry
	// effects has the keys after each write, by the number of entries before it (PCHK-2).
	effects map[interp.Value]mapValue
}

// entry is what the partition knows about an entry of a log.
type entry struct {
	// request is nil unless the entry has a client's command.
	request *Request
	// outcome is set once a replica has applied the entry (PCHK-2).
	applied bool
	outcome interp.Value
}

func (p *Partition) entry(log interp.Value) *entry {
	for interp.Value(len(p.entries)) <= log {
		p.entries = append(p.entries, entry{})
	}
	return &p.entries[log]
}

// ticket is a sequence number in a session. The zero value is the absence of a session.
type ticket struct {
	session, sequence uint64
	// opened is the name of the session in the specification.
	opened interp.Value
}

// New returns a partition in the initial state. It calls report with the first step that either
// specification rejects.
func New(program *Program, report func(*raftcheck.Rejection)) *Partition {
	p := &Partition{
		Raft: raftcheck.NewGroup(program.raft), program: program, report: report,
		replicas: map[raft.ReplicaID]*Replica{}, maps: newMaps(), holders: map[ticket]*Operation{},
		sessions: map[uint64]interp.Value{}, effects: map[interp.Value]mapValue{},
	}
	p.operations, p.requests = []*Operation{{}}, []*Request{{operation: &Operation{}}}
	p.tickets.of(ticket{})
	p.Raft.Extension = p.background()
	p.Raft.OnRejection = p.reject
	return p
}

// background gives the functions of partition.spec their meaning (PCHK-5).
func (p *Partition) background() map[string]interp.Function {
	type v = interp.Value
	// The operation of the cluster is negative, and has no arguments.
	operation := func(o v) *Operation { return p.operations[max(o, 0)] }
	return map[string]interp.Function{
		"emptyMap": func(_, _, _ v) v { return emptyMap },
		"get":      func(m, key, _ v) v { return p.maps.get(m, key) },
		"put":      p.maps.put,
		"stateOf":  func(a, b, c v) v { return p.states.of(state{a, b, c}) },
		"data":     func(s, _, _ v) v { return p.states.items[s].data },
		"sessions": func(s, _, _ v) v { return p.states.items[s].sessions },
		"results":  func(s, _, _ v) v { return p.states.items[s].results },

		"kindOf":      func(o, _, _ v) v { return operation(o).kind },
		"keyOf":       func(o, _, _ v) v { return operation(o).key },
		"valueOf":     func(o, _, _ v) v { return operation(o).written },
		"expected":    func(o, _, _ v) v { return operation(o).expected },
		"otherResult": func(o, _, _ v) v { return operation(o).digest },
		"otherEffect": func(i, _, _ v) v { return p.effects[i] },

		"operationOf": func(q, _, _ v) v { return p.requests[q].operation.value },
		"ticketOf":    func(q, _, _ v) v { return p.requests[q].ticket },
		"ackedOf":     func(q, _, _ v) v { return p.requests[q].acked },
		"sessionOf":   func(x, _, _ v) v { return p.tickets.items[x].opened },
		"sequenceOf":  func(x, _, _ v) v { return bounded(p.tickets.items[x].sequence) },
		"outcomeOf":   func(e, _, _ v) v { return p.entry(e).outcome },
	}
}

// bounded converts a number from a client, so that the specification can add to it.
func bounded(n uint64) interp.Value { return interp.Value(min(n, 1<<62)) }

// Active reports whether a replica has started, and no step was rejected.
func (p *Partition) Active() bool { return !p.rejected && p.Raft.Machine() != nil }

// Taken yields the name of each step of both specifications, and how often it was taken.
func (p *Partition) Taken() iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		for name, n := range p.Raft.Taken() {
			if !yield(name, n) {
				return
			}
		}
		for s, name := range stepNames {
			if !yield(name, p.taken[s]) {
				return
			}
		}
	}
}

// take takes a step, or reports the guard that rejects it.
func (p *Partition) take(s step, about subject, args ...interp.Value) {
	if !p.Active() {
		return
	}
	if guard := p.Raft.Machine().Take(p.program.steps[s], args...); guard != "" {
		p.rejectStep(s, guard, about, slices.Clone(args))
		return
	}
	p.taken[s]++
}

// reject ends the checking (PCHK-4).
func (p *Partition) reject(r *raftcheck.Rejection) {
	if !p.rejected {
		p.rejected = true
		p.report(r)
	}
}
