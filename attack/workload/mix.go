package workload

import (
	"context"
	"hash/crc32"
	"math"
	"math/rand/v2"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/attack/driver"
)

// phaseSteps is the number of steps after which the mix of operations changes.
const phaseSteps = 300

// mix draws the shares of the operations. Some bugs need hardly any reads and others hardly any
// writes, so the ranges are wide. Every second phase of a run has the seed's own mix, and the
// phases between them have mixes of their own, so that no run depends on one draw.
type mix struct {
	seed      uint64
	onlyValid bool
	steps     atomic.Uint64
}

func newMix(o *Options) *mix {
	return &mix{seed: o.Seed, onlyValid: o.InvalidWrites != nil && !*o.InvalidWrites}
}

// share is the probability of one choice in a step, with the range from which it is drawn.
type share struct {
	name             string
	usual, low, high float64
}

// invalidShare is the share of writes that are sent in a form that the server must refuse.
var invalidShare = share{"invalid", 0.03, 0.01, 0.3}

// phase is the mix of one step.
type phase struct {
	seed, number uint64
	onlyValid    bool
}

// next counts a step, and returns its phase.
func (m *mix) next() phase {
	number := m.steps.Add(1) / phaseSteps
	if number%2 == 0 {
		number = 0
	}
	return phase{m.seed, number, m.onlyValid}
}

func randomFor(seed uint64, property string, number uint64) *rand.Rand {
	return rand.New(rand.NewPCG(seed, number<<32|uint64(crc32.ChecksumIEEE([]byte(property)))))
}

// value returns the usual share in one of four phases, and without a seed. Otherwise the odds are
// spread evenly on a logarithmic scale, so that shares near 0 and near 1 are both common.
func (p phase) value(s share) float64 {
	random := randomFor(p.seed, s.name, p.number)
	if p.seed == 0 || random.IntN(4) == 0 || s.low == s.high {
		return s.usual
	}
	low, high := s.low/(1-s.low), s.high/(1-s.high)
	odds := low * math.Pow(high/low, random.Float64())
	return odds / (1 + odds)
}

// chooses makes one choice of a client.
func (p phase) chooses(s Session, choice share) bool { return s.Rand().Float64() < p.value(choice) }

// choosesInvalid decides whether a client sends a request that the server must refuse.
func (p phase) choosesInvalid(s Session, choice share) bool {
	return !p.onlyValid && p.chooses(s, choice)
}

// spoiling sometimes returns a session that sends a write in a form that the server must refuse.
func (p phase) spoiling(s Session) Session {
	if p.choosesInvalid(s, invalidShare) {
		return spoiler{s}
	}
	return s
}

// spoiler spoils the writes of a session, if the driver can do that.
type spoiler struct{ Session }

func (s spoiler) Do(ctx context.Context, op driver.Op) Entry {
	if IsWrite(&op) && op.Kind != driver.CAS {
		if e, sent := s.Spoil(ctx, op); sent {
			return e
		}
	}
	return s.Session.Do(ctx, op)
}

// vary returns the usual value of a property of the workload's shape for half of the seeds, and
// else one of the others.
func vary[T any](o *Options, property string, usual T, others ...T) T {
	random := randomFor(o.Seed, property, 0)
	if o.Seed == 0 || random.IntN(2) == 0 {
		return usual
	}
	return others[random.IntN(len(others))]
}
