package watches

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Watch is a dedicated client that watches keys until the end of the run.
type Watch struct {
	// Keys are the keys to watch. If there are none, the client watches all keys that begin with
	// Prefix.
	Keys   []string `json:"keys,omitempty"`
	Prefix string   `json:"prefix,omitempty"`
	// At is when the watch starts. If State is set, it starts with the current state.
	At    time.Duration `json:"at"`
	State bool          `json:"state,omitempty"`
	// RestartEvery is the number of batches of events after which the watch restarts from its
	// token.
	RestartEvery int `json:"restart_every,omitempty"`
	// Pause is the delay after each batch, until the cluster is healed.
	Pause time.Duration `json:"pause,omitempty"`
	// Buffer is how many bytes of events may arrive before they are taken. 0 selects the default.
	Buffer int `json:"buffer,omitempty"`
	// Probe makes the client ask for the position of a new watch along with each of its requests,
	// until the cluster is healed. The oracle checks the responses, so that the start of a watch
	// meets many more faults than it would once in a run.
	Probe bool `json:"probe,omitempty"`
}

// Workload is the workload of watches.
var Workload = definition{plan.Section[Watch]{
	Field: "client_watches", Noun: "watch", Max: 16,
	Unshare: func(w *Watch) { w.Keys = slices.Clone(w.Keys) },
}}

type definition struct{ plan.Section[Watch] }

func (definition) Name() string { return "watches" }

func (definition) Stage() plan.Stage { return plan.SwarmOnly }

func (d definition) Draw(p *plan.Plan) {
	s := netsim.NewStream(p.Seed, "plan/watches")
	if s.IntN(4) != 0 || p.HealAt == 0 {
		return
	}
	keys := p.Keys()
	for range 1 + s.IntN(3) {
		w := Watch{
			State: s.IntN(2) == 0, RestartEvery: plan.Pick(s, 0, 0, 1, 5), Pause: plan.Between(s, 0, plan.Pick(s, 0, 10*time.Millisecond, time.Second)),
		}
		if s.IntN(2) == 0 {
			w.At = time.Duration(s.Int64N(int64(p.HealAt))).Round(time.Microsecond)
		}
		if s.IntN(2) == 0 && len(keys) > 0 {
			for _, key := range keys[:min(len(keys), plan.FewKeys)] {
				if s.IntN(2) == 0 {
					w.Keys = append(w.Keys, key)
				}
			}
		}
		w.Buffer = plan.Pick(s, 0, 1, 20, 100)
		w.Probe = s.IntN(3) == 0
		d.Add(p, w)
	}
}

func (d definition) Validate(p *plan.Plan) error {
	for i, w := range d.Of(p) {
		if w.At < 0 || w.Pause < 0 || w.RestartEvery < 0 || w.Buffer < 0 {
			return d.Errorf(i, "times and numbers must not be negative")
		}
	}
	return nil
}
