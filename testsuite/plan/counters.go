package plan

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// Increment is one increment of a counter.
type Increment struct {
	At     time.Duration `json:"at"`
	Client int           `json:"client"`
	Key    string        `json:"key"`
	// Digit is the place in the counter, a number with base 4, to which it adds 1. No other
	// increment of the key has the same one. So the value tells which increments took effect, and
	// which did so twice.
	Digit int `json:"digit"`
	// NoSession sends it without a session.
	NoSession bool `json:"no_session,omitempty"`
}

// Delta is what the increment adds.
func (i *Increment) Delta() int64 { return 1 << (2 * i.Digit) }

// MaxDigits is the number of digits of a counter, which has 63 bits.
const MaxDigits = 31

// drawIncrements gives some plans counters.
func (p *Plan) drawIncrements(s *rand.Rand) {
	if s.IntN(3) != 0 {
		return
	}
	noSession := pick(s, 0, 0, 0.2)
	for counter := range 1 + s.IntN(3) {
		for digit := range 5 + s.IntN(MaxDigits-4) {
			p.Increments = append(p.Increments, Increment{
				At: between(s, 0, p.HealAt).Round(time.Microsecond), Client: 1 + s.IntN(p.Clients), Key: fmt.Sprintf("n%d", counter+1),
				Digit: digit, NoSession: s.Float64() < noSession,
			})
		}
	}
	for i := range p.Increments {
		p.Increments[i].At = min(p.Increments[i].At, p.HealAt)
	}
	slices.SortStableFunc(p.Increments, func(a, b Increment) int { return cmp.Compare(a.At, b.At) })
}

// checkIncrements checks the increments, given the keys of the operations.
func (p *Plan) checkIncrements(others []string) error {
	type place struct {
		key   string
		digit int
	}
	seen := map[place]bool{}
	for i := range p.Increments {
		is := &p.Increments[i]
		at := place{is.Key, is.Digit}
		switch {
		case is.Client < 1 || is.Client > p.Clients:
			return fmt.Errorf("plan: increment %d: client %d is not one of 1 to %d", i, is.Client, p.Clients)
		case is.Digit < 0 || is.Digit >= MaxDigits || seen[at]:
			return fmt.Errorf("plan: increment %d: digit %d is taken, or not one of 0 to %d", i, is.Digit, MaxDigits-1)
		case is.Key == "" || slices.Contains(others, is.Key):
			return fmt.Errorf("plan: increment %d: key %q is empty, or other operations use it", i, is.Key)
		case is.At < 0 || i > 0 && is.At < p.Increments[i-1].At:
			return fmt.Errorf("plan: increment %d is out of order in time", i)
		}
		seen[at] = true
	}
	return nil
}
