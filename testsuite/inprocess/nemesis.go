package inprocess

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// injectors has a function for each kind of fault that can be injected. The function begins the
// fault, waits for its end, and undoes it.
var injectors = map[plan.FaultKind]func(*fault){}

func init() {
	for _, table := range []map[plan.FaultKind]func(*fault){processFaults, networkFaults, diskFaults, changes} {
		maps.Copy(injectors, table)
	}
}

func supported(kind plan.FaultKind) bool { return injectors[kind] != nil }

// nemesis injects the faults of a plan, each in a goroutine of its own.
type nemesis struct {
	*Run
	links     *links
	operator  *operator
	atlas     *atlas
	workloads *clients.Run
	// begun and active count faults, and changed counts the effects of changes.
	begun, active, changed atomic.Int64
	healed                 atomic.Bool
	// joined has the spare nodes of a sharded cluster that were started.
	joined sync.Map
	// repeating has the counters for which a fault is repeated if necessary.
	repeating sync.Map
}

func newNemesis(r *Run) *nemesis {
	return &nemesis{Run: r, links: newLinks(r), operator: newOperator(r), atlas: newAtlas(r.Plan)}
}

// fault is a fault in progress.
type fault struct {
	*plan.Fault
	*nemesis
	// node is the target, or nil.
	node *Node
	// attack ends at the time of healing, and lasts when the fault is over.
	attack, lasts context.Context
	effects       atomic.Int64
}

// wait returns when the fault is over.
func (f *fault) wait() { <-f.lasts.Done() }

// hit counts an effect if there was one.
func (f *fault) hit(tookEffect bool) {
	if tookEffect {
		f.effects.Add(1)
	}
	if tookEffect && f.Kind.Changes() {
		f.changed.Add(1)
	}
}

// attack injects the faults until the context attack ends. If no change of members or nodes has
// taken effect by then, the changes get the plan's overtime.
func (n *nemesis) attack(run, attack context.Context, workloads *clients.Run) {
	n.workloads = workloads
	overtime, endOvertime := context.WithCancel(run)
	var wg sync.WaitGroup
	var injected []plan.Fault
	changes := false
	for i := range n.Plan.Faults {
		switch f := &n.Plan.Faults[i]; {
		case !supported(f.Kind):
			n.Skip(fmt.Sprintf("faults of kind %s", f.Kind))
		case f.At >= n.Plan.HealAt:
		case f.Kind.Changes():
			injected, changes = append(injected, *f), true
			wg.Go(func() { n.inject(overtime, f) })
		default:
			injected = append(injected, *f)
			wg.Go(func() { n.injectUntilEffect(attack, f) })
		}
	}
	n.mu.Lock()
	n.found.Requirements = append(n.found.Requirements, plan.Requirements(injected, &n.found.Evidence)...)
	n.mu.Unlock()
	<-attack.Done()
	for changes && n.changed.Load() == 0 && n.active.Load() > 0 && n.Now() < n.Plan.HealAt+n.Plan.Overtime {
		if !sleep.For(run, n.Plan.Settings.ElectionTimeout) {
			break
		}
	}
	endOvertime()
	wg.Wait()
}

// injectUntilEffect injects a fault, and repeats it while no fault of its kind has taken effect.
func (n *nemesis) injectUntilEffect(ctx context.Context, f *plan.Fault) {
	hit := n.inject(ctx, f)
	counter := f.Kind.RequiredCounter()
	if _, other := n.repeating.LoadOrStore(counter, true); other || n.Plan.Overtime == 0 || f.Kind == plan.HangDisk {
		return
	}
	for earlier := 0; n.counted(counter) == 0 && sleep.For(ctx, n.Plan.Settings.Heartbeat); earlier++ {
		var wg sync.WaitGroup
		for _, again := range n.Plan.Repeat(f, hit, earlier, n.Now()) {
			wg.Go(func() { n.inject(ctx, &again) })
		}
		wg.Wait()
	}
}

