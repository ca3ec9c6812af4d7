package sim

import (
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// observer writes the log of events. It changes nothing in the run. A nil observer does nothing.
type observer struct {
	cluster.Watcher // the oracles, which see everything first
	world           *netsim.World
	log             *events.Log
	nodes           map[int]*observed
	// numbers are the numbers of faults, last the newest; effective are those with an effect.
	numbers   map[*plan.ActiveFault]int
	last      int
	effective map[*plan.ActiveFault]bool
}

// observed is the known state of a node.
type observed struct {
	up, stopped bool
	roles       map[raft.GroupID]role
	table       uint64
}

// role is the last known role of a replica.
type role struct {
	as       raft.Role
	term     uint64
	installs uint64
}

// observe returns an observer that writes to the log, nil for a nil log.
func observe(w *netsim.World, log *events.Log, oracles cluster.Watcher) *observer {
	if log == nil {
		return nil
	}
	o := &observer{Watcher: oracles, world: w, log: log, nodes: map[int]*observed{}, numbers: map[*plan.ActiveFault]int{}, effective: map[*plan.ActiveFault]bool{}}
	trace := w.Sink
	w.Sink = func(e netsim.Event) {
		if trace != nil {
			trace(e)
		}
		o.process(e)
	}
	return o
}

func (o *observer) add(e events.Event) {
	e.At = int64(o.world.Now())
	o.log.Add(e)
}

func (o *observer) node(number int) *observed {
	n := o.nodes[number]
	if n == nil {
		n = &observed{roles: map[raft.GroupID]role{}}
		o.nodes[number] = n
	}
	return n
}

// process records starts and ends of nodes from the trace.
func (o *observer) process(e netsim.Event) {
	if e.To >= netsim.FirstClient {
		return
	}
	number := int(e.To)
	switch e.Kind {
	case netsim.KindStart:
		o.nodes[number] = nil
		o.node(number).up = true
		o.add(events.Event{Kind: events.Up, Node: number})
	case netsim.KindCrash, netsim.KindBootFail:
		name := e.Note
		if e.Kind == netsim.KindBootFail {
			name = "does not start"
		}
		if n := o.node(number); n.up {
			n.up = false
			o.add(events.Event{Kind: events.Down, Node: number, Name: name})
		}
	case netsim.KindPause:
		o.add(events.Event{Kind: events.Pause, Node: number})
	case netsim.KindResume:
		o.add(events.Event{Kind: events.Resume, Node: number})
	}
}

// AfterTurn implements cluster.Watcher.
func (o *observer) AfterTurn(m *cluster.Member) {
	o.Watcher.AfterTurn(m)
	n := o.node(m.Number)
	if err := m.Failed(); err != nil {
		if !n.stopped {
			n.stopped = true
			o.add(events.Event{Kind: events.Stopped, Node: m.Number, Name: err.Error()})
		}
		return
	}
	held := 0
	for rep := range m.Replicas() {
		held++
		core := rep.Raft()
		mark, installs := rep.SnapshotReceiver().Installed()
		is := role{core.Role(), core.Term(), installs}
		was, known := n.roles[rep.Group()]
		if known && was == is {
			continue
		}
		n.roles[rep.Group()] = is
		if installs != was.installs {
			o.add(events.Event{Kind: events.Snapshot, Node: m.Number, Group: uint64(rep.Group()), Term: mark.Term, Count: mark.Index})
		}
		if !known || was.as != is.as || was.term != is.term {
			o.add(events.Event{Kind: events.Role, Node: m.Number, Group: uint64(rep.Group()), Term: is.term, Name: is.as.String()})
		}
	}
	if held < len(n.roles) {
		o.gone(m, n)
	}
	if t := m.Table(); t != nil && t.Version > n.table {
		n.table = t.Version
		o.add(events.Event{Kind: events.Table, Node: m.Number, Count: t.Version})
	}
}

// gone records replicas that a node no longer has.
func (o *observer) gone(m *cluster.Member, n *observed) {
	for _, g := range slices.Sorted(maps.Keys(n.roles)) {
		if m.Replica(g) == nil {
			delete(n.roles, g)
			o.add(events.Event{Kind: events.Role, Node: m.Number, Group: uint64(g)})
		}
	}
}

// began records the start of a fault.
func (o *observer) began(a *plan.ActiveFault) {
	if o == nil {
		return
	}
	o.last++
	o.numbers[a] = o.last
	kind := events.Fault
	if a.Kind.Changes() {
		kind = events.Change
	}
	o.add(events.Event{Kind: kind, Fault: o.last, Name: a.Kind.Name, Targets: a.Hits(a.Target)})
}

// tookEffect records the first effect of a fault.
func (o *observer) tookEffect(a *plan.ActiveFault) {
	if !o.effective[a] {
		o.effective[a] = true
		o.add(events.Event{Kind: events.TookEffect, Fault: o.numbers[a], Name: a.Kind.Name})
	}
}

// ended records the end of a fault, and the number of its effects.
func (o *observer) ended(a *plan.ActiveFault, effects uint64) {
	if o == nil {
		return
	}
	if effects > 0 {
		o.tookEffect(a)
	}
	o.add(events.Event{Kind: events.FaultEnd, Fault: o.numbers[a], Name: a.Kind.Name, Count: effects})
}

// healed records the end of all faults.
func (o *observer) healed() {
	if o != nil {
		o.add(events.Event{Kind: events.Healed})
	}
}
