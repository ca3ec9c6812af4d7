package node

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// lifecycle recovers, creates and destroys the node's replicas (NODE-5, NODE-6, NODE-11).
type lifecycle struct {
	cfg    *Config
	deps   Deps
	run    *runState
	groups *groups
	commit *groupCommit
	// isUnknown reports whether the partition table has no record of a node.
	isUnknown func(env.NodeID) bool
	// onOpen is called for each replica that has been opened.
	onOpen func(*replica.Replica)

	// services is shared by all replicas.
	services replica.Node
}

// recoverReplicas opens the replicas that the log has. If it has none, the node may bootstrap the
// first group of a new cluster.
func (l *lifecycle) recoverReplicas() error {
	for i := range l.deps.Recovery.Groups {
		s := &l.deps.Recovery.Groups[i]
		if !l.cfg.mayHold(s.Group) {
			return fmt.Errorf("the log has a replica of partition %d, which this configuration does not allow: start the version that "+
				"wrote the log, in sharded mode if the cluster is sharded", s.Group)
		}
		g := l.groups.add(s.Group)
		g.newest = s.Replica
		if s.Destroyed() {
			if err := l.deleteRemains(s.Group); err != nil {
				return err
			}
			continue
		}
		if err := l.open(g, s.Replica, s.Restored); err != nil {
			return err
		}
	}
	if len(l.groups.all) > 0 || l.cfg.Start != StartBootstrap {
		return nil
	}
	return l.bootstrap()
}

// bootstrap creates this node's replica of a new cluster's first group. All initial members start
// with the same committed entry, the initial configuration, and from then on the log determines the
// members. The entry has no addresses, because those may differ between the members' settings.
func (l *lifecycle) bootstrap() error {
	id, members := TheGroup, l.cfg.Members
	if l.cfg.sharded() {
		id, members = placement.MetaGroup, control.InitialMetaMembers(members)
	}
	var config confchange.Config
	for _, m := range members {
		config.Members = append(config.Members, confchange.Member{ID: uint64(raft.MakeReplicaID(uint64(m.ID), 0)), Voter: true, Priority: m.Priority})
	}
	config = config.Sorted()
	if err := config.Validate(); err != nil {
		return fmt.Errorf("invalid member list for a new cluster: %w", err)
	}
	self := raft.MakeReplicaID(uint64(l.cfg.ID), 0)
	if _, ok := config.Member(uint64(self)); !ok {
		return nil // This node is not a member of the first group.
	}
	first, restored := initialLog(config)
	b := wal.NewBatch()
	b.Add(id, self, &first)
	if err := l.deps.Log.Commit(b); err != nil {
		return err
	}
	return l.open(l.groups.add(id), self, restored)
}

// CreateInitial implements control.Lifecycle.
func (l *lifecycle) CreateInitial(p *placement.Partition) {
	g := l.groups.add(raft.GroupID(p.Group))
	if g.newest != 0 || g.starting != 0 {
		return
	}
	config := confchange.Config{Epoch: 1}
	for _, r := range p.Initial {
		config.Members = append(config.Members, confchange.Member{ID: uint64(raft.MakeReplicaID(r.Node, 0)), Voter: true, Store: r.Store})
	}
	first, restored := initialLog(config.Sorted())
	l.create(g, raft.MakeReplicaID(uint64(l.cfg.ID), 0), first, restored)
}

// initialLog returns the first record of a new group, which holds its configuration as a committed
// entry, and the corresponding state to start a replica from.
func initialLog(config confchange.Config) (raft.Persist, raft.Restored) {
	entry := raft.Entry{Index: 1, Term: 1, Kind: raft.EntryConfig, Data: config.Append(nil)}
	first := raft.Persist{State: raft.HardState{Term: 1, Commit: 1}, Entries: []raft.Entry{entry}}
	return first, raft.Restored{
		HardState: first.State, LastIndex: 1, Runs: []raft.TermRun{{First: 1, Term: 1}}, Tail: first.Entries,
		Configs: []raft.ConfigEntry{{Index: 1, Data: entry.Data}},
	}
}

// recipient returns the replica that a message is addressed to, or nil. If a leader addresses a
// learner that was added for this node's store, recipient starts to create that replica (NODE-5),
// which receives the message when the leader repeats it.
func (l *lifecycle) recipient(from env.NodeID, id raft.GroupID, to raft.ReplicaID, join uint64) *replica.Replica {
	if g := l.groups.get(id); g != nil && g.replica != nil && g.replica.ID() == to {
		return g.replica
	}
	if join == 0 || join != l.deps.Recovery.Store || env.NodeID(to.Node()) != l.cfg.ID || !l.cfg.mayHold(id) {
		return nil
	}
	if l.isUnknown(from) {
		return nil // If the sender has just joined, this node's table will soon have it.
	}
	g := l.groups.add(id)
	if g.starting != 0 || g.deleting || to.Generation() <= g.newest.Generation() {
		return nil
	}
	if r := g.replica; r != nil {
		// A node has at most one replica of a group, so the old replica must have been removed.
		r.Stop()
		if !r.Idle() {
			return nil
		}
	}
	l.create(g, to, raft.Persist{}, raft.Restored{})
	return nil
}

// create writes the first record of a replica, and opens the replica once that is durable. Opening
// it deletes the data of its predecessor, and without the record a restart would take that for
// damage (NODE-6).
func (l *lifecycle) create(g *group, id raft.ReplicaID, first raft.Persist, restored raft.Restored) {
	g.starting = id
	l.commit.add(g.id, id, first)
	l.commit.onDurable(func() {
		g.starting = 0
		if err := l.open(g, id, restored); err != nil {
			l.run.Fail(fmt.Errorf("starting replica %d of partition %d: %w", id, g.id, err))
		}
	})
}

// open starts a replica from the state of its log.
func (l *lifecycle) open(g *group, id raft.ReplicaID, restored raft.Restored) error {
	deps := &l.deps
	m, err := machine.Open(g.id, id, deps.Engine, l.cfg.Limits)
	if replica.IsDamage(err) {
		m = machine.Unreadable(g.id, id, deps.Engine, l.cfg.Limits, err)
	} else if err != nil {
		return fmt.Errorf("partition %d: opening its state: %w", g.id, err)
	}
	if deps.Rows != nil {
		m.UseCache(deps.Rows)
	}
	// Each group has its own stream of random numbers.
	seed := deps.Seed ^ (uint64(g.id)-1)*0x9e3779b97f4a7c15
	cfg := l.cfg.replicaConfig(g.id, id, seed)
	if deps.Observer != nil {
		cfg.Raft.Observer = deps.Observer.Raft(g.id, id)
		if o := deps.Observer.Machines(); o != nil {
			m.Observe(o)
		}
	}
	r, err := replica.New(cfg, restored, m, deps.Log, l.services, deps.Host.Now())
	if err != nil {
		return err
	}
	g.replica, g.newest, g.countedBytes = r, id, r.Compactor().AppliedBytes()
	l.groups.touch(g)
	l.onOpen(r)
	return nil
}
