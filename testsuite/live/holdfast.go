package live

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/live/target"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Holdfast is the adapter of this store: target.Store, target.Changer and target.Observer over a
// Cluster.
type Holdfast struct {
	*Fleet
	initialMembers []uint64

	mu    sync.Mutex
	watch *Watch
}

var (
	_ target.Store    = (*Holdfast)(nil)
	_ target.Changer  = (*Holdfast)(nil)
	_ target.Observer = (*Holdfast)(nil)
)

// Minimum settings of real processes: what `holdfast server` accepts, and what a slow machine does
// not exceed.
const (
	leastCompact   = 64 << 10
	leastDeadAfter = 4 * time.Second
)

// NewHoldfast is the cluster of a plan, with its times multiplied by scale. No node runs yet.
func NewHoldfast(binary, dir string, p *plan.Plan, scale float64) (*Holdfast, error) {
	times := func(d time.Duration) time.Duration { return time.Duration(float64(d) * scale).Round(time.Millisecond) }
	s := &p.Settings
	flags := []string{
		"--heartbeat", times(s.Heartbeat).String(), "--election-timeout", times(s.ElectionTimeout).String(),
		"--max-clock-drift", fmt.Sprint(s.MaxClockDrift), fmt.Sprintf("--lease-reads=%v", s.LeaseReads),
	}
	if s.CompactBytes > 0 {
		flags = append(flags, "--compact-size", fmt.Sprint(max(s.CompactBytes, leastCompact)))
	}
	cfg := ClusterConfig{Binary: binary, Dir: dir, Name: "attacked", Nodes: p.Machines(), InitialMembers: p.Nodes, Redis: true}
	if p.Sharded() {
		cfg.Partitions = p.Sharding.Partitions
		flags = append(flags, "--replicas", fmt.Sprint(p.Sharding.Replicas), "--dead-after", max(times(p.Sharding.DeadAfter), leastDeadAfter).String())
	}
	cfg.Flags = flags
	// Tracking slows down each write to a socket too, so only plans that need it pay for it.
	has := func(kinds ...plan.FaultKind) bool {
		return slices.ContainsFunc(p.Faults, func(f plan.Fault) bool { return slices.Contains(kinds, f.Kind) })
	}
	cfg.PowerLoss = has(plan.PowerLoss, plan.Blackout, plan.FailDisk, plan.FullDisk, plan.SlowDisk, plan.StallDisk, plan.HangDisk)
	cfg.Seed = p.Seed
	cfg.Clocks = has(plan.ClockOffset, plan.ClockStrobe)
	fleet, err := NewFleet(cfg)
	if err != nil {
		return nil, err
	}
	return &Holdfast{Fleet: fleet, initialMembers: fleet.Ids()}, nil
}

// Name implements target.Store.
func (h *Holdfast) Name() string { return "holdfast" }

// Begin implements target.Store.
func (h *Holdfast) Begin(ctx context.Context) error {
	if err := h.StartAll(ctx, h.initialMembers...); err != nil {
		return err
	}
	if h.cfg.Partitions > 0 {
		err := await(ctx, "all partitions to be created", func() (bool, error) {
			_, p, err := h.driver(ctx)
			return err == nil && len(p.Groups) == int(p.Partitions)+1, err
		})
		if err != nil {
			return err
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.watch = NewWatch(h.Cluster)
	return nil
}

// Start implements target.Store. A node that joined later may have been killed before it had data,
// and needs --join again.
func (h *Holdfast) Start(_ context.Context, id uint64) error {
	if id > uint64(len(h.initialMembers)) {
		return h.Launch(id, "--join", h.endpoints())
	}
	return h.Launch(id)
}

// Leader implements target.Store: the node that leads most groups, as far as the nodes answer.
func (h *Holdfast) Leader(ctx context.Context) (leader uint64) {
	most := 0
	for _, id := range h.Up() {
		s, err := h.Status(ctx, id)
		if err != nil {
			continue
		}
		leads := 0
		for _, g := range s.Groups {
			if g.Role == roleLeader {
				leads++
			}
		}
		if leads > most {
			leader, most = id, leads
		}
	}
	return leader
}

// Observed implements target.Observer.
func (h *Holdfast) Observed() verdict.Case {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.watch == nil {
		return verdict.Case{}
	}
	observed := h.watch.Case()
	observed.Violations = append(observed.Violations, h.dataSetAside()...)
	return observed
}

// Said implements target.Observer.
func (h *Holdfast) Said() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.watch == nil {
		return nil
	}
	return h.watch.Said()
}

// Close implements target.Store.
func (h *Holdfast) Close() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.watch != nil {
		h.watch.Close()
		h.watch = nil
	}
	return h.Cluster.Close()
}

