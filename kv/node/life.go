package node

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/kv/wal"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/raft/confchange"
)

// recoverReplicas opens the replicas in the log, or the first one of a new cluster.
func (n *Node) recoverReplicas() error {
	for i := range n.deps.Recovery.Groups {
		s := &n.deps.Recovery.Groups[i]
		if !n.cfg.mayHold(s.Group) {
			return fmt.Errorf("the log has a replica of partition %d, which this configuration does not allow: start the version that "+
				"wrote it, with partitions if the cluster has any", s.Group)
		}
		g := n.groups.add(s.Group)
		g.newest = s.Replica
		if s.Destroyed() {
			if err := n.eraseRemains(s.Group); err != nil {
				return err
			}
			continue
		}
		if err := n.open(g, s.Replica, s.Restored); err != nil {
			return err
		}
	}
	if len(n.groups.all) > 0 || n.cfg.Start != StartBootstrap {
		return nil
	}
	return n.bootstrap()
}

// bootstrap creates this node's replica of a new cluster's first group. All founders begin with the
// same committed entry, the initial configuration. From then on the log determines the members. The
// entry has no addresses, which may differ between the founders' settings.
func (n *Node) bootstrap() error {
	id, founders := TheGroup, n.cfg.Members
	if n.cfg.sharded() {
		id, founders = placement.MetaGroup, n.cfg.metaFounders()
	}
	var config confchange.Config
	for _, m := range founders {
		config.Members = append(config.Members, confchange.Member{ID: uint64(raft.MakeReplicaID(uint64(m.ID), 0)), Voter: true, Priority: m.Priority})
	}
	config = config.Sorted()
	if err := config.Validate(); err != nil {
		return fmt.Errorf("invalid member list for a new cluster: %w", err)
	}
	self := raft.MakeReplicaID(uint64(n.cfg.ID), 0)
	if _, ok := config.Member(uint64(self)); !ok {
		return nil // not a member of the first group
	}
	begin, restored := beginning(config)
	b := wal.NewBatch()
	b.Add(id, self, &begin)
	if err := n.deps.Log.Commit(b); err != nil {
		return err
	}
	return n.open(n.groups.add(id), self, restored)
}

// beginning is the initial log of a group with this configuration, one committed entry, and the
// state that its replica starts from.
func beginning(config confchange.Config) (raft.Persist, raft.Restored) {
	first := raft.Entry{Index: 1, Term: 1, Kind: raft.EntryConfig, Data: config.Append(nil)}
	begin := raft.Persist{State: raft.HardState{Term: 1, Commit: 1}, Entries: []raft.Entry{first}}
	return begin, raft.Restored{
		HardState: begin.State, LastIndex: 1, Runs: []raft.TermRun{{First: 1, Term: 1}}, Tail: begin.Entries,
		Configs: []raft.ConfigEntry{{Index: 1, Data: first.Data}},
	}
}

// open starts a replica from its log.
func (n *Node) open(g *group, id raft.ReplicaID, restored raft.Restored) error {
	m, err := machine.Open(g.id, id, n.deps.Engine, n.cfg.Limits)
	if err != nil {
		return fmt.Errorf("partition %d: opening its state: %w", g.id, err)
	}
	if n.deps.Rows != nil {
		m.UseCache(n.deps.Rows)
	}
	// Each group has its own stream of random numbers.
	seed := n.deps.Seed ^ (uint64(g.id)-1)*0x9e3779b97f4a7c15
	cfg := n.cfg.replicaConfig(g.id, id, seed)
	cfg.Pace = &n.watchPace
	if n.deps.Observer != nil {
		cfg.Raft.Observer = n.deps.Observer.Raft(g.id, id)
		m.Observe(n.deps.Observer.Transactions())
	}
	r, err := replica.New(cfg, restored, m, n.deps.Log, n, n.host.Now())
	if err != nil {
		return err
	}
	g.replica, g.newest, g.counted = r, id, r.AppliedBytes()
	n.raiseGroup(g)
	n.groups.touch(g)
	n.ConfigChanged(r)
	return nil
}

// receiver returns the replica that a message is for. A message from a leader to a learner that was
// added for this node's store creates it (NODE-5).
func (n *Node) receiver(from env.NodeID, id raft.GroupID, to raft.ReplicaID, join uint64) *replica.Replica {
	if g := n.groups.get(id); g != nil && g.replica != nil && g.replica.ID() == to {
		return g.replica
	}
	if join == 0 || join != n.deps.Recovery.Store || env.NodeID(to.Node()) != n.cfg.ID || !n.cfg.mayHold(id) {
		return nil
	}
	if n.agent.isStranger(from) {
		return nil // or a new node; this one has its table soon, and the leader repeats the message
	}
	g := n.groups.add(id)
	if g.beginning != 0 || g.erasing || to.Generation() <= g.newest.Generation() {
		return nil
	}
	if r := g.replica; r != nil {
		// A node has one replica of a group, so the old one was removed
		if r.Stop(); !r.Idle() {
			return nil
		}
	}
	n.begin(g, to, raft.Persist{}, raft.Restored{})
	return nil
}

// begin creates a replica once its first record is durable. Opening it deletes the data of its
// predecessor; without the record a restart would report that as damage.
func (n *Node) begin(g *group, id raft.ReplicaID, first raft.Persist, restored raft.Restored) {
	g.beginning = id
	n.commit.gathering.add(g.id, id, first)
	n.commit.onDurable(func() {
		g.beginning = 0
		if err := n.open(g, id, restored); err != nil {
			n.Fail(fmt.Errorf("starting replica %d of partition %d: %w", id, g.id, err))
		}
	})
}

// Remembers reports whether the log has a record of any replica, even a destroyed one. Such records
// are permanent (WAL-11), so this node never founds a cluster again.
func (n *Node) Remembers() bool {
	return slices.ContainsFunc(n.groups.all, func(g *group) bool { return g.newest != 0 })
}

// Rejoining reports whether the node lost its data and is not a member again by a committed
// configuration. An uncommitted one may be undone, and the old replica, which nobody has any more,
// would be a member again.
func (n *Node) Rejoining() bool {
	if n.cfg.Start != StartRejoin {
		return false
	}
	if !n.cfg.sharded() {
		return !n.isMember(TheGroup)
	}
	return !n.agent.recorded() || n.agent.inMetaGroup() && !n.isMember(placement.MetaGroup)
}

// isMember reports whether this node's replica of a group is in a committed configuration.
func (n *Node) isMember(g raft.GroupID) bool {
	r := n.Replica(g)
	if r == nil {
		return false
	}
	return r.Raft().CommittedConfiguration().Contains(uint64(r.ID()))
}

// IsDamage reports whether an error of New, or the reason of a failed node, means damaged data: it
// must be set aside, and the node rejoins.
func IsDamage(err error) bool {
	var corrupt *wal.CorruptError
	return errors.Is(err, replica.ErrDamaged) || errors.Is(err, machine.ErrDamaged) || errors.As(err, &corrupt)
}
