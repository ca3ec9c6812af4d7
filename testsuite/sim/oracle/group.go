package oracle

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// groupWatch watches the replicas of one group.
type groupWatch struct {
	*Oracle
	id uint64

	election   *ElectionSafety
	appendOnly *LeaderAppendOnly
	matching   *LogMatching
	complete   *LeaderCompleteness
	progress   *Progress
	hashes     *StateHash
	recovery   *Recovery
	durability *Durability
	configs    *Configurations

	// nodes and present are by the nodes' numbers: their known state, nil for none, and the
	// replicas that they were last seen with.
	nodes   []*watched
	present []deadReplica
	// initial is the group's first configuration.
	initial Membership
	// arrived are the known replicas, transfers the terms in which each was told to campaign.
	arrived   map[raft.ReplicaID]bool
	transfers map[raft.ReplicaID]uint64
	lease     leases
	// newestConfig is the index of the newest committed configuration, auditedConfig of the one
	// under which a write was last audited.
	newestConfig, auditedConfig uint64
	// newestMembers is the newest committed configuration.
	newestMembers Membership
	// newestEpoch is the index of the newest committed configuration that was checked, and its
	// epoch.
	newestEpoch struct{ index, epoch uint64 }
	// newestTerm is the newest term in which a replica led.
	newestTerm uint64
	// newestCommit is the newest committed index that any replica knows.
	newestCommit uint64
	// history is nil unless a workload has called KeepHistory.
	history *History
	// forgotten is the last forgotten index.
	forgotten uint64
}

func newGroupWatch(o *Oracle, id raft.GroupID) *groupWatch {
	return &groupWatch{
		Oracle: o, id: uint64(id), history: o.newHistory(id),
		election: NewElectionSafety(), appendOnly: NewLeaderAppendOnly(),
		matching: NewLogMatching(), complete: NewLeaderCompleteness(),
		progress: NewProgress(),
		hashes:   NewStateHash(), recovery: NewRecovery(),
		durability: NewDurability(), configs: NewConfigurations(),
		arrived: make(map[raft.ReplicaID]bool), transfers: make(map[raft.ReplicaID]uint64),
		lease: newLeases(),
		nodes: make([]*watched, o.cluster.Size()+1), present: make([]deadReplica, o.cluster.Size()+1),
	}
}

// watched is the known state of one node.
type watched struct {
	member *cluster.Member
	// replica is the node's replica; a new one resets the state.
	replica *replica.Replica
	// log is the replica's log after base; baseTerm is the term at base.
	log            []Entry
	base, baseTerm uint64
	leads          bool
	term           uint64
	committed      uint64
	applied        uint64
	// configs are the configurations in log, ascending, configBase is the one at base.
	// checkedConfig and checkedIndex were compared last.
	configs                   []logConfig
	configBase, checkedConfig Membership
	checkedIndex              uint64
	// excluded are the replicas that it told in this turn that they were removed.
	excluded []raft.ReplicaID
	// leaseEnd is the end of its lease that was checked last, by its clock.
	leaseEnd time.Duration
	// alone is since when this leader lacks a majority.
	alone isolation
	// seen is the state after the last turn that changed it.
	seen state
	// installs is the number of installed snapshots.
	installs uint64
	// position and matches, by the place in the configuration, are what the progress oracle was
	// told last.
	position Position
	matches  []match
}

// match is what a leader knows to be durable in a peer's log.
type match struct{ term, peer, index uint64 }

// The oracles forget entries that all replicas have compacted or, since a replica may be down for
// long, that are this far behind the newest compaction.
const (
	remembered  = 1 << 16
	forgetEvery = 1 << 10
)

// forget bounds the memory of the oracles.
func (o *groupWatch) forget() {
	lowest, highest := ^uint64(0), uint64(0)
	for _, w := range o.nodes {
		if w != nil {
			lowest, highest = min(lowest, w.base), max(highest, w.base)
		}
	}
	if highest > remembered {
		lowest = max(lowest, highest-remembered)
	}
	if lowest < o.forgotten+forgetEvery {
		return
	}
	o.forgotten = lowest
	o.matching.Forget(o.id, lowest)
	o.complete.Forget(o.id, lowest)
	o.hashes.Forget(o.id, lowest)
	o.durability.Forget(o.id, lowest)
	o.configs.Forget(o.id, lowest)
}
