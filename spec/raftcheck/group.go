package raftcheck

import (
	"iter"
	"maps"
	"math"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// Group is one Raft group in the specification. It must see each replica from its first start on.
// It is not safe for concurrent use.
type Group struct {
	// OnRejection, if not nil, is called with the first rejection.
	OnRejection func(*Rejection)
	// Extension has the background functions that a program of CompileExtension adds.
	Extension map[string]interp.Function

	program *Program
	// machine and logs are nil until a replica has started, which gives the first configuration.
	machine *interp.Machine
	sets    *sets
	logs    *logs

	replicas map[raft.ReplicaID]*Replica
	// ids has the ID of each replicaValue.
	ids []raft.ReplicaID

	taken     [numSteps]int64
	rejection *Rejection
	scratch   []replicaValue
	// values is the scratch space of Save and Load.
	values []interp.Value
}

// NewGroup returns a group in the initial state.
func NewGroup(program *Program) *Group {
	return &Group{program: program, sets: newSets(), replicas: map[raft.ReplicaID]*Replica{}, ids: []raft.ReplicaID{0}}
}

// Replica returns the observer of a replica. It stays the same across restarts.
func (g *Group) Replica(id raft.ReplicaID) *Replica {
	r := g.replicas[id]
	if r == nil {
		r = &Replica{group: g, id: id, value: g.newValue(id)}
		g.replicas[id] = r
	}
	return r
}

// Rejection returns the step that the specification has rejected, or nil.
func (g *Group) Rejection() *Rejection { return g.rejection }

// Taken yields the name of each step of the specification, and how often the group has taken it.
func (g *Group) Taken() iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		for s, name := range stepNames {
			if !yield(name, g.taken[s]) {
				return
			}
		}
	}
}

// reject ends the checking (RCHK-3).
func (g *Group) reject(r *Rejection) {
	if g.rejection != nil {
		return
	}
	g.rejection = r
	if g.OnRejection != nil {
		g.OnRejection(r)
	}
}

// startMachine puts the specification into its initial state.
func (g *Group) startMachine() {
	b := background(g.sets, g.logs)
	maps.Copy(b.Functions, g.Extension)
	g.machine = g.program.code.Start(b)
}

// get reads a var.
func (g *Group) get(v variable, args ...interp.Value) interp.Value {
	return g.machine.Get(g.program.variables[v], args...)
}

func (g *Group) newValue(id raft.ReplicaID) replicaValue {
	g.ids = append(g.ids, id)
	return replicaValue(len(g.ids) - 1)
}

func (g *Group) valueOf(id raft.ReplicaID) replicaValue {
	if id == 0 {
		return 0
	}
	return g.Replica(id).value
}

// voterSet returns a set of voters.
func (g *Group) voterSet(ids []raft.ReplicaID) setValue {
	g.scratch = g.scratch[:0]
	for _, id := range ids {
		r := g.Replica(id)
		r.wasVoter = true
		g.scratch = append(g.scratch, r.value)
	}
	return g.sets.of(g.scratch)
}

// configOf returns the voters of a configuration.
func (g *Group) configOf(members []confchange.Member) config {
	var incoming, outgoing []raft.ReplicaID
	for i := range members {
		if members[i].Voter {
			incoming = append(incoming, raft.ReplicaID(members[i].ID))
		}
		if members[i].Outgoing {
			outgoing = append(outgoing, raft.ReplicaID(members[i].ID))
		}
	}
	if len(outgoing) == 0 {
		outgoing = incoming
	}
	return config{g.voterSet(incoming), g.voterSet(outgoing)}
}

// decodeConfig returns the voters of an encoded configuration. One that does not decode has none.
func (g *Group) decodeConfig(data []byte) config {
	c, err := confchange.Decode(data)
	if err != nil {
		return config{}
	}
	return g.configOf(c.Members)
}

// withEntries returns a log after entries have replaced everything from their first index on. The
// bootstrap entry is part of every log.
func (g *Group) withEntries(log logValue, entries []raft.Entry) logValue {
	if len(entries) == 0 {
		return log
	}
	log = g.upTo(log, entries[0].Index-1)
	for i := range entries {
		if e := &entries[i]; e.Index > g.logs.length(emptyLog) {
			log = g.withEntry(log, e)
		}
	}
	return log
}

func (g *Group) withEntry(log logValue, e *raft.Entry) logValue {
	id := entry{term: e.Term, hash: xxhash.Sum64(e.Data) + uint64(e.Kind)}
	if known, ok := g.logs.find(log, id); ok {
		return known
	}
	if e.Kind != raft.EntryConfig {
		return g.logs.extend(log, id, nil)
	}
	c := g.decodeConfig(e.Data)
	return g.logs.extend(log, id, &c)
}

// upTo returns the entries of a log up to an index, and an unknown log if it has fewer.
func (g *Group) upTo(log logValue, index uint64) logValue {
	if index > g.logs.length(log) {
		return g.unknownAfter(log)
	}
	return g.logs.upTo(log, index)
}

// endingAt returns the log whose last entry has this index and term, and an unknown log if no
// leader has appended such an entry.
func (g *Group) endingAt(index, term uint64) logValue {
	if index <= g.logs.length(emptyLog) {
		return emptyLog
	}
	log := g.upTo(g.get(varLeaderLog, interp.Value(term)), index)
	if g.logs.lastTerm(log) != term {
		return g.unknownAfter(log)
	}
	return log
}

// sourceOf returns a replica that has committed a log, and so may have sent it as a snapshot. It
// returns none if there is no such replica.
func (g *Group) sourceOf(log logValue) replicaValue {
	for m := range replicaValue(len(g.ids)) {
		if g.logs.isPrefix(log, g.get(varLongestCommit, m)) {
			return m
		}
	}
	return 0
}

// unknownHash is the hash of the entries that unknownAfter creates.
const unknownHash = math.MaxUint64

// unknownAfter extends a log by an entry that no leader has appended. It stands for entries that a
// replica refers to but cannot have, so that a guard rejects the step.
func (g *Group) unknownAfter(log logValue) logValue {
	return g.logs.extend(log, entry{term: g.logs.lastTerm(log), hash: unknownHash}, nil)
}