// inject injects one fault when its time has come, and returns the number of its target, or 0.
func (n *nemesis) inject(ctx context.Context, planned *plan.Fault) (hit int) {
	if !sleep.For(ctx, planned.At-n.Now()) {
		return 0
	}
	f := &fault{Fault: planned, nemesis: n, node: n.aim(ctx, planned), attack: ctx}
	if ctx.Err() != nil || f.Kind.Loses && !n.atlas.lose(f.node.Number) {
		return 0
	}
	var cancel context.CancelFunc
	f.lasts, cancel = context.WithTimeout(ctx, f.For)
	defer cancel()
	number, kind := int(n.begun.Add(1)), events.Fault
	if f.Kind.Changes() {
		kind = events.Change
	}
	n.Logf("FAULT %d: %s", number, f.Describe(f.target()))
	n.event(events.Event{Kind: kind, Fault: number, Name: f.Kind.Name, Targets: f.Hits(f.target())})
	n.active.Add(1)
	injectors[f.Kind](f)
	n.active.Add(-1)
	effects := f.effects.Load()
	n.Logf("FAULT %d (%s) is over, effects: %d", number, f.Kind, effects)
	n.event(events.Event{Kind: events.FaultEnd, Fault: number, Name: f.Kind.Name, Count: uint64(effects)})
	switch {
	case effects > 0:
		n.Count(f.Kind.Counter(), 1)
		if group := f.Kind.Group(); group != "" {
			n.Count(group, 1)
		}
	case f.Kind.Loses && f.Kind != plan.HangDisk:
		n.atlas.spare(f.node.Number)
	}
	return f.target()
}

// target returns the number of the target, or 0.
func (f *fault) target() int {
	if f.node == nil {
		return 0
	}
	return f.node.Number
}

// maxTriggerTimeouts is how many election timeouts a fault waits for its trigger at most. It never
// waits for more than half of the time until healing.
const maxTriggerTimeouts = 10

// aim waits for the trigger of a fault, and returns its target.
func (n *nemesis) aim(ctx context.Context, f *plan.Fault) *Node {
	timeout := n.Plan.Settings.ElectionTimeout
	for until := f.At + min(maxTriggerTimeouts*timeout, (n.Plan.HealAt-f.At)/2); f.During != "" && n.Now() < until; {
		if concerned := triggered(n.Cluster.Statuses(), f.During); concerned != 0 {
			n.Count("faults in a chosen moment", 1)
			if f.Concerned {
				return n.Cluster.Node(int(concerned))
			}
			break
		}
		if !sleep.For(ctx, timeout/10) {
			break
		}
	}
	if len(f.Targets) == 0 {
		return nil
	}
	if groups := n.Cluster.Groups(); f.Leader {
		if leader := n.Cluster.Leader(groups[int(f.At/time.Microsecond)%len(groups)]); leader != nil {
			return leader
		}
	}
	return n.Cluster.Node(n.Plan.Present(f, f.Targets[0]))
}

// triggered returns the node that a trigger is about if any group is in that state, and 0
// otherwise.
func triggered(statuses []*kvpb.NodeStatus, trigger plan.Trigger) uint64 {
	for _, st := range statuses {
		for _, g := range st.Groups {
			switch {
			case trigger == plan.DuringElection && (g.Role == raft.Candidate.String() || g.Role == raft.PreCandidate.String()),
				trigger == plan.DuringChange && (g.Joint || slices.ContainsFunc(g.Configuration, (*kvpb.GroupMember).GetPromote)),
				trigger == plan.DuringSnapshot && len(g.Snapshots) > 0:
				return st.Node
			case trigger == plan.DuringTransfer && g.TransferringTo != 0:
				return g.TransferringTo
			}
		}
	}
	return 0
}

func (n *nemesis) underFault() bool { return n.active.Load() > 0 }

// revive starts a node if it is meant to run.
func (n *nemesis) revive(node *Node) {
	_, joined := n.joined.Load(node)
	if n.healed.Load() && slices.Contains(n.Plan.StayDead, node.Number) || n.Plan.Sharded() && node.Number > n.Plan.Nodes && !joined {
		return
	}
	_ = node.Start() // Start reports an error that no fault explains
}

// heal repairs the network, and starts all nodes except those that stay dead.
func (n *nemesis) heal() {
	n.healed.Store(true)
	n.Logf("HEALED")
	n.event(events.Event{Kind: events.Healed})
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

func (n *nemesis) close() { n.operator.close() }
