package inprocess

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/memfs"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

// ClusterName is the name of a run's first cluster.
const ClusterName = "in-process"

// The ports of a node.
const (
	grpcPort  = 7001
	redisPort = 6379
	EtcdPort  = 2379
	httpPort  = 9090
)

// The third byte of an IP address says what kind of machine it is. No packet leaves the process,
// and the addresses are loopback addresses all the same.
const (
	clientSubnet = 200
	// firstNodeSubnet is the subnet of a run's first cluster.
	firstNodeSubnet = 1
)

func ipAddress(subnet, number int) netip.Addr {
	return netip.AddrFrom4([4]byte{127, 77, byte(subnet), byte(number)})
}

// Cluster is a set of machines for the nodes of one cluster.
type Cluster struct {
	// Name is the name of the cluster, and Plan has its size and settings.
	Name string
	Plan *plan.Plan
	// Nodes has node i at index i-1, including the spare nodes.
	Nodes []*Node
	// Configure holds functions that change the configuration of a node before each start. Append
	// to it before the nodes start.
	Configure []func(*Node, *server.Config)
	// PKI has the certificates. It is nil if the cluster is insecure.
	PKI *PKI
	Run *Run
	// KeyspaceNames has the names of the keyspaces that the nodes serve.
	KeyspaceNames []string

	// observe returns the observer of a process. It may be nil.
	observe func(*Process) node.Observer
}

// NewCluster adds the machines of a cluster to the run, with empty disks. No node is started. Only
// the links of the first cluster have faults. The run stops all nodes at its end.
func (r *Run) NewCluster(name string, p *plan.Plan) *Cluster {
	c := &Cluster{Name: name, Plan: p, Run: r}
	if r.Variant.TLS {
		c.PKI = newPKI(r, name)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	subnet := firstNodeSubnet + len(r.clusters)
	r.clusters = append(r.clusters, c)
	for number := 1; number <= p.Machines(); number++ {
		n := &Node{
			Number: number, Disk: memfs.NewDisk(netsim.Derive(r.Plan.Seed, "inprocess/disk", uint64(subnet), uint64(number))),
			Cluster: c, IP: ipAddress(subnet, number), clock: clock{since: time.Now()},
		}
		n.Disk.AddHook(syncLatency(&p.Disk))
		r.Net.Start(n.IP).Kill() // the machine is on, and refuses connections
		c.Nodes = append(c.Nodes, n)
	}
	return c
}

// Node returns the node with a number, from 1.
func (c *Cluster) Node(number int) *Node { return c.Nodes[number-1] }

// Endpoints returns the addresses that clients are given. A client of a sharded cluster learns of
// later members from the routing table. In an unsharded cluster it needs the spare nodes too, which
// may replace all initial members.
func (c *Cluster) Endpoints() (addresses []string) {
	nodes := c.Nodes
	if c.Plan.Sharded() {
		nodes = nodes[:c.Plan.Nodes]
	}
	for _, n := range nodes {
		addresses = append(addresses, n.Address())
	}
	return addresses
}

// Each calls do for all nodes at once, and waits for the calls.
func (c *Cluster) Each(do func(*Node)) {
	var wg sync.WaitGroup
	for _, n := range c.Nodes {
		wg.Go(func() { do(n) })
	}
	wg.Wait()
}

// Statuses returns the status of each node that responds, without using the network.
func (c *Cluster) Statuses() (all []*kvpb.NodeStatus) {
	for _, n := range c.Nodes {
		if st := n.Status(); st != nil {
			all = append(all, st)
		}
	}
	return all
}

// Leader returns the node that leads a group in the highest term, or nil.
func (c *Cluster) Leader(group uint64) *Node {
	if st, _ := scenario.LeaderOf(c.Statuses(), group); st != nil {
		return c.Node(int(st.Node))
	}
	return nil
}

// FirstLeader returns the leader of the first group, which takes the requests of operators, or nil.
func (c *Cluster) FirstLeader() *Node { return c.Leader(c.Groups()[0]) }

// Groups returns the Raft groups of the cluster.
func (c *Cluster) Groups() (groups []uint64) {
	for _, id := range cluster.GroupsOf(c.Plan) {
		groups = append(groups, uint64(id))
	}
	return groups
}

// ReplicaOf returns the status of a node's replica of a group, or nil.
func ReplicaOf(st *kvpb.NodeStatus, group uint64) *kvpb.GroupStatus {
	for _, g := range st.Groups {
		if g.Group == group && g.Replica != 0 {
			return g
		}
	}
	return nil
}

func (n *Node) String() string {
	if n.Cluster.Name != ClusterName {
		return fmt.Sprintf("node %d of %s", n.Number, n.Cluster.Name)
	}
	return fmt.Sprintf("node %d", n.Number)
}

// DependentNodes returns the running members that are not the only voter of any group. A removed
// node may still count itself as a voter, but it has no leader.
func (c *Cluster) DependentNodes() (nodes []*Node) {
	for _, st := range c.Statuses() {
		alone := func(g *kvpb.GroupStatus) bool { return slices.Equal(g.Voters, []uint64{st.Node}) }
		member := func(g *kvpb.GroupStatus) bool { return g.LeaderNode != 0 && slices.Contains(g.Voters, st.Node) }
		if slices.ContainsFunc(st.Groups, member) && !slices.ContainsFunc(st.Groups, alone) {
			nodes = append(nodes, c.Node(int(st.Node)))
		}
	}
	return nodes
}

// Describe returns the state of each node and replica, to explain a violation of liveness.
func (c *Cluster) Describe() string {
	var b strings.Builder
	for _, n := range c.Nodes {
		st := n.Status()
		if st == nil {
			fmt.Fprintf(&b, "%v is down, or does not respond\n", n)
			continue
		}
		fmt.Fprintf(&b, "%v: level %d, table %d, %v %s %s %s %v\n", n, st.Level, st.TableVersion, st.Health, st.HealthReason, st.Refused, st.Failure, st.Problems)
		for _, g := range st.Groups {
			fmt.Fprintf(&b, "  group %d: %s in term %d, leader %d, voters %v, last %d, commit %d, applied %d\n",
				g.Group, g.Role, g.Term, g.LeaderNode, g.Voters, g.Last, g.Commit, g.Applied)
		}
	}
	return b.String()
}
