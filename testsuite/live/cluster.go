package live

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/attack/clock"
	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
)

// ClusterConfig describes a cluster.
type ClusterConfig struct {
	// Binary is the holdfast program.
	Binary string
	// Dir holds data directories and logs; it exists.
	Dir string
	// Name is the cluster's name.
	Name string
	// Nodes is the number of nodes, with ids from 1. InitialMembers is how many of them bootstrap
	// the cluster (0: all); the others can be added (Cluster.Grow).
	Nodes, InitialMembers int
	// Partitions is the number of partitions; 0 is an unsharded cluster, whose members are changed
	// by hand.
	Partitions int
	// TLSDir has an operator's certificate. Nodes that do not use TLS are asked without it.
	TLSDir string
	// Flags are further flags of every `holdfast server`.
	Flags []string
	// Proxied puts a proxy in front of each node, at the address that clients and the other nodes
	// know (Cluster.Net).
	Proxied bool
	// Redis gives each node a port for Redis clients, without a proxy.
	Redis bool
	// PowerLoss tracks the writes and syncs of the nodes, if the machine permits that, so that they
	// can lose power (Fleet.LosePower).
	PowerLoss bool
	// Seed chooses what power losses leave.
	Seed uint64
	// Clocks lets the wall clocks of the nodes be shifted, if the machine permits that.
	Clocks bool
	// Command is the program of a node, with its arguments; nil is `holdfast server` of Binary.
	Command func(c *Cluster, id uint64) (binary string, args []string)
}

// Cluster is a number of `holdfast server` processes on loopback ports. It is safe for concurrent
// use, but a node must not be started and ended at the same time.
type Cluster struct {
	cfg    ClusterConfig
	nodes  []*node
	net    *relay.Net
	course *target.Course
	open   dial.Func
	// untracked is the reason why the nodes cannot lose power, or nil.
	untracked error
	ports     testport.Pool

	// acts serializes the starts of nodes and the faults of a Fleet. A node that was killed is then
	// not taken for crashed, and no node starts while its disk is rolled back (PROC-5).
	acts sync.Mutex
	mu   sync.Mutex
}

// node is one member, running or not.
type node struct {
	id uint64
	// address is where it listens, public where others find it: at its proxy, if it has one.
	address string
	public  string
	// redis is where it serves Redis clients, or "".
	redis string
	data  string
	log   string
	// disk tracks the data directory; it is nil if the node cannot lose power.
	disk *disk.Disk
	// clock is nil if the node's clock cannot be shifted.
	clock *clock.Clock

	// The rest is guarded by Cluster.mu. proc is nil while the node is down.
	proc   *instance
	paused bool
	starts int
	// diskBroken is set from a disk error until the repair, and diskFailed until the power loss after
	// that. The node may stop meanwhile. lastExcused is the start that this power loss has ended.
	diskBroken, diskFailed bool
	lastExcused            int
	// outside: it is no member. wiped: its disk was emptied, and it has no new replica yet. replica
	// is the newest id that its replica had.
	outside, wiped bool
	replica        uint64
	// everWiped stays set once the node has rejoined.
	everWiped bool
}

