package keyspaces

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/workload/mixed"
)

// Call is a request of a client, or something that happens to its watch stream.
type Call struct {
	At       time.Duration `json:"at"`
	Client   int           `json:"client"`
	Keyspace string        `json:"keyspace"`
	Op       string        `json:"op"`
	// Seed determines the request.
	Seed uint32 `json:"seed,omitempty"`
	// Pause is the delay between the pages of a range, or the duration of a stall.
	Pause time.Duration `json:"pause,omitempty"`
}

// The values of Call.Op. All but the first five concern the client's watch stream.
const (
	Write = "write"
	Read  = "read"
	// Count is a read of a range that counts more keys than it returns.
	Count = "count"
	// Drop is the write that empties a keyspace.
	Drop = "drop"
	// Set is the write that changes the quota or the retention time.
	Set = "set"
	// Watch creates a watch, and Cancel ends one.
	Watch  = "watch"
	Cancel = "cancel"
	// Progress requests a notification, and Tick ends the interval of the periodic ones.
	Progress = "progress"
	Tick     = "tick"
	// Stall keeps the client from reading after its next response.
	Stall = "stall"
	// Reconnect replaces the stream, and resumes its watches.
	Reconnect = "reconnect"
)

var streamOps = []string{Watch, Watch, Watch, Cancel, Progress, Progress, Tick, Tick, Stall, Reconnect}

// Workload is the workload of keyspaces.
var Workload = definition{plan.Section[Call]{
	Field: "keyspace_calls", Noun: "keyspace call", Scheduled: true,
	At:     func(c *Call) *time.Duration { return &c.At },
	Client: func(c *Call) *int { return &c.Client },
}}

type definition struct{ plan.Section[Call] }

func (definition) Name() string { return "keyspaces" }

func (definition) Stage() plan.Stage { return plan.SwarmOnly }

func (w definition) Draw(p *plan.Plan) {
	if s := netsim.NewStream(p.Seed, "plan/keyspaces"); s.IntN(5) == 0 {
		w.draw(p, s)
	}
}

// Ensure implements plan.Ensurer.
func (w definition) Ensure(p *plan.Plan) {
	if !w.In(p) {
		w.draw(p, netsim.NewStream(p.Seed, "plan/always-keyspaces"))
	}
}

// draw adds bursts of calls, some of them around a fault. Leases expire and sweeps run in between.
func (w definition) draw(p *plan.Plan, s *rand.Rand) {
	if p.HealAt <= 0 {
		return
	}
	roundTrip := 2*(p.Network.DelayBase+p.Network.DelayJitter) + p.Disk.FsyncBase + p.Disk.FsyncJitter
	names := plan.Pick(s, []string{"k8s"}, []string{"k8s", "k8s", "k8s", "k8s.events"})
	var calls []Call
	for total := plan.Pick(s, 100, 250); len(calls) < total; {
		n := 10 + s.IntN(30)
		length := time.Duration(n) * roundTrip * plan.Pick[time.Duration](s, 1, 2, 4, 16) / 4
		from := mixed.CalmPeriod(p, s, length, p.HealAt)
		if len(p.Faults) > 0 && s.IntN(3) == 0 {
			from = plan.Pick(s, p.Faults...).At - length/2
			length += plan.Pick(s, 0, 4*p.Settings.ElectionTimeout)
		}
		for range n {
			c := Call{
				At:     max(0, min(plan.Between(s, from, from+length).Round(time.Microsecond), p.HealAt)),
				Client: 1 + s.IntN(p.Clients), Keyspace: plan.Pick(s, names...), Seed: s.Uint32(),
				Op: plan.Pick(s, Write, Write, Write, Write, Read, plan.Pick(s, streamOps...), plan.Pick(s, streamOps...)),
			}
			if c.Op == Read || c.Op == Stall {
				c.Pause = plan.Between(s, 0, plan.Pick(s, roundTrip, length, p.HealAt/2)).Round(time.Microsecond)
			}
			calls = append(calls, c)
		}
		if s.IntN(8) == 0 { // Until the next burst, the keyspace has a revision but no changes.
			calls = append(calls, Call{At: max(0, min((from+length).Round(time.Microsecond), p.HealAt)), Client: 1, Keyspace: names[0], Op: Drop})
		}
	}
	w.Add(p, slices.Concat(calls, drawSettings(s, calls), drawCounts(p, calls))...)
	// Few upgrades would otherwise start at a level that has keyspaces.
	if p.Upgrade != nil && s.IntN(2) == 0 {
		p.Upgrade.From = feature.LevelKeyspaces
	}
}

// drawCounts returns counts at the times of some of the calls. Replicas only remember what long
// queries have counted, so it also makes most queries long ones.
func drawCounts(p *plan.Plan, calls []Call) (counts []Call) {
	s := netsim.NewStream(p.Seed, "plan/keyspace-counts")
	if s.IntN(2) == 0 {
		return nil
	}
	p.Limits = p.Limits.WithDrawn(s, limit.PagePairs)
	if s.IntN(3) == 0 {
		p.Limits = p.Limits.WithDrawn(s, limit.KeyCountBytes)
	}
	for range len(calls) / 3 {
		c := plan.Pick(s, calls...)
		counts = append(counts, Call{At: c.At, Client: c.Client, Keyspace: c.Keyspace, Op: Count, Seed: s.Uint32(), Pause: c.Pause})
	}
	return counts
}

// drawSettings returns changes of the settings, at the times of some of the calls.
func drawSettings(s *rand.Rand, calls []Call) (changes []Call) {
	for range plan.Pick(s, 0, 0, 3, 10) {
		c := plan.Pick(s, calls...)
		changes = append(changes, Call{At: c.At, Client: c.Client, Keyspace: c.Keyspace, Op: Set, Seed: s.Uint32()})
	}
	return changes
}

func (w definition) Validate(p *plan.Plan) error {
	for i, c := range w.Of(p) {
		switch err := keyspace.CheckName(c.Keyspace); {
		case err != nil:
			return w.Errorf(i, "%w", err)
		case c.Op != Write && c.Op != Read && c.Op != Count && c.Op != Drop && c.Op != Set && !slices.Contains(streamOps, c.Op):
			return w.Errorf(i, "unknown op %q", c.Op)
		case c.Pause < 0:
			return w.Errorf(i, "pause must not be negative")
		}
	}
	return nil
}

// RecoveryTime implements plan.RecoveryExtender. Retries may have put several copies of each write
// into the log.
func (w definition) RecoveryTime(p *plan.Plan) time.Duration {
	return 4 * time.Duration(w.Len(p)) * p.Disk.ApplyJitter
}
