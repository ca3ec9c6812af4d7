package plan

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
)

// Limits that reject absurd plan files.
const (
	MaxNodes   = 9
	MaxSpares  = 4
	MaxClients = 64
	// maxPartitions keeps a run small.
	maxPartitions = 64
)

// Validate returns an error if the plan cannot be executed.
func (p *Plan) Validate() error {
	switch {
	case p.Version < oldestVersion || p.Version > Version:
		return fmt.Errorf("plan: format version %d, this program understands %d to %d", p.Version, oldestVersion, Version)
	case p.Nodes < 1 || p.Nodes > MaxNodes:
		return fmt.Errorf("plan: %d nodes, but the valid range is 1 to %d", p.Nodes, MaxNodes)
	case p.Spares < 0 || p.Spares > MaxSpares:
		return fmt.Errorf("plan: %d spare nodes, but the valid range is 0 to %d", p.Spares, MaxSpares)
	case p.Clients < 1 || p.Clients > MaxClients:
		return fmt.Errorf("plan: %d clients, but the valid range is 1 to %d", p.Clients, MaxClients)
	case p.HealAt < 0:
		return fmt.Errorf("plan: heal_at is negative")
	case p.Overtime < 0:
		return fmt.Errorf("plan: overtime is negative")
	case slices.ContainsFunc(p.Lulls, func(l Lull) bool { return l.At < 0 || l.For < 0 }):
		return fmt.Errorf("plan: the start or the length of a lull is negative")
	case min(p.Costs.LinkBytesPerSecond, p.Costs.ClientBytesPerSecond, p.Costs.DiskBytesPerSecond) < 0 || p.Costs.Record < 0:
		return fmt.Errorf("plan: costs must not be negative")
	}
	if err := p.Settings.check(); err != nil {
		return err
	}
	if err := p.Quirks.check(); err != nil {
		return err
	}
	if err := p.Limits.Validate(); err != nil {
		return fmt.Errorf("plan: %w", err)
	}
	if p.Sharded() {
		if err := p.Sharding.check(); err != nil {
			return err
		}
	}
	if err := p.checkWorkloads(); err != nil {
		return err
	}
	for i := range p.Faults {
		if err := p.checkFault(i); err != nil {
			return err
		}
	}
	if err := p.checkRestored(); err != nil {
		return err
	}
	if lost := p.Lost(); lost > 0 && lost > p.spare() {
		return fmt.Errorf("plan: %d of %d nodes do not come back or lose their disk: a majority, also of any partition, must not", lost, p.Nodes)
	}
	return nil
}

func (p *Plan) checkWorkloads() error {
	for w := range Workloads[Workload] {
		if s, ok := w.(section); ok {
			if err := s.validateItems(p); err != nil {
				return err
			}
		}
		if err := w.Validate(p); err != nil {
			return err
		}
	}
	return nil
}

// checkRestored validates the plan of the restored cluster.
func (p *Plan) checkRestored() error {
	switch r := p.Restored; {
	case r == nil:
		return nil
	case r.Restored != nil:
		return errRestoredTwice
	case r.Upgrade != nil:
		return errors.New("plan: a restored cluster must run the current program, without an upgrade")
	default:
		if err := r.Validate(); err != nil {
			return fmt.Errorf("plan: restored: %w", err)
		}
		return nil
	}
}

// Lost returns the maximum number of nodes that stay down or lose their data. A fault that targets
// the leader may hit any node.
func (p *Plan) Lost() int {
	lost := make(map[int]bool)
	leaders := 0
	for _, n := range p.StayDead {
		lost[n] = true
	}
	for i := range p.Faults {
		switch f := &p.Faults[i]; {
		case !f.Kind.Loses:
		case f.Leader:
			leaders++
		case len(f.Targets) > 0:
			lost[f.Targets[0]] = true
		}
	}
	return len(lost) + leaders
}

