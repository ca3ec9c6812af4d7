package cluster

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/limit"

	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// The identity of every simulated cluster.
const (
	clusterID   = 0x484f4c44
	clusterName = "simulation"
)

// tailBytes is how much of its log a restarted node has in memory at once.
const tailBytes = 4 << 10

// Watcher sees what nodes do.
type Watcher interface {
	// Recovered is called after a node started from its disk, before its first turn.
	Recovered(m *Member)
	// AfterTurn is called after each turn of a node.
	AfterTurn(m *Member)
	// Answering is called before a node reports to a client that the write in the group's entry at
	// index is applied.
	Answering(m *Member, group raft.GroupID, index uint64)
	// Sending is called before a node's message leaves it.
	Sending(m *Member, to env.NodeID, channel env.Channel, payload []byte)
	// Requested is called when a client's request reaches a node. answered, unless it is nil, is
	// called with the node's response.
	Requested(m *Member, client env.NodeID, req *kvpb.Request) (answered func(*kvpb.Response))
	// Observer returns the observer for a node that starts, or nil.
	Observer() node.Observer
}

// TrafficWatcher is a Watcher that also sees what nodes receive, and all their responses.
type TrafficWatcher interface {
	// Receiving and Received are called before and after a node handles a message of another node.
	Receiving(m *Member, from env.NodeID, payload []byte)
	Received(m *Member, from env.NodeID, payload []byte)
	// Responding is called before a node responds to a client.
	Responding(m *Member, client env.NodeID, req *kvpb.Request, resp *kvpb.Response)
}

// Cluster is the nodes of one world.
type Cluster struct {
	World *netsim.World
	// OnLimit is called whenever a node reaches a limit. It may be nil.
	OnLimit limit.Observer
	// OnDamage is called once for each incarnation that finds damage. It may be nil.
	OnDamage func(*Member)
	plan     *plan.Plan
	watcher  Watcher
	// traffic is the watcher if it is a TrafficWatcher, and otherwise nil.
	traffic TrafficWatcher
	// members are the nodes' current or last incarnations, by number minus 1.
	members []*Member
	procs   []*netsim.Process
	// wiped are the nodes that lost their disk since they last started.
	wiped map[int]bool
	// old are the nodes that run a program without feature levels.
	old map[int]bool
	// quirked counts the quirks that happened.
	quirked map[Quirk]int64
	// echoes are the messages that the quirk Echo may repeat. They outlive their senders.
	echoes echoes
}

// Member is one incarnation of a node. It is the program that netsim drives.
type Member struct {
	*node.Node
	// Number is the node's number and id.
	Number  int
	Process *netsim.Process
	// Incarnation counts the node's starts from 1.
	Incarnation uint64
	// WatchSteps counts the jobs that have advanced lagging watches by a part of the log.
	WatchSteps uint64
	cluster    *Cluster
	dir        *datadir.Dir
	data       *datadir.Data
	quirks     *quirks
	outbox     []clientReplies
	// ticked is set if the current turn had a tick, at tickedAt by the node's clock.
	ticked   bool
	tickedAt env.Instant
	// damaged is set once OnDamage has been called.
	damaged bool
}

// New adds the plan's nodes to a world, spare ones last. They are down.
func New(w *netsim.World, p *plan.Plan, watcher Watcher) *Cluster {
	size := p.Nodes + p.Spares
	c := &Cluster{World: w, plan: p, watcher: watcher, members: make([]*Member, size), wiped: make(map[int]bool), old: make(map[int]bool), quirked: make(map[Quirk]int64)}
	c.traffic, _ = watcher.(TrafficWatcher)
	w.OnCrash = c.crashed
	for i := 1; i <= size; i++ {
		number := i
		c.old[number] = p.Upgraded(i) > 0
		c.procs = append(c.procs, w.AddProcess(env.NodeID(i), func(h env.Host, disk *netsim.Disk) (env.Program, error) {
			return c.boot(number, h, disk)
		}))
		if busy := p.Quirks.LoopBusy; busy > 0 {
			c.procs[i-1].SlowLoop(busy)
		}
	}
	return c
}

// Start starts all nodes, or only the initial members of a sharded cluster.
func (c *Cluster) Start() error {
	for i, p := range c.procs {
		if c.plan.Sharded() && i >= c.plan.Nodes {
			break
		}
		if err := p.Start(); err != nil {
			return fmt.Errorf("node %d: %w", p.ID(), err)
		}
	}
	return nil
}

// Process is the machine of a node.
func (c *Cluster) Process(number int) *netsim.Process { return c.procs[number-1] }

// Member is the current or last incarnation of a node, nil before its first start.
func (c *Cluster) Member(number int) *Member { return c.members[number-1] }

// Alive is the incarnation of a node that runs and serves, or nil.
func (c *Cluster) Alive(number int) *Member {
	m := c.members[number-1]
	if m == nil || !c.procs[number-1].Alive() || m.Failed() != nil {
		return nil
	}
	return m
}

// Running yields the incarnations that run and serve, in the order of their numbers.
func (c *Cluster) Running(yield func(*Member) bool) {
	for number := 1; number <= c.Size(); number++ {
		if m := c.Alive(number); m != nil && !yield(m) {
			return
		}
	}
}

// Leader is the node that leads in the highest term, 0 if none does; in a sharded cluster that of
// the metadata group.
func (c *Cluster) Leader() int {
	if c.plan.Sharded() {
		return c.LeaderOf(placement.MetaGroup)
	}
	return c.LeaderOf(node.TheGroup)
}

// LeaderOf is the node that leads a group in the highest term, 0 if none does.
func (c *Cluster) LeaderOf(group raft.GroupID) int {
	leader, term := 0, uint64(0)
	for m := range c.Running {
		if m.Replica(group) == nil || m.Replica(group).Stopped() {
			continue
		}
		if r := m.Replica(group).Raft(); r.Role() == raft.Leader && r.Term() > term {
			leader, term = m.Number, r.Term()
		}
	}
	return leader
}

// Groups are GroupsOf the plan.
func (c *Cluster) Groups() []raft.GroupID { return GroupsOf(c.plan) }

// GroupsOf are the groups of a plan's cluster, the metadata group first.
func GroupsOf(p *plan.Plan) []raft.GroupID {
	if !p.Sharded() {
		return []raft.GroupID{node.TheGroup}
	}
	groups := []raft.GroupID{placement.MetaGroup}
	for g := 1; g <= p.Sharding.Partitions; g++ {
		groups = append(groups, raft.GroupID(g))
	}
	return groups
}

// Plan is the cluster's plan.
func (c *Cluster) Plan() *plan.Plan { return c.plan }

// Size is the number of nodes, spare ones included.
func (c *Cluster) Size() int { return len(c.procs) }

// Store is the number of the log that a running node has, 0 if it does not run.
func (c *Cluster) Store(number int) uint64 {
	if m := c.Alive(number); m != nil {
		return m.data.Recovery.Store
	}
	return 0
}