// NewCluster reserves the ports of a cluster and starts nothing.
func NewCluster(cfg ClusterConfig) (*Cluster, error) {
	if cfg.InitialMembers == 0 {
		cfg.InitialMembers = cfg.Nodes
	}
	c := &Cluster{cfg: cfg, course: target.NewCourse()}
	if cfg.TLSDir != "" {
		credentials, err := secure.Load(cfg.TLSDir, nil)
		if err != nil {
			return nil, err
		}
		c.open = (&dial.Secure{Credentials: credentials, Optional: true}).Open(nil, 0, dial.DeadAfter)
	}
	c.net = relay.New(relay.Owners(c.pids))
	for id := range uint64(cfg.Nodes) {
		n := &node{
			id: id + 1, outside: id >= uint64(cfg.InitialMembers),
			data: filepath.Join(cfg.Dir, fmt.Sprintf("node%d", id+1)),
			log:  filepath.Join(cfg.Dir, fmt.Sprintf("node%d.log", id+1)),
		}
		c.nodes = append(c.nodes, n)
		if err := c.reservePorts(n); err != nil {
			return nil, errors.Join(fmt.Errorf("live: node %d: %w", n.id, err), c.Close())
		}
	}
	if err := c.trackDisks(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// reservePorts chooses the addresses of a node, and puts its proxy in front of it.
func (c *Cluster) reservePorts(n *node) (err error) {
	if n.address, err = c.ports.Address(); err != nil {
		return err
	}
	n.public = n.address
	if c.cfg.Proxied {
		l, err := c.ports.Listen()
		if err != nil {
			return err
		}
		n.public = l.Addr().String()
		c.net.Front(n.id, l, n.address)
	}
	if c.cfg.Redis {
		n.redis, err = c.ports.Address()
	}
	return err
}

// Net is the network between the nodes, if they are proxied.
func (c *Cluster) Net() *relay.Net { return c.net }

// Course has the states of the processes and their nodes.
func (c *Cluster) Course() *target.Course { return c.course }

// pids are the nodes that run, by process id.
func (c *Cluster) pids() map[int]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := make(map[int]uint64)
	for _, n := range c.nodes {
		if n.proc != nil {
			out[n.proc.PID()] = n.id
		}
	}
	return out
}

func (c *Cluster) node(id uint64) *node {
	if id < 1 || id > uint64(len(c.nodes)) {
		panic(fmt.Sprintf("live: there is no node %d", id))
	}
	return c.nodes[id-1]
}

// Addresses returns the addresses of all nodes, members or not, in the order of their ids. For a
// node with a proxy, that is the proxy's address.
func (c *Cluster) Addresses() []string {
	var out []string
	for _, n := range c.nodes {
		out = append(out, n.public)
	}
	return out
}

// Listen is where a node listens, behind its proxy.
func (c *Cluster) Listen(id uint64) string { return c.node(id).address }

// Data is a node's data directory.
func (c *Cluster) Data(id uint64) string { return c.node(id).data }

// Args are the arguments that a node is started with.
func (c *Cluster) Args(id uint64, flags ...string) []string {
	n := c.node(id)
	var peers []string
	for _, m := range c.nodes[:c.cfg.InitialMembers] {
		peers = append(peers, fmt.Sprintf("%d=%s", m.id, m.public))
	}
	args := []string{
		"server", "--id", fmt.Sprint(id), "--cluster", c.cfg.Name, "--data", n.data, "--partitions", fmt.Sprint(c.cfg.Partitions),
	}
	switch {
	case id <= uint64(c.cfg.InitialMembers):
		args = append(args, "--peers", strings.Join(peers, ","))
	case c.cfg.Proxied:
		args = append(args, "--peers", fmt.Sprintf("%d=%s", id, n.public))
	}
	if id > uint64(c.cfg.InitialMembers) || c.cfg.Proxied {
		args = append(args, "--listen", n.address)
	}
	if n.redis != "" {
		args = append(args, "--redis-listen", n.redis)
	}
	if n.wiped {
		args = append(args, "--rejoin")
		if id > uint64(c.cfg.InitialMembers) {
			args = append(args, "--join", c.endpointsLocked())
		}
	}
	return append(append(args, c.cfg.Flags...), flags...)
}

// Close kills what still runs and frees the ports.
func (c *Cluster) Close() error {
	var errs []error
	c.net.Close()
	for _, n := range c.nodes {
		errs = append(errs, c.kill(n.id))
		if n.disk != nil {
			n.disk.Close()
		}
	}
	c.ports.Close()
	return errors.Join(errs...)
}

// Status asks a node for its status; a node that does not run is an error.
func (c *Cluster) Status(ctx context.Context, id uint64) (*kvpb.NodeStatus, error) {
	s, _, err := c.ask(ctx, id)
	return s, err
}

// ask also returns which start of the node answered.
func (c *Cluster) ask(ctx context.Context, id uint64) (*kvpb.NodeStatus, int, error) {
	return callNode(ctx, c, id, "status of", kvpb.ClusterClient.Status)
}

// clusterMethod is a unary method of kvpb.ClusterClient.
type clusterMethod[In, Out any] func(kvpb.ClusterClient, context.Context, *In, ...grpc.CallOption) (*Out, error)

// callNode sends an empty request to a running node, and also returns the number of its start.
func callNode[In, Out any](ctx context.Context, c *Cluster, id uint64, what string, method clusterMethod[In, Out]) (*Out, int, error) {
	n := c.node(id)
	c.mu.Lock()
	proc, paused, start := n.proc, n.paused, n.starts
	c.mu.Unlock()
	if proc == nil || paused {
		return nil, start, fmt.Errorf("live: node %d does not run", id)
	}
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	out, err := method(kvpb.NewClusterClient(proc.conn), ctx, new(In))
	if err != nil {
		return nil, start, fmt.Errorf("live: %s node %d: %w", what, id, err)
	}
	return out, start, nil
}
