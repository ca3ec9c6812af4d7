package plan

import (
	"fmt"
	"slices"
)

// Clone returns a deep copy.
func (p *Plan) Clone() *Plan {
	c := *p
	c.Settings.Priorities = slices.Clone(p.Settings.Priorities)
	c.Lulls = slices.Clone(p.Lulls)
	c.StayDead = slices.Clone(p.StayDead)
	c.Operations = slices.Clone(p.Operations)
	for i := range c.Operations {
		c.Operations[i].Also = slices.Clone(c.Operations[i].Also)
	}
	for s := range Workloads[section] {
		s.cloneItems(&c)
	}
	c.Faults = slices.Clone(p.Faults)
	for i := range c.Faults {
		c.Faults[i].Targets = slices.Clone(c.Faults[i].Targets)
	}
	if p.Sharded() {
		h := *p.Sharding
		h.Weights, h.Zones = slices.Clone(h.Weights), slices.Clone(h.Zones)
		c.Sharding = &h
	}
	if p.Restored != nil {
		c.Restored = p.Restored.Clone()
	}
	return &c
}

// Fair returns an error if the plan demands more than Draw ever does, so that a correct cluster may
// fail it. Plans that are derived from other plans must be fair.
func (p *Plan) Fair() error {
	for i := range p.Faults {
		if err := p.fairFault(&p.Faults[i]); err != nil {
			return fmt.Errorf("plan: fault %d (%s): %w", i, p.Faults[i].Kind, err)
		}
	}
	for i := range p.Operations {
		if p.Operations[i].At > p.HealAt {
			return fmt.Errorf("plan: operation %d comes after healing", i)
		}
	}
	for s := range Workloads[section] {
		if err := s.checkFair(p); err != nil {
			return err
		}
	}
	s := &p.Settings
	if s.ElectionTimeout < 2*s.Heartbeat || s.AttemptTimeout < s.ElectionTimeout {
		return fmt.Errorf("plan: the election timeout must be at least two heartbeats, and the attempt timeout at least one election timeout")
	}
	if p.Restored != nil {
		if err := p.Restored.Fair(); err != nil {
			return fmt.Errorf("plan: restored: %w", err)
		}
	}
	if p.Sharded() {
		return p.fairSharding()
	}
	return nil
}

func (p *Plan) fairFault(f *Fault) error {
	switch {
	case p.Nodes < f.Kind.nodes:
		return fmt.Errorf("needs %d nodes", f.Kind.nodes)
	case f.Kind.fair != nil:
		return f.Kind.fair(p, f)
	}
	return nil
}

// fairSharding checks which nodes the placement driver may remove, by itself or on request.
func (p *Plan) fairSharding() error {
	h, lost := p.Sharding, p.Lost()
	switch leaving := p.emptied(); {
	case leaving > 0 && p.Nodes-leaving < p.staying():
		return fmt.Errorf("plan: %d of %d nodes leave, %d must stay", leaving, p.Nodes, p.staying())
	case h.StayDeaf && !p.toleratesDeafVoters():
		return fmt.Errorf("plan: a voter that stays deaf needs pre-vote and check-quorum")
	case h.ExpectFor < 8*h.ReportEvery:
		return fmt.Errorf("plan: initial members are given up after %v, before they can report", h.ExpectFor)
	case lost > 0 && (h.DeadAfter < p.HealAt || h.ExpectFor < 4*p.HealAt):
		return fmt.Errorf("plan: the placement driver may give up nodes in addition to those that are lost")
	}
	return nil
}
