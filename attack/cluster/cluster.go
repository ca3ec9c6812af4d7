package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/attack/clock"
	"github.com/holdfastdb/holdfast/attack/disk"
	"github.com/holdfastdb/holdfast/attack/netswitch"
	"github.com/holdfastdb/holdfast/attack/process"
	"github.com/holdfastdb/holdfast/attack/relay"
)

// ErrDown is wrapped by the error for a fault that needs a running node, if the node is down. The
// node may have just exited by itself.
var ErrDown = errors.New("the node is not running")

var errClosed = errors.New("the cluster is closed")

// Cluster is a set of nodes. It is safe for concurrent use.
type Cluster struct {
	cfg   Config
	nodes []*node
	// relay carries the connections of clients in this process or on the host, and with Proxy also
	// those of the nodes. Otherwise packets connects the namespaces.
	relay   *relay.Net
	packets *netswitch.Switch
	// guests counts the programs that have had the address of a client.
	guests  atomic.Uint64
	janitor *process.Janitor
	senders senders
	// closing ends when Close is called, which interrupts the commands that still run.
	closing   context.Context
	interrupt context.CancelFunc
	closeOnce sync.Once
	closeErr  error

	// mu guards the fields below, and the fields of the nodes that say so.
	mu      sync.Mutex
	exits   []process.Exit
	crashes []Crash
	// restarts counts the later starts of all nodes, and rejoins those after which a node served.
	restarts, rejoins int
}

// node is one member of a Cluster.
type node struct {
	Layout
	program Program
	log     *process.Log
	// disk and clock are nil unless the configuration asks for them.
	disk  *disk.Disk
	clock *clock.Clock
	// numbers are the node's public ports on 127.0.0.1. There are none if the network is Hosts.
	numbers []uint16
	// tempDir is the node's TMPDIR. It is empty unless the node runs in namespaces.
	tempDir string

	// acting is held during each operation on the node.
	acting sync.Mutex
	starts int
	copies copies
	// reserved listens at the node's own addresses while the node is down, if the network is Proxy.
	reserved []net.Listener

	// starting is held from before the processes start until life is set.
	starting sync.RWMutex
	// The rest is guarded by Cluster.mu. life is nil while the node is down. wiped is set until the
	// node serves, corrupted until the next wipe, and diskBroken until the repair. If a call has
	// failed by then, diskFailed is set until the next power loss.
	life                                     *life
	wiped, corrupted, diskBroken, diskFailed bool
	// hasServed is set once the node has served a client.
	hasServed bool
}

// New creates the directories of the nodes and reserves their ports. It starts no node. An error
// from Config.Program is returned as it is.
func New(cfg Config) (*Cluster, error) {
	cfg.Network, cfg.PortRange = cmp.Or(cfg.Network, Namespaces), cmp.Or(cfg.PortRange, DefaultPorts)
	if err := cfg.check(); err != nil {
		return nil, err
	}
	var err error
	if cfg.Dir, err = filepath.Abs(cfg.Dir); err != nil {
		return nil, err
	}
	c := &Cluster{cfg: cfg}
	c.closing, c.interrupt = context.WithCancel(context.Background())
	c.relay = relay.New(c.sender)
	c.packets = netswitch.New(netswitch.Config{Nodes: cfg.Nodes, LoopbackOwner: c.loopbackOwner, Accepted: c.noteAccepted})
	if err := c.build(); err != nil {
		_ = c.Close(false) // Its failure would only hide the cause.
		return nil, err
	}
	return c, nil
}

// The limits keep the listeners on the host within the usual limit of open files.
const (
	maxNodes = 64
	maxPorts = 16
)

func (cfg *Config) check() error {
	switch {
	case cfg.Dir == "" || cfg.Program == nil:
		return errors.New("cluster: Dir and Program must be set")
	case cfg.Nodes < 1 || cfg.Nodes > maxNodes:
		return fmt.Errorf("a cluster has 1 to %d nodes, not %d", maxNodes, cfg.Nodes)
	case len(cfg.Ports) > maxPorts:
		return fmt.Errorf("a node has at most %d ports, not %d", maxPorts, len(cfg.Ports))
	case len(slices.Compact(slices.Sorted(slices.Values(cfg.Ports)))) < len(cfg.Ports):
		return fmt.Errorf("the names of the ports must differ: %q", cfg.Ports)
	case cfg.Machines != nil:
		return nil
	}
	if err := Check(cfg.Network, cfg.Nodes); err != nil || cfg.Disk == nil && !cfg.Clocks {
		return err
	}
	return CheckPower()
}

func (c *Cluster) build() (err error) {
	if err := os.MkdirAll(c.cfg.Dir, 0o755); err != nil {
		return err
	}
	var dirs []string
	for id := range uint64(c.cfg.Nodes) {
		n := &node{Layout: Layout{ID: id + 1, Dir: filepath.Join(c.cfg.Dir, fmt.Sprint("node", id+1)), Ports: map[string]Address{}}}
		// This fails if the directory exists, so the cluster only removes what it has created.
		if err := os.Mkdir(n.Dir, dataMode); err != nil {
			return err
		}
		c.nodes, dirs = append(c.nodes, n), append(dirs, n.Dir, disk.Scratch(n.Dir), copiesOf(n.Dir))
		if c.isolates() {
			if n.tempDir, err = makeTempDir(); err != nil {
				return err
			}
			dirs = append(dirs, n.tempDir)
		}
	}
	if c.cfg.Machines == nil {
		if c.janitor, err = process.NewJanitor(dirs...); err != nil {
			return err
		}
	}
	if err := c.assignAddresses(); err != nil {
		return err
	}
	for _, n := range c.nodes {
		if err := c.equip(n); err != nil {
			return err
		}
	}
	return nil
}

