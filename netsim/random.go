package netsim

import (
	"math/bits"
	"math/rand/v2"
	"time"

	"github.com/cespare/xxhash/v2"
)

const (
	mixA = 0x9e3779b97f4a7c15
	mixB = 0xd1b54a32d192ed03
)

// mix folds x into h. It is a multiply-and-fold step: cheap, and every bit of
// both inputs reaches every bit of the result.
func mix(h, x uint64) uint64 {
	hi, lo := bits.Mul64(h^mixA, x^bits.RotateLeft64(h, 32)^mixB)
	return hi ^ lo ^ bits.RotateLeft64(x, 17)
}

// splitmix returns the next number of the stream whose state is *s.
func splitmix(s *uint64) uint64 {
	*s += mixA
	z := *s
	z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9
	z = (z ^ (z >> 27)) * 0x94d049bb133111eb
	return z ^ (z >> 31)
}

// Scramble is a bijection whose results for different numbers are statistically unrelated. It is
// the finalizer of SplitMix64 (Steele, Lea and Flood 2014).
func Scramble(x uint64) uint64 { return splitmix(&x) }

// Derive returns the 64-bit number that belongs to the identity (seed, purpose,
// ids...). The same identity always gives the same number, and different
// identities give unrelated ones, so no draw depends on what else was drawn.
func Derive(seed uint64, purpose string, ids ...uint64) uint64 {
	h := mix(seed, xxhash.Sum64String(purpose))
	for _, id := range ids {
		h = mix(h, id)
	}
	return splitmix(&h)
}

// NewStream returns the stream of random numbers that belongs to the identity
// (seed, purpose, ids...). It implements env.Rand.
func NewStream(seed uint64, purpose string, ids ...uint64) *rand.Rand {
	source := new(rand.PCG)
	SeedStream(source, seed, purpose, ids...)
	return rand.New(source)
}

// SeedStream sets source to the start of the stream that NewStream returns for the
// same identity. It does not allocate, for callers that draw once from many streams.
func SeedStream(source *rand.PCG, seed uint64, purpose string, ids ...uint64) {
	s := Derive(seed, purpose, ids...)
	source.Seed(splitmix(&s), splitmix(&s))
}

// Dist is a distribution of durations: Base plus a uniform value from [0, Jitter] and, with
// probability Tail, an additional uniform value from [TailMin, TailMax]. The zero value always
// yields 0.
type Dist struct {
	Base    time.Duration
	Jitter  time.Duration
	Tail    float64 // probability in [0,1]
	TailMin time.Duration
	TailMax time.Duration
}

// IsZero reports whether every draw is 0.
func (d Dist) IsZero() bool { return d == Dist{} }

// sample draws from the distribution with the stream *s; tail reports whether the
// long tail was hit.
func (d *Dist) sample(s *uint64) (v time.Duration, tail bool) {
	v = d.Base
	if d.Jitter > 0 {
		v += uniform(s, d.Jitter)
	}
	if d.Tail > 0 && chance(s, d.Tail) {
		v += d.TailMin
		if d.TailMax > d.TailMin {
			v += uniform(s, d.TailMax-d.TailMin)
		}
		return v, true
	}
	return v, false
}

// uniform draws a duration in [0, limit].
func uniform(s *uint64, limit time.Duration) time.Duration {
	return time.Duration(splitmix(s) % (uint64(limit) + 1))
}

// below draws a number in [0, n).
func below(s *uint64, n int) int { return int(splitmix(s) % uint64(n)) }

// chance draws true with probability p.
func chance(s *uint64, p float64) bool { return p > 0 && (*splitmixer)(s).Float64() < p }

// splitmixer is the state of a stream. It implements crash.Random.
type splitmixer uint64

func (s *splitmixer) IntN(n int) int { return below((*uint64)(s), n) }

// Float64 has steps of 2^-53, which are exact, so comparisons are the same everywhere.
func (s *splitmixer) Float64() float64 {
	return float64(splitmix((*uint64)(s))>>11) * (1.0 / (1 << 53))
}

// identity numbers the draws of one source (a link, a lane). A draw is keyed by
// the source, the bucket of virtual time it falls in, and its ordinal in that
// bucket. Plain ordinals would shift all later draws when one message is
// removed; with buckets the draws are the same again from the next bucket on.
type identity struct {
	key    uint64
	bucket int64
	n      uint64
}

// identityBucket is the width of the buckets of identity.
const identityBucket = int64(time.Millisecond)

// draw returns the state of the stream that belongs to the next draw at time now.
func (i *identity) draw(now int64) uint64 {
	if b := now / identityBucket; b != i.bucket {
		i.bucket, i.n = b, 0
	}
	i.n++
	return mix(mix(i.key, uint64(i.bucket)), i.n)
}
