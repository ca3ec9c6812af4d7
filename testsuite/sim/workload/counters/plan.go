package counters

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Increment is one increment of a counter.
type Increment struct {
	At     time.Duration `json:"at"`
	Client int           `json:"client"`
	Key    string        `json:"key"`
	// Digit is the base-4 digit of the counter to which the increment adds 1. No other increment of
	// the key has the same digit, so the value shows which increments took effect, and which did so
	// twice.
	Digit int `json:"digit"`
	// NoSession sends the increment without a session.
	NoSession bool `json:"no_session,omitempty"`
}

// Delta returns the amount that the increment adds.
func (i *Increment) Delta() int64 { return 1 << (2 * i.Digit) }

// maxDigits is the number of base-4 digits that fit into the 63 bits of a counter.
const maxDigits = 31

// Workload is the workload of counters.
var Workload = definition{plan.Section[Increment]{
	Field: "increments", Noun: "increment", Scheduled: true,
	At:     func(i *Increment) *time.Duration { return &i.At },
	Client: func(i *Increment) *int { return &i.Client },
}}

type definition struct{ plan.Section[Increment] }

func (definition) Name() string { return "counters" }

func (definition) Stage() plan.Stage { return plan.AfterFaults }

func (w definition) Draw(p *plan.Plan) {
	s := netsim.NewStream(p.Seed, "plan/increments")
	if s.IntN(3) != 0 {
		return
	}
	noSession := plan.Pick(s, 0, 0, 0.2)
	var increments []Increment
	for counter := range 1 + s.IntN(3) {
		for digit := range 5 + s.IntN(maxDigits-4) {
			increments = append(increments, Increment{
				At: min(plan.Between(s, 0, p.HealAt), p.HealAt), Client: 1 + s.IntN(p.Clients), Key: fmt.Sprintf("n%d", counter+1),
				Digit: digit, NoSession: s.Float64() < noSession,
			})
		}
	}
	w.Add(p, increments...)
}

func (w definition) Validate(p *plan.Plan) error {
	type position struct {
		key   string
		digit int
	}
	used, registers := map[position]bool{}, p.Keys()
	for i, inc := range w.Of(p) {
		at := position{inc.Key, inc.Digit}
		switch {
		case inc.Digit < 0 || inc.Digit >= maxDigits || used[at]:
			return w.Errorf(i, "digit %d is already used, or is not between 0 and %d", inc.Digit, maxDigits-1)
		case inc.Key == "" || slices.Contains(registers, inc.Key):
			return w.Errorf(i, "key %q is empty, or is also used by operations", inc.Key)
		}
		used[at] = true
	}
	return nil
}

// Prefix implements plan.Prefixer.
func (w definition) Prefix(p *plan.Plan, prefix string) {
	increments := w.Of(p)
	for i := range increments {
		increments[i].Key = prefix + increments[i].Key
	}
}