// isolates reports whether the nodes run in namespaces.
func (c *Cluster) isolates() bool { return c.cfg.Network != Proxy && c.cfg.Machines == nil }

// makeTempDir creates a directory for a node's temporary files. Servers name such files by their
// process IDs, which are the same in all namespaces. The directory is not in Config.Dir, whose path
// may be too long for a Unix socket.
func makeTempDir() (string, error) {
	parent, err := filepath.Abs(os.TempDir())
	if err != nil {
		return "", err
	}
	return os.MkdirTemp(parent, "attack-")
}

// equip gives a node its program, its log and its disk.
func (c *Cluster) equip(n *node) (err error) {
	if n.program, err = c.cfg.Program(n.ID, c.Layout()); err != nil {
		return err
	}
	if len(n.program.Start) == 0 {
		return fmt.Errorf("node %d has no command to start it", n.ID)
	}
	for name := range n.program.Files {
		if !filepath.IsLocal(name) {
			return fmt.Errorf("the file %q must be inside the node's directory: use a relative path without \"..\"", name)
		}
	}
	if n.log, err = process.CreateLog(n.Dir + ".log"); err != nil {
		return err
	}
	if c.cfg.Clocks {
		n.clock = new(clock.Clock)
	}
	if c.cfg.Disk != nil {
		options := *c.cfg.Disk
		options.Seed = options.Seed*maxNodes + n.ID
		options.Local = c.cfg.Machines != nil
		n.disk, err = disk.New(n.Dir, options)
	}
	return err
}

// Layout returns the directories and addresses of all nodes, in the order of their IDs.
func (c *Cluster) Layout() []Layout {
	layouts := make([]Layout, len(c.nodes))
	for i, n := range c.nodes {
		layouts[i] = n.Layout
		layouts[i].Ports = maps.Clone(n.Ports)
	}
	return layouts
}

// Members returns the IDs of all nodes.
func (c *Cluster) Members() []uint64 {
	ids := make([]uint64, len(c.nodes))
	for i, n := range c.nodes {
		ids[i] = n.ID
	}
	return ids
}

// Running returns the IDs of the nodes whose processes exist, paused or not.
func (c *Cluster) Running() []uint64 {
	return slices.DeleteFunc(c.Members(), func(id uint64) bool { return c.lifeOf(c.nodes[id-1]) == nil })
}

// Exits returns the nodes that have ended by themselves so far (CLUSTER-4).
func (c *Cluster) Exits() []process.Exit {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.exits)
}

// Output returns the last lines of a node's log.
func (c *Cluster) Output(id uint64) string {
	n, err := c.node(id)
	if err != nil {
		return ""
	}
	return n.log.Tail()
}

// OutputBetween returns the last lines that a node has printed between two times.
func (c *Cluster) OutputBetween(id uint64, from, to time.Time) string {
	return c.nodes[id-1].log.Between(from, to)
}

func (c *Cluster) node(id uint64) (*node, error) {
	if id < 1 || id > uint64(len(c.nodes)) {
		return nil, fmt.Errorf("there is no node %d; the IDs are 1 to %d", id, len(c.nodes))
	}
	return c.nodes[id-1], nil
}

// act performs an operation on a node, while no other is in progress.
func (c *Cluster) act(id uint64, doing string, operation func(*node) error) error {
	n, err := c.node(id)
	if err != nil {
		return err
	}
	n.acting.Lock()
	defer n.acting.Unlock()
	if c.closing.Err() != nil {
		return errClosed
	}
	if err := operation(n); err != nil {
		return fmt.Errorf("%s node %d: %w", doing, id, err)
	}
	return nil
}

// Close ends all processes and connections. It removes the data directories and their copies unless
// keepData is set, and always keeps the logs. Further calls do nothing.
func (c *Cluster) Close(keepData bool) error {
	c.closeOnce.Do(func() {
		c.interrupt()
		errs := make([]error, len(c.nodes))
		var all sync.WaitGroup
		for i, n := range c.nodes {
			all.Go(func() { errs[i] = c.closeNode(n) })
		}
		all.Wait()
		c.relay.Close()
		c.packets.Close()
		if !keepData {
			for _, n := range c.nodes {
				errs = append(errs, removeTree(n.Dir), removeTree(copiesOf(n.Dir)))
			}
		}
		if c.janitor != nil {
			c.janitor.Dismiss()
		}
		c.closeErr = errors.Join(errs...)
	})
	return c.closeErr
}

func (c *Cluster) closeNode(n *node) error {
	n.acting.Lock()
	defer n.acting.Unlock()
	err := c.kill(n, "the end of the run")
	if errors.Is(err, ErrDown) {
		err = nil
	}
	n.releasePorts()
	if n.disk != nil {
		n.disk.Close()
	}
	if n.log != nil {
		err = errors.Join(err, n.log.Close())
	}
	if n.tempDir != "" {
		err = errors.Join(err, removeTree(n.tempDir))
	}
	return err
}
