package keyspaces

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// audited describes a replica of a keyspace at its last audit. A restart, a Raft snapshot, an
// upgrade or a sweep changes the description, and so causes another audit.
type audited struct {
	incarnation, installed, level uint64
	sweeps                        int
}

// auditEvery is the number of states after which the replicas of a keyspace are looked at again.
const auditEvery = 16

// readOnly keeps machine.Open from cleaning up in the engine of a running node.
type readOnly struct{ env.Engine }

func (readOnly) Apply(env.Batch) error { return nil }
func (readOnly) Flush() error          { return nil }

// auditReplicas rebuilds the state of each replica from its records, and compares it with the
// reference and the model. That does not affect the run.
func (o *replay) auditReplicas(name string) {
	home, served := o.home[name]
	if !served {
		return
	}
	for member := range o.run.Cluster.Running {
		r := member.Replica(raft.GroupID(max(home, 1)))
		if r == nil || r.Stopped() {
			continue
		}
		m, err := machine.Open(r.Group(), r.ID(), readOnly{member.Data().Engine}, cluster.NodeLimits(o.run.Plan).Limits)
		if err == nil && m.Level() >= feature.LevelKeyspaces { // A faulty disk explains an error.
			o.audit(member, m, name)
		}
	}
}

func (o *replay) audit(member *cluster.Member, m *machine.Machine, name string) {
	index, _ := m.Applied()
	if index > o.partition(o.home[name]).index {
		return
	}
	var unreadable error
	query := func(q *etcdpb.Query) *etcdpb.Reply {
		answer, err := m.QueryKeyspace([]byte(name), encode(q), math.MaxInt)
		unreadable = cmp.Or(unreadable, err)
		return decode(answer.Reply)
	}
	k := o.space(name)
	want := k.at(index)
	summary := &etcdpb.Query{Summary: true}
	got := query(summary)
	if unreadable != nil { // The partition is being restored.
		return
	}
	o.compare("audit/summary", summary, got.Summaries[0], want.summary)

	installed, _ := m.Installed()
	now := audited{incarnation: member.Incarnation, installed: installed.Index, level: m.Level(), sweeps: want.sweeps}
	if k.audited[member.Number] == now {
		return
	}
	k.audited[member.Number] = now
	o.count("replicas audited", 1)
	if err := want.Audit(query); err != nil {
		o.violate("audit", "keyspace %q on node %d at entry %d: %v", name, member.Number, index, cmp.Or(unreadable, err))
	}
}

// Check implements workload.Checker. Most runs end before all background work is due, so the
// reference goes on alone. The rule `expiry-late` checks that the replicas would do the same.
func (d *driver) Check(*verdict.Evidence) *verdict.Violation {
	for i := 0; d.replay != nil && i < len(d.names); i++ {
		if err := d.finishBackgroundWork(d.names[i]); err != nil {
			return verdict.Violationf(Oracle, "idle", "keyspace %q: %v", d.names[i], err)
		}
	}
	return nil
}

func (o *replay) finishBackgroundWork(name string) error {
	const budget, maxRounds = 16, 1000
	p := o.partition(o.home[name])
	for round := 0; p.reference.Due() < p.reference.now.Lease+time.Hour; round++ {
		if round == maxRounds {
			return fmt.Errorf("the background work has not ended after %d seconds", maxRounds)
		}
		p.reference.advance(time.Second, budget)
		for _, other := range o.names {
			m := p.spaces[other].next(p.index + 1)
			m.Advance(p.reference.now.Lease, budget)
			if err := m.Follow(p.reference.summary(other)); err != nil {
				return err
			}
		}
	}
	m := p.spaces[name].newest()
	if err := m.CheckIdle(p.reference.summary(name)); err != nil {
		return err
	}
	return m.Audit(func(q *etcdpb.Query) *etcdpb.Reply { return p.reference.query(name, q) })
}
