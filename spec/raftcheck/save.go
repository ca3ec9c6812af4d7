package raftcheck

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// State is a compact, immutable copy of everything that decides which events a Group accepts. Two
// groups with equal States accept the same events. A search through many runs keeps States, and
// loads them into one Group for each goroutine.
type State string

// Save returns the state of the group. At least one replica must have started, and no step may have
// been rejected.
func (g *Group) Save() State {
	w := append(g.values[:0], interp.Value(len(g.ids)-1))
	for _, id := range g.ids[1:] {
		w = append(w, interp.Value(id))
	}
	for value, id := range g.ids {
		if r := g.replicas[id]; r != nil && r.value == replicaValue(value) {
			w = r.save(append(w, r.value))
		}
	}
	w = g.machine.AppendState(g.saveLogs(append(w, 0)))
	const usualSize = 256
	encoded := make([]byte, 0, usualSize)
	for _, v := range w {
		encoded = binary.AppendUvarint(encoded, uint64(v))
	}
	g.values = w
	return State(encoded)
}

// Load puts the group into a state that any group has saved, and withdraws its rejection. The
// counts of Taken continue. The results of earlier calls to Replica must not be used again.
func (g *Group) Load(s State) {
	g.values = g.values[:0]
	for rest := []byte(s); len(rest) > 0; {
		v, n := binary.Uvarint(rest)
		g.values, rest = append(g.values, interp.Value(v)), rest[n:]
	}
	in := reader{g.values}
	g.rejection, g.ids = nil, g.ids[:1]
	for range in.next() {
		g.ids = append(g.ids, raft.ReplicaID(in.next()))
	}
	g.loadReplicas(&in)
	if g.logs == nil {
		g.logs = &logs{}
		g.startMachine()
	}
	g.loadLogs(&in)
	g.machine.LoadState(in.rest)
}

// reader returns the values of a State in order.
type reader struct{ rest []interp.Value }

func (r *reader) next() interp.Value {
	v := r.rest[0]
	r.rest = r.rest[1:]
	return v
}

// list returns the values that appendList has appended.
func (r *reader) list() []interp.Value {
	n := r.next()
	list := r.rest[:n]
	r.rest = r.rest[n:]
	return list
}

func appendList(w, list []interp.Value) []interp.Value {
	return append(append(w, interp.Value(len(list))), list...)
}

// loadReplicas reuses the replicas that the group has, because a search loads millions of states.
func (g *Group) loadReplicas(in *reader) {
	loaded := 0
	for value := in.next(); value != 0; value = in.next() {
		id := g.ids[value]
		r := g.replicas[id]
		if r == nil {
			r = &Replica{group: g, id: id}
			g.replicas[id] = r
		}
		r.load(value, in)
		loaded++
	}
	if loaded < len(g.replicas) {
		maps.DeleteFunc(g.replicas, func(id raft.ReplicaID, _ *Replica) bool { return !slices.Contains(g.ids, id) })
	}
}

func (r *Replica) save(w []interp.Value) []interp.Value {
	w = append(w, interp.Bool(r.started), interp.Bool(r.wasVoter), r.disk.log)
	w = append(w, interp.Value(len(r.disk.pending)))
	for _, p := range r.disk.pending {
		w = append(w, interp.Value(p.seq), p.stays)
	}
	w = append(w, interp.Value(len(r.reads.core)))
	for _, c := range r.reads.core {
		w = append(w, interp.Value(c.id), c.number, interp.Value(c.nonce))
	}
	w = appendList(appendList(w, r.reads.cuts), r.reads.lists)
	return append(appendList(w, r.reads.clients), interp.Value(r.reads.granted))
}

func (r *Replica) load(value replicaValue, in *reader) {
	r.value, r.disk.pending, r.reads = value, r.disk.pending[:0], reads{}
	r.started, r.wasVoter, r.disk.log = in.next() != 0, in.next() != 0, in.next()
	for range in.next() {
		r.disk.pending = append(r.disk.pending, pendingWrite{seq: uint64(in.next()), stays: in.next()})
	}
	for range in.next() {
		r.reads.core = append(r.reads.core, coreRead{id: uint64(in.next()), number: in.next(), nonce: uint64(in.next())})
	}
	r.reads.cuts = append(r.reads.cuts, in.list()...)
	r.reads.lists = append(r.reads.lists, in.list()...)
	r.reads.clients = append(r.reads.clients, in.list()...)
	r.reads.granted = int(in.next())
}

// saveLogs appends the logs in the order of their values, which the vars refer to.
func (g *Group) saveLogs(w []interp.Value) []interp.Value {
	all := g.logs.all
	w = append(g.saveConfig(w, all[emptyLog].config), interp.Value(all[emptyLog].length), interp.Value(len(all)-1))
	for i := range all[1:] {
		n := &all[i+1]
		isConfig := n.configs != all[n.parent].configs
		w = append(w, n.parent, interp.Value(n.last.term), interp.Value(n.last.hash), interp.Bool(isConfig))
		if isConfig {
			w = g.saveConfig(w, n.config)
		}
	}
	return w
}

func (g *Group) loadLogs(in *reader) {
	g.logs.all = append(g.logs.all[:0], logNode{config: g.loadConfig(in), length: uint64(in.next())})
	for range in.next() {
		parent, last := in.next(), entry{term: uint64(in.next()), hash: uint64(in.next())}
		if isConfig := in.next() != 0; isConfig {
			c := g.loadConfig(in)
			g.logs.extend(parent, last, &c)
		} else {
			g.logs.extend(parent, last, nil)
		}
	}
}

// saveConfig appends the voters themselves, because each group numbers its sets in its own order.
// No var of the specification holds a set.
func (g *Group) saveConfig(w []interp.Value, c config) []interp.Value {
	return appendList(appendList(w, g.sets.members[c.newVoters]), g.sets.members[c.oldVoters])
}

func (g *Group) loadConfig(in *reader) config {
	return config{newVoters: g.sets.of(in.list()), oldVoters: g.sets.of(in.list())}
}