func (s *Sharding) check() error {
	switch {
	case s.Partitions < 1 || s.Partitions > maxPartitions:
		return fmt.Errorf("plan: %d partitions, but the valid range is 1 to %d", s.Partitions, maxPartitions)
	case s.Replicas < 1 || s.Replicas > MaxNodes:
		return fmt.Errorf("plan: %d replicas, but the valid range is 1 to %d", s.Replicas, MaxNodes)
	case s.ApplyLanes < 0 || s.ApplyLanes > env.ApplyLanes:
		return fmt.Errorf("plan: %d apply lanes, but the valid range is 0 to %d", s.ApplyLanes, env.ApplyLanes)
	case s.Busy < 0 || s.Busy > 1:
		return fmt.Errorf("plan: nodes are busy at a rate of %v, but the valid range is 0 to 1", s.Busy)
	case s.ReportEvery <= 0 || s.DeadAfter < 4*s.ReportEvery || s.FlapDamping < 0 || s.QuiesceAfter < 0 || s.GatherAfter < 0 || s.MaxMoves < 1:
		return fmt.Errorf("plan: sharding: report_every must be positive, dead_after at least four times that, max_moves at least 1, " +
			"and no time negative")
	}
	return nil
}

func (s *Settings) check() error {
	switch {
	case s.LeaseReads && s.NoCheckQuorum:
		return fmt.Errorf("plan: leases need check-quorum")
	case s.MaxClockDrift < 0 || s.MaxClockDrift > netsim.MaxDrift:
		return fmt.Errorf("plan: a clock drift of %d parts per million, but the valid range is 0 to %d", s.MaxClockDrift, netsim.MaxDrift)
	case s.ApplyDelay < 0:
		return fmt.Errorf("plan: apply_delay must not be negative")
	case s.CompactBytes < 0 || s.SnapshotChunkBytes < 0 || s.SnapshotWindow < 0:
		return fmt.Errorf("plan: compact_bytes, snapshot_chunk_bytes and snapshot_window must not be negative")
	}
	for i, priority := range s.Priorities {
		if priority < 0 || priority > 255 {
			return fmt.Errorf("plan: node %d has priority %d, but the valid range is 0 to 255", i+1, priority)
		}
	}
	return nil
}

func (p *Plan) checkFault(i int) error {
	f := &p.Faults[i]
	if f.Kind.kind == nil {
		return fmt.Errorf("plan: fault %d: its kind is not known", i)
	}
	if f.Concerned && f.During == "" {
		return fmt.Errorf("plan: fault %d sets concerned, but has no trigger in during", i)
	}
	if !f.During.valid() {
		return fmt.Errorf("plan: fault %d waits for %q, but the known triggers are %v", i, f.During, Triggers)
	}
	if f.At < 0 || f.For < 0 || i > 0 && f.At < p.Faults[i-1].At {
		return fmt.Errorf("plan: fault %d is out of order in time", i)
	}
	switch {
	case f.Kind.Changes() && f.Kind.Sharded != p.Sharded():
		return fmt.Errorf("plan: fault %d (%s) is not for this kind of cluster, with or without partitions", i, f.Kind)
	case f.Kind.Aim != AtNobody && len(f.Targets) == 0:
		return fmt.Errorf("plan: fault %d (%s) has no target", i, f.Kind)
	case f.Kind.Aim == AtPair && len(f.Targets) < 2:
		return fmt.Errorf("plan: fault %d (%s) needs the node to remove and the one to add", i, f.Kind)
	case f.Kind.Class == ClassClient && (f.Param < 1 || f.Param > int64(p.hittable(f.Kind))):
		return fmt.Errorf("plan: fault %d (%s): client %d is not one of 1 to %d", i, f.Kind, f.Param, p.hittable(f.Kind))
	}
	for _, t := range f.Targets {
		if t < 1 || t > p.Machines() {
			return fmt.Errorf("plan: fault %d: node %d is not one of 1 to %d", i, t, p.Machines())
		}
	}
	if f.Kind.check != nil {
		if err := f.Kind.check(f); err != nil {
			return fmt.Errorf("plan: fault %d (%s): %w", i, f.Kind, err)
		}
	}
	return nil
}

// hittable returns the number of clients that a fault kind can target.
func (p *Plan) hittable(kind FaultKind) int {
	if slices.Contains(ClientFaults, kind) {
		return p.AllClients()
	}
	return p.Clients
}

// positive requires a positive parameter.
func positive(f *Fault) error {
	if f.Param < 1 {
		return errors.New("needs a positive parameter: bytes a second, or microseconds")
	}
	return nil
}
