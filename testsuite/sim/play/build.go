package play

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Build converts the script's actions up to a time into a plan, in which all faults end at that
// time. Plans that are drawn or read from a file keep their own length.
func (s *Script) Build(length time.Duration) (*plan.Plan, error) {
	p, err := s.base()
	if err != nil {
		return nil, err
	}
	if s.Open() {
		if length <= 0 || length > MaxLength {
			return nil, fmt.Errorf("a run of %v is not possible, use up to %v", length, MaxLength)
		}
		p.HealAt = length
	}
	if len(s.Actions) > MaxActions {
		return nil, fmt.Errorf("there are %d actions, the limit is %d: go back in time, or start again", len(s.Actions), MaxActions)
	}
	b := builder{plan: p, open: make(map[place]*plan.Fault), written: make(map[string]bool)}
	for _, op := range p.Operations {
		b.written[op.Value] = true
	}
	for i := range s.Actions {
		a := &s.Actions[i]
		switch {
		case a.At < 0 || i > 0 && a.At < s.Actions[i-1].At:
			return nil, fmt.Errorf("action %d (%s) is out of order in time", i+1, a.Do)
		case time.Duration(a.At)*time.Microsecond >= p.HealAt:
			return b.finish()
		}
		if err := b.add(a); err != nil {
			return nil, fmt.Errorf("action %d (%s): %w", i+1, a.Do, err)
		}
	}
	return b.finish()
}

// Open reports whether the caller chooses the length of the run.
func (s *Script) Open() bool { return s.Cluster == Group || s.Cluster == Partitions }

// base is the plan without the actions.
func (s *Script) base() (*plan.Plan, error) {
	if err := checkSeed(s.Seed); err != nil {
		return nil, err
	}
	switch s.Cluster {
	case Group, Partitions:
		return basePlan(s.Seed, s.Cluster == Partitions), nil
	case Drawn, DrawnPartitions:
		return plan.Swarm(s.Seed, s.Cluster == DrawnPartitions), nil
	case Planned:
		p, err := plan.Decode(strings.NewReader(s.Plan))
		switch {
		case err != nil:
			return nil, err
		case p.HealAt > MaxLength:
			return nil, fmt.Errorf("the plan takes %v, the limit is %v: use `holdfast sim replay`", p.HealAt, MaxLength)
		case len(p.Operations) > maxOperations || len(p.Faults) > maxFaults:
			return nil, fmt.Errorf("the plan has %d operations and %d faults, the limits are %d and %d: use `holdfast sim replay`",
				len(p.Operations), len(p.Faults), maxOperations, maxFaults)
		}
		return p, nil
	}
	return nil, fmt.Errorf("the cluster %q is not known, use %q or %q", s.Cluster, Group, Partitions)
}

// builder adds actions to a plan.
type builder struct {
	plan   *plan.Plan
	faults []*plan.Fault
	// open are the faults that have not ended.
	open    map[place]*plan.Fault
	written map[string]bool
}

type place struct {
	do   Do
	node int
}

func (b *builder) add(a *Action) error {
	if err := a.check(b.plan); err != nil {
		return err
	}
	at := time.Duration(a.At) * time.Microsecond
	if fault, begins := begin[a.Do]; begins {
		here := place{a.Do, a.Node}
		if b.open[here] != nil {
			return fmt.Errorf("this was already done to node %d", a.Node)
		}
		fault.At, fault.For, fault.Targets = at, b.plan.HealAt-at, []int{a.Node}
		b.open[here] = &fault
		b.faults = append(b.faults, &fault)
		return nil
	}
	if begun := end[a.Do]; begun != "" {
		here := place{begun, a.Node}
		fault := b.open[here]
		if fault == nil {
			return fmt.Errorf("there is nothing to end at node %d", a.Node)
		}
		fault.For = at - fault.At
		if a.Do == Undrain {
			fault.Param = 1
		}
		delete(b.open, here)
		return nil
	}
	if a.Do == Trouble {
		b.addRandomFaults(a.Seed, at)
		return nil
	}
	return b.request(a, at)
}

func (b *builder) request(a *Action, at time.Duration) error {
	op := plan.Operation{At: at, Client: 1, Key: a.Key, Kind: map[Do]history.Kind{Write: history.Put, Read: history.Get, Delete: history.Erase}[a.Do]}
	if a.Do == Write {
		if b.written[a.Value] {
			return fmt.Errorf("the value %q was written before, use another one: the check must tell writes apart", a.Value)
		}
		op.Value, b.written[a.Value] = a.Value, true
	}
	b.plan.Operations = append(b.plan.Operations, op)
	return nil
}

func (b *builder) finish() (*plan.Plan, error) {
	p := b.plan
	for _, f := range b.faults {
		p.Faults = append(p.Faults, *f)
	}
	p.SortFaults()
	slices.SortStableFunc(p.Operations, func(x, y plan.Operation) int { return cmp.Compare(x.At, y.At) })
	if err := p.Validate(); err != nil {
		return nil, errors.Join(errors.New("the script cannot be executed"), err)
	}
	return p, nil
}
