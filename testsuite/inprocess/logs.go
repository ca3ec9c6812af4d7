package inprocess

import (
	"context"
	"sync"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
	"github.com/holdfastdb/holdfast/testsuite/sim/model"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
)

// logCheck watches the records that logs report as durable. Entries with the same index and term
// must be equal on all nodes, whatever the transport did to them. A restarted replica must still
// have what it was told is durable, unless its disk was damaged.
type logCheck struct {
	run *Run

	mu sync.Mutex
	// over is set before the finales, which may replace the data of nodes.
	over    bool
	entries map[entryID]uint64
	durable map[replicaID]durableState
}

type entryID struct {
	group       raft.GroupID
	index, term uint64
}

type replicaID struct {
	group raft.GroupID
	id    raft.ReplicaID
}

// durableState is what a replica has made durable.
type durableState struct {
	raft.HardState
	// last is the index of the newest entry of the current term, or 0. No leader of that term
	// replaces it.
	last uint64
}

func newLogCheck(r *Run) *Activity {
	c := &logCheck{run: r, entries: map[entryID]uint64{}, durable: map[replicaID]durableState{}}
	r.logs = clients.NewLogs(cluster.NodeLimits(r.Plan).Limits)
	r.Require(model.CounterCommands, "the sequential model checks the logs")
	r.Cluster.observe = func(p *Process) node.Observer { return &logObserver{logCheck: c, process: p} }
	return &Activity{Monitor: func(ctx context.Context) {
		<-ctx.Done()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.over = true
		r.Count("log entries compared", int64(len(c.entries)))
	}}
}

// logObserver implements node.Observer for a process, and raft.Observer for one of its replicas.
type logObserver struct {
	*logCheck
	process *Process
	replica replicaID
}

// Machines implements node.Observer.
func (o *logObserver) Machines() machine.Observer { return machineObserver{o.run.logs, o} }

// machineObserver passes the entries that a process applies to the logs for the sequential model.
type machineObserver struct {
	*clients.Logs
	owner *logObserver
}

// Applied implements machine.Observer.
func (o machineObserver) Applied(m *machine.Machine, e *machine.AppliedEntry) {
	o.owner.mu.Lock()
	defer o.owner.mu.Unlock()
	if !o.owner.over && o.owner.process.alive.Err() == nil {
		o.Logs.Applied(m, e)
	}
}

// Requests implements node.Observer.
func (*logObserver) Requests() node.RequestObserver { return nil }

// Raft implements node.Observer.
func (o *logObserver) Raft(group raft.GroupID, id raft.ReplicaID) raft.Observer {
	return &logObserver{o.logCheck, o.process, replicaID{group, id}}
}

// Written implements node.Observer.
func (o *logObserver) Written(group raft.GroupID, id raft.ReplicaID, p *raft.Persist) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.over || o.process.alive.Err() != nil {
		return
	}
	d := o.durable[replicaID{group, id}]
	if p.State.Term > d.Term {
		d.last = 0
	}
	if p.State.Term >= d.Term {
		d.HardState = p.State
	}
	for i := range p.Entries {
		e := &p.Entries[i]
		if e.Term == d.Term {
			d.last = e.Index
		}
		at, sum := entryID{group, e.Index, e.Term}, xxhash.Sum64(e.Data)
		if first, known := o.entries[at]; known && first != sum {
			o.process.node.Violate(oracle.OracleLogMatching, "entry", "has written entry %d of term %d in group %d with other content than an earlier write", e.Index, e.Term, group)
		}
		o.entries[at] = sum
	}
	o.durable[replicaID{group, id}] = d
}

// Observe implements raft.Observer.
func (o *logObserver) Observe(e raft.Event) {
	if e.Kind != raft.EventStart {
		return
	}
	n := o.process.node
	o.mu.Lock()
	d, known := o.durable[o.replica]
	over := o.over
	o.mu.Unlock()
	if !known || over || n.IsDamaged() || o.process.alive.Err() != nil {
		return
	}
	o.run.Count("recoveries checked", 1)
	switch got, group := e.Restored.HardState, o.replica.group; {
	case got.Term < d.Term:
		n.Violate(oracle.OracleRecovery, "term", "restarts in term %d of group %d, but term %d was durable", got.Term, group, d.Term)
	case got.Term > d.Term:
	case d.Vote != 0 && got.Vote != d.Vote:
		n.Violate(oracle.OracleRecovery, "vote", "has lost its vote for %d in term %d of group %d", d.Vote, d.Term, group)
	case e.Restored.LastIndex < d.last:
		n.Violate(oracle.OracleRecovery, "entries", "restarts with %d entries in group %d, but %d were durable", e.Restored.LastIndex, group, d.last)
	}
}
