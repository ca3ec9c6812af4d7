package rules

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// Watcher is a cluster.Watcher that calls the hooks of checkers after those of another watcher.
type Watcher struct {
	cluster.Watcher
	recovery []RecoveryHook
	turn     []TurnHook
	send     []SendHook
	receive  []ReceiveHook
	response []ResponseHook
	raft     []RaftHook
	persist  []PersistHook
	end      []EndHook
}

// Add adds a checker. It must be called before the cluster starts.
func (w *Watcher) Add(c Checker) {
	addHook(&w.recovery, c)
	addHook(&w.turn, c)
	addHook(&w.send, c)
	addHook(&w.receive, c)
	addHook(&w.response, c)
	addHook(&w.raft, c)
	addHook(&w.persist, c)
	addHook(&w.end, c)
}

func addHook[T any](hooks *[]T, c Checker) {
	if hook, ok := c.(T); ok {
		*hooks = append(*hooks, hook)
	}
}

// Recovered implements cluster.Watcher.
func (w *Watcher) Recovered(m *cluster.Member) {
	w.Watcher.Recovered(m)
	for _, h := range w.recovery {
		h.Recovered(m)
	}
}

// AfterTurn implements cluster.Watcher.
func (w *Watcher) AfterTurn(m *cluster.Member) {
	w.Watcher.AfterTurn(m)
	for _, h := range w.turn {
		h.AfterTurn(m)
	}
}

// Sending implements cluster.Watcher.
func (w *Watcher) Sending(m *cluster.Member, to env.NodeID, channel env.Channel, payload []byte) {
	w.Watcher.Sending(m, to, channel, payload)
	for _, h := range w.send {
		h.Sending(m, to, channel, payload)
	}
}

// Receiving implements cluster.TrafficWatcher.
func (w *Watcher) Receiving(m *cluster.Member, from env.NodeID, payload []byte) {
	for _, h := range w.receive {
		h.Receiving(m, from, payload)
	}
}

// Received implements cluster.TrafficWatcher.
func (w *Watcher) Received(m *cluster.Member, from env.NodeID, payload []byte) {
	for _, h := range w.receive {
		h.Received(m, from, payload)
	}
}

// Responding implements cluster.TrafficWatcher.
func (w *Watcher) Responding(m *cluster.Member, client env.NodeID, req *kvpb.Request, resp *kvpb.Response) {
	for _, h := range w.response {
		h.Responding(m, client, req, resp)
	}
}

// End calls the checkers at the end of a run.
func (w *Watcher) End() {
	for _, h := range w.end {
		h.End()
	}
}

// Observer implements cluster.Watcher.
func (w *Watcher) Observer() node.Observer {
	next := w.Watcher.Observer()
	if len(w.raft)+len(w.persist) == 0 {
		return next
	}
	return &observer{watcher: w, next: next}
}

// observer passes the steps of a node to the next observer, which may be nil, and to the hooks.
type observer struct {
	watcher *Watcher
	next    node.Observer
}

func (o *observer) Raft(group raft.GroupID, id raft.ReplicaID) raft.Observer {
	r := &raftObserver{hooks: o.watcher.raft, group: group, id: id}
	if o.next != nil {
		r.next = o.next.Raft(group, id)
	}
	return r
}

func (o *observer) Written(group raft.GroupID, id raft.ReplicaID, p *raft.Persist) {
	if o.next != nil {
		o.next.Written(group, id, p)
	}
	for _, h := range o.watcher.persist {
		h.Written(group, id, p)
	}
}

func (o *observer) Machines() machine.Observer {
	if o.next == nil {
		return nil
	}
	return o.next.Machines()
}

func (o *observer) Requests() node.RequestObserver {
	if o.next == nil {
		return nil
	}
	return o.next.Requests()
}

type raftObserver struct {
	hooks []RaftHook
	group raft.GroupID
	id    raft.ReplicaID
	next  raft.Observer
}

func (r *raftObserver) Observe(e raft.Event) {
	if r.next != nil {
		r.next.Observe(e)
	}
	for _, h := range r.hooks {
		h.RaftEvent(r.group, r.id, e)
	}
}
