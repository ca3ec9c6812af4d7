package inprocess

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
)

// injectors have a function for each kind of fault that can be injected. The function begins the
// fault, waits for its end, and undoes it.
var injectors = []map[plan.FaultKind]func(*fault){processFaults, networkFaults, diskFaults, changes}

// Supports reports whether Execute can inject a kind of fault.
func Supports(kind plan.FaultKind) bool {
	return slices.ContainsFunc(injectors, func(table map[plan.FaultKind]func(*fault)) bool { return table[kind] != nil })
}

// nemesis has the state that the injectors share.
type nemesis struct {
	*Run
	links     *links
	operator  *Operator
	workloads *clients.Run
	healed    atomic.Bool
	// joined has the spare nodes of a sharded cluster that were started.
	joined sync.Map
}

// fault is a fault in progress.
type fault struct {
	*scenario.Fault
	*nemesis
	// node is the target, or nil.
	node *Node
}

// engine describes the run's cluster to package scenario.
func (n *nemesis) engine() scenario.Engine {
	e := scenario.Engine{
		Injectors: map[plan.FaultKind]scenario.Injector{}, Began: n.began, Scale: 1,
		Statuses: func(context.Context) []*kvpb.NodeStatus { return n.Cluster.Statuses() },
		Heal:     n.heal, Event: n.event, Logf: n.Logf,
	}
	for _, table := range injectors {
		for kind, inject := range table {
			e.Injectors[kind] = func(_ context.Context, begun *scenario.Fault) {
				f := &fault{Fault: begun, nemesis: n}
				if f.Target != 0 {
					f.node = n.Cluster.Node(f.Target)
				}
				inject(f)
			}
		}
	}
	return e
}

// revive starts a node if it is meant to run.
func (n *nemesis) revive(node *Node) {
	_, joined := n.joined.Load(node)
	if n.healed.Load() && slices.Contains(n.Plan.StayDead, node.Number) || n.Plan.Sharded() && node.Number > n.Plan.Nodes && !joined {
		return
	}
	_ = node.Start() // Start reports an error that no fault explains
}

// heal repairs the network, and stops the nodes that stay dead.
func (n *nemesis) heal(context.Context) {
	n.healed.Store(true)
	n.links.heal()
	for _, number := range n.Plan.StayDead {
		n.Cluster.Node(number).PowerLoss()
	}
}

// supervise restarts nodes until ctx ends. A node may find damage long after the fault.
func (n *nemesis) supervise(ctx context.Context) {
	for ok := ctx.Err() == nil; ok; ok = sleep.For(ctx, time.Second) {
		n.Cluster.Each(n.revive)
	}
}
