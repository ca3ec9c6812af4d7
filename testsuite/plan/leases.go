package plan

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// WrittenTwice ends the name of an expiring key whose first command writes it twice.
const WrittenTwice = "-twice"

// Expiring is a key that a client stores for a time, and then reads until it is gone.
type Expiring struct {
	At     time.Duration `json:"at"`
	Client int           `json:"client"`
	Key    string        `json:"key"`
	TTL    time.Duration `json:"ttl"`
	// Renewals is how often the client renews the lease of the key, until HealAt; with 0 the key has
	// none.
	Renewals int `json:"renewals,omitempty"`
}

// maxExpiring bounds the TTL and the renewals of a plan's keys.
const (
	maxExpiringTTL      = 10 * time.Second
	maxExpiringRenewals = 1000
)

// drawExpiring gives some plans keys that expire.
func (p *Plan) drawExpiring(s *rand.Rand) {
	if s.IntN(3) != 0 {
		return
	}
	for i := range 1 + s.IntN(12) {
		e := Expiring{
			At: min(p.HealAt, between(s, 0, p.HealAt).Round(time.Microsecond)), Client: 1 + s.IntN(p.Clients), Key: fmt.Sprintf("e%d", i+1),
			TTL: between(s, time.Second, 4*time.Second).Round(time.Millisecond),
		}
		if s.IntN(2) == 0 {
			e.Renewals = 1 + s.IntN(20)
		}
		p.Expiring = append(p.Expiring, e)
	}
	slices.SortStableFunc(p.Expiring, func(a, b Expiring) int { return cmp.Compare(a.At, b.At) })
}

// checkExpiring checks the keys that expire, given the keys of the operations.
func (p *Plan) checkExpiring(others []string) error {
	seen := map[string]bool{}
	for i := range p.Expiring {
		e := &p.Expiring[i]
		switch {
		case e.Client < 1 || e.Client > p.Clients:
			return fmt.Errorf("plan: expiring key %d: client %d is not one of 1 to %d", i, e.Client, p.Clients)
		case e.Key == "" || seen[e.Key] || slices.Contains(others, e.Key):
			return fmt.Errorf("plan: expiring key %d: %q is empty, or something else uses it", i, e.Key)
		case e.TTL < time.Millisecond || e.TTL > maxExpiringTTL || e.Renewals < 0 || e.Renewals > maxExpiringRenewals:
			return fmt.Errorf("plan: expiring key %d: ttl is 1ms to %v, renewals 0 to %d", i, maxExpiringTTL, maxExpiringRenewals)
		case e.At < 0 || i > 0 && e.At < p.Expiring[i-1].At:
			return fmt.Errorf("plan: expiring key %d is out of order in time", i)
		}
		seen[e.Key] = true
	}
	return nil
}

// fastest is how fast a node's clock runs at most: 1 without drift.
func (p *Plan) fastest() float64 {
	ppm := int64(0)
	for i := range p.Faults {
		if f := &p.Faults[i]; f.Kind == ClockDrift {
			ppm = max(ppm, f.Param)
		}
	}
	return 1 + float64(ppm)/1e6
}

// Shortest is how long a key with a TTL lasts at least, with the clocks of the plan.
func (p *Plan) Shortest(ttl time.Duration) time.Duration {
	return time.Duration(float64(ttl) / p.fastest())
}
