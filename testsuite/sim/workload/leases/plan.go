package leases

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Key is a key that a client writes with a TTL, and then reads until it is gone.
type Key struct {
	At     time.Duration `json:"at"`
	Client int           `json:"client"`
	Key    string        `json:"key"`
	TTL    time.Duration `json:"ttl"`
	// Renewals is how many times the client renews the key before HealAt. If it is 0, the key has a
	// TTL but no lease.
	Renewals int `json:"renewals,omitempty"`
}

const (
	maxTTL      = 10 * time.Second
	maxRenewals = 1000
)

// Workload is the workload of TTLs and key leases.
var Workload = definition{plan.Section[Key]{
	Field: "expiring", Noun: "expiring key", Scheduled: true,
	At:     func(k *Key) *time.Duration { return &k.At },
	Client: func(k *Key) *int { return &k.Client },
}}

type definition struct{ plan.Section[Key] }

func (definition) Name() string { return "leases" }

func (definition) Stage() plan.Stage { return plan.AfterFaults }

func (w definition) Draw(p *plan.Plan) {
	s := netsim.NewStream(p.Seed, "plan/expiring")
	if s.IntN(3) != 0 {
		return
	}
	var keys []Key
	for i := range 1 + s.IntN(12) {
		k := Key{
			At: min(p.HealAt, plan.Between(s, 0, p.HealAt)), Client: 1 + s.IntN(p.Clients), Key: fmt.Sprintf("e%d", i+1),
			TTL: plan.Between(s, time.Second, 4*time.Second).Round(time.Millisecond),
		}
		if s.IntN(2) == 0 {
			k.Renewals = 1 + s.IntN(20)
		}
		keys = append(keys, k)
	}
	w.Add(p, keys...)
}

func (w definition) Validate(p *plan.Plan) error {
	seen, registers := map[string]bool{}, p.Keys()
	for i, k := range w.Of(p) {
		switch {
		case k.Key == "" || seen[k.Key] || slices.Contains(registers, k.Key):
			return w.Errorf(i, "key %q is empty, or is used elsewhere", k.Key)
		case k.TTL < time.Millisecond || k.TTL > maxTTL || k.Renewals < 0 || k.Renewals > maxRenewals:
			return w.Errorf(i, "ttl must be between 1ms and %v, and renewals between 0 and %d", maxTTL, maxRenewals)
		}
		seen[k.Key] = true
	}
	return nil
}

// Prefix implements plan.Prefixer.
func (w definition) Prefix(p *plan.Plan, prefix string) {
	keys := w.Of(p)
	for i := range keys {
		keys[i].Key = prefix + keys[i].Key
	}
}

// minLifetime returns how long a key with a TTL lives at least, given the fastest clock of any
// node.
func minLifetime(p *plan.Plan, ttl time.Duration) time.Duration {
	return time.Duration(float64(ttl) / (1 + float64(p.FastestClock())/1e6))
}