// Client implements target.Store.
func (h *Holdfast) Client(ctx context.Context, number int, timeouts target.Patience) (target.Client, error) {
	c, err := connect(ctx, h.Addresses()[:len(h.initialMembers)], number, client.Config{
		Seed: uint64(number) + 1, RequestTimeout: timeouts.Operation, AttemptTimeout: timeouts.Attempt,
	})
	return holdfastClient{c, timeouts}, err
}

// Changes implements target.Changer.
func (h *Holdfast) Changes(kind plan.FaultKind) bool {
	return kind == plan.Wipe || kind.Changes() && kind != plan.Replace
}

// Change implements target.Changer by the commands of operators.
func (h *Holdfast) Change(ctx context.Context, f *plan.Fault, id uint64) (undo func(context.Context) error, err error) {
	node := fmt.Sprint(id)
	switch f.Kind {
	case plan.AddNode:
		return nil, errors.Join(h.Grow(ctx), h.abandon())
	case plan.Join:
		return nil, h.enlist(ctx, id)
	case plan.RemoveNode, plan.Retire:
		return nil, h.expel(ctx, id)
	case plan.Promote:
		return nil, h.operate(ctx, "promote", node)
	case plan.Demote:
		return nil, h.operate(ctx, "demote", node)
	case plan.TransferLeader:
		if f.Param == 1 {
			return nil, h.operate(ctx, "transfer-leader")
		}
		return nil, h.operate(ctx, "transfer-leader", node)
	case plan.Reweight:
		return nil, h.operate(ctx, "weight", node, fmt.Sprint(f.Param))
	case plan.Rezone:
		return nil, h.operate(ctx, "zone", node, fmt.Sprintf("z%d", f.Param))
	case plan.SetReplicas:
		return nil, h.operate(ctx, "replicas", fmt.Sprint(f.Param), "--force", "--no-wait")
	case plan.Drain:
		if f.Param == 1 {
			undo = func(ctx context.Context) error { return h.operate(ctx, "undrain", node) }
		}
		return undo, h.operate(ctx, "drain", node, "--no-wait")
	}
	return nil, fmt.Errorf("live: %s is not a change that can be made", f.Kind)
}

// enlist is Enlist, and ends the process if that fails.
func (h *Holdfast) enlist(ctx context.Context, id uint64) error {
	if slices.Contains(h.Ids(), id) {
		return fmt.Errorf("live: node %d is a member", id)
	}
	return errors.Join(h.Enlist(ctx, id), h.abandon())
}

// abandon ends the processes of nodes that did not become members; the next attempt restarts them.
func (h *Holdfast) abandon() error {
	h.acts.Lock()
	defer h.acts.Unlock()
	var errs []error
	for _, id := range h.those(func(n *node) bool { return n.outside && n.proc != nil }) {
		errs = append(errs, h.kill(id))
	}
	return errors.Join(errs...)
}

// expel removes a member, which may be down, and ends its process.
func (h *Holdfast) expel(ctx context.Context, id uint64) error {
	if err := h.Remove(ctx, id); err != nil || h.process(id) == nil {
		return err
	}
	return h.Kill(ctx, id)
}

// Wipe implements target.Changer.
func (h *Holdfast) Wipe(ctx context.Context, id uint64) error {
	// The node may have just restarted, and must report the replica that it is about to lose.
	starting, cancel := context.WithTimeout(ctx, operatorTime)
	defer cancel()
	if err := h.answers(starting, id); err != nil {
		return err
	}
	h.acts.Lock()
	defer h.acts.Unlock()
	h.bury()
	return h.Cluster.Wipe(ctx, id)
}

// Rejoined implements target.Changer: the node has a replica again, under another id than before.
func (h *Holdfast) Rejoined(ctx context.Context, id uint64) error {
	return await(ctx, fmt.Sprintf("node %d to have a new replica", id), func() (bool, error) {
		s, err := h.Status(ctx, id)
		if err != nil {
			return false, err
		}
		h.Cluster.mu.Lock()
		defer h.Cluster.mu.Unlock()
		n := h.node(id)
		g := theGroup(s)
		if g == nil || g.Replica == n.replica || g.Applied == 0 {
			return false, errors.New("its replica is the old one, or it has none")
		}
		n.wiped = false
		return true, nil
	})
}
