package oracle

import (
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// answering records an acknowledged write. It audits some at once, and finish all.
func (o *groupWatch) answering(m *cluster.Member, index uint64, due bool) {
	w := o.nodes[m.Number]
	if w == nil || index == 0 || index > w.last() {
		o.Check(verdict.Violationf(OracleDurability, "no-such-entry",
			"node %d acknowledged entry %d, which is not in its log", m.Number, index).On(o.id, uint64(m.Number)))
		return
	}
	e, ok := w.entry(index)
	if !ok {
		return // a saved answer: the entry is compacted
	}
	core := w.replica.Raft()
	if !due && core.ConfigIndex() <= o.auditedConfig {
		o.Check(o.durability.ObserveAck(of(w.replica), index, e.Term, Config{}, nil))
		return
	}
	o.Count("durability audits", 1)
	// The entry was committed under the current configuration, or under the newest committed one
	// before it.
	durable := o.durable()
	o.auditedConfig = max(o.auditedConfig, core.ConfigIndex())
	v := o.durability.ObserveAck(of(w.replica), index, e.Term, configOf(core.Configuration()), durable)
	if v != nil {
		v = o.durability.ObserveAck(of(w.replica), index, e.Term, configOf(core.CommittedConfiguration()), durable)
	}
	o.Check(v)
}

func configOf(c confchange.Config) Config {
	members := membersOf(c)
	return Config{Voters: members.voters(), Outgoing: members.outgoing()}
}

func (o *groupWatch) finish() {
	var newest *watched
	for number := 1; number <= o.cluster.Size(); number++ {
		if w := o.nodes[number]; w != nil && o.cluster.Alive(number) == w.member &&
			(newest == nil || w.replica.Raft().Commit() > newest.replica.Raft().Commit()) {
			newest = w
		}
	}
	if o.done || newest == nil {
		return
	}
	// Once a joint configuration is committed, its leader commits with the incoming voters alone,
	// and every later leader needs a majority of them.
	config := configOf(newest.replica.Raft().CommittedConfiguration())
	config.Outgoing = nil
	o.Check(o.durability.Recheck(o.id, 1, config, o.durable()))
}

// durable opens the durable image of each node once, on first use. Voters are replica ids.
func (o *groupWatch) durable() Durable {
	images := make(map[int]*cluster.Image)
	return func(voter, index uint64) (uint64, cluster.Holding) {
		id := raft.ReplicaID(voter)
		number := int(id.Node())
		if o.Damaged(number) {
			return 0, cluster.Compacted
		}
		img, known := images[number]
		var err error
		if !known {
			img, err = o.cluster.DurableImage(number, raft.GroupID(o.id))
			images[number] = img
		}
		term, holding := uint64(0), cluster.Absent
		if img != nil && img.Replica() == id {
			term, holding, err = img.Holds(index)
		}
		if err != nil {
			o.Check(verdict.Violationf(OracleDurability, "unreadable",
				"the durable bytes of node %d cannot be recovered: %v", number, err).On(o.id, voter))
		}
		return term, holding
	}
}
