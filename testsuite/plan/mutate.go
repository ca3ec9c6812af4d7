package plan

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
)

// mutationTries is how often Mutate tries to produce a plan that can be executed.
const mutationTries = 8

// maxFaults bounds the faults of a mutated plan, so that generations do not grow.
const maxFaults = 150

// Mutate returns a copy of parent with a few changes drawn from seed, perhaps with a piece of
// other, a plan of the same kind.
func Mutate(seed uint64, parent, other *Plan) *Plan {
	for try := range uint64(mutationTries) {
		s := netsim.NewStream(seed, "mutate", try)
		p := parent.Clone()
		if s.IntN(2) == 0 {
			p.Seed = seed
		}
		for range 1 + s.IntN(4) {
			p.mutate(s, other)
		}
		if reflect.DeepEqual(p, parent) {
			p.Seed = seed // another course at least
		}
		for len(p.Faults) > maxFaults {
			i := s.IntN(len(p.Faults))
			p.Faults = slices.Delete(p.Faults, i, i+1)
		}
		p.SortFaults()
		if p.Sharded() {
			p.spareDriver()
		}
		if p.sound() {
			return p
		}
	}
	return Swarm(seed, parent.Sharded())
}

// mutate makes one change.
func (p *Plan) mutate(s *rand.Rand, other *Plan) {
	switch s.IntN(10) {
	case 0:
		p.Seed = s.Uint64() >> 11 // a number that JSON holds
	case 1, 2:
		p.addFault(s)
	case 3:
		p.takeFaults(s, other)
	case 4:
		share := 2 + s.IntN(4)
		p.Faults = slices.DeleteFunc(p.Faults, func(Fault) bool { return s.IntN(share) == 0 })
	case 5:
		sessions := p.Settings.MaxSessions
		p.Settings, p.Network, p.Disk, p.Quirks = other.Clone().Settings, other.Network, other.Disk, other.Quirks
		// The plan's clients were drawn to fit its sessions. With fewer, they would evict each
		// other forever.
		p.Settings.MaxSessions = max(p.Settings.MaxSessions, sessions)
	case 6:
		p.takeOperations(other)
	default:
		p.changeFault(s)
	}
}

// addFault adds a fault near another one, or anywhere.
func (p *Plan) addFault(s *rand.Rand) {
	if p.HealAt == 0 {
		return
	}
	f := Fault{At: time.Duration(s.Int64N(int64(p.HealAt))), Kind: Pick(s, slices.Concat(swarm, rare)...), Leader: s.IntN(2) == 0}
	if len(p.Faults) > 0 && s.IntN(2) == 0 {
		f.At = Pick(s, p.Faults...).At + Between(s, 0, 2*p.Settings.ElectionTimeout)
	}
	f.At = p.beforeHealing(f.At.Round(time.Microsecond))
	f.For = Between(s, 10*time.Millisecond, 3*time.Second)
	if p.aim(s, &f) {
		p.Faults = append(p.Faults, f)
	}
}

// beforeHealing wraps a time around HealAt, because a fault that is planned later never begins.
func (p *Plan) beforeHealing(at time.Duration) time.Duration { return at % max(p.HealAt, 1) }

// changeFault moves, resizes or redirects a fault.
func (p *Plan) changeFault(s *rand.Rand) {
	if len(p.Faults) == 0 {
		return
	}
	f := &p.Faults[s.IntN(len(p.Faults))]
	switch s.IntN(4) {
	case 0:
		f.At = p.beforeHealing(max(0, f.At+Between(s, 0, 4*p.Settings.ElectionTimeout)-2*p.Settings.ElectionTimeout))
	case 1:
		f.For = max(time.Millisecond, f.For*Pick[time.Duration](s, 1, 1, 4, 8)/2)
	case 2:
		if !f.Kind.Changes() && len(f.Targets) == 1 {
			f.Targets[0], f.Leader = 1+s.IntN(p.Nodes), s.IntN(2) == 0
		}
	case 3:
		if f.Kind == RankLinks {
			f.Param = 1 + s.Int64N(1<<30)
		}
	}
}

// takeFaults copies a range of another plan's faults.
func (p *Plan) takeFaults(s *rand.Rand, other *Plan) {
	if len(other.Faults) == 0 {
		return
	}
	first := s.IntN(len(other.Faults))
	many := min(1+s.IntN(6), len(other.Faults)-first)
	for _, f := range other.Clone().Faults[first : first+many] {
		if !f.Kind.Changes() {
			f.At = p.beforeHealing(f.At)
			p.Faults = append(p.Faults, f)
		}
	}
}

// takeOperations copies the operations of another plan, up to the time of healing.
func (p *Plan) takeOperations(other *Plan) {
	if other.HealAt == 0 {
		return
	}
	p.Operations = other.Clone().Operations
	for i := range p.Operations {
		op := &p.Operations[i]
		op.At = time.Duration(float64(op.At) * (float64(p.HealAt) / float64(other.HealAt)))
		op.Client = 1 + (op.Client-1)%p.Clients
	}
}

// Without returns the plan without faults of a class, and without its network or disk conditions;
// the same plan if there are none.
func (p *Plan) Without(c Class) *Plan {
	q := p.Clone()
	q.Faults = slices.DeleteFunc(q.Faults, func(f Fault) bool { return f.Kind.Class == c })
	switch c {
	case ClassProcess:
		q.StayDead = nil
	case ClassNetwork:
		n := &q.Network
		n.Tail, n.TailMax, n.Loss, n.Duplicate, n.FIFO = 0, 0, 0, 0, true
	case ClassSpeed:
		q.Disk.StallChance, q.Disk.StallMax = 0, 0
	case ClassQuirk:
		q.Quirks = Quirks{}
	}
	if reflect.DeepEqual(p, q) {
		return p
	}
	return q
}
