package locks

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Client is a dedicated client that acquires a lock repeatedly until HealAt, and once more
// afterwards. Client faults can target it.
type Client struct {
	Name string        `json:"name"`
	TTL  time.Duration `json:"ttl"`
	At   time.Duration `json:"at"`
	// Hold is how long the client holds the lock, and Pause is the delay before it acquires it
	// again.
	Hold  time.Duration `json:"hold"`
	Pause time.Duration `json:"pause"`
	// GiveUp is how long the client waits for the lock at most. 0 means no limit.
	GiveUp time.Duration `json:"give_up,omitempty"`
	// Try makes the client give up at once if another client is ahead of it, except in its final
	// attempt.
	Try bool `json:"try,omitempty"`
	// WriteEvery is the interval between guarded writes while the client holds the lock. 0 means no
	// writes.
	WriteEvery time.Duration `json:"write_every,omitempty"`
	// StopEvery is the number of renewals after which the client pauses for about one TTL, before
	// it receives the response. 0 means never.
	StopEvery int `json:"stop_every,omitempty"`
	// EvictEvery is the number of acquisitions after which an operator deletes or overwrites the
	// client's key while it holds the lock. 0 means never.
	EvictEvery int `json:"evict_every,omitempty"`
	// EvictsInTxn makes the operator write another key in the same batch, which is usually a
	// transaction. Its write may then get a lower version than keys that joined the queue earlier.
	EvictsInTxn bool `json:"evicts_in_txn,omitempty"`
	// Lookahead is core.LockSpec.Lookahead.
	Lookahead int `json:"lookahead,omitempty"`
	// OldNodes is the percentage of the client's lock queries that are ignored, as by nodes of
	// older versions.
	OldNodes int `json:"old_nodes,omitempty"`
	// ReadsHolder makes the client read the holder of the lock whenever it joins the queue.
	ReadsHolder bool `json:"reads_holder,omitempty"`
	// Keys is the number of keys that the client keeps alive with a second lease.
	Keys int `json:"keys,omitempty"`
	// Drift is how much the client's clock runs fast, in parts per million.
	Drift int64 `json:"drift,omitempty"`
}

const (
	maxLeasedKeys = 100
	maxTTL        = 10 * time.Second
)

// Workload is the workload of distributed locks.
var Workload = definition{plan.Section[Client]{
	Field: "client_locks", Noun: "lock client", Max: 16, At: func(c *Client) *time.Duration { return &c.At },
}}

type definition struct{ plan.Section[Client] }

func (definition) Name() string { return "locks" }

func (definition) Stage() plan.Stage { return plan.SwarmOnly }

// ExtraClients implements plan.ClientAdder.
func (w definition) ExtraClients(p *plan.Plan) int { return w.Len(p) }

// guardedKey returns the key that a lock guards. Without key tags, it may need a suffix to land in
// the lock's partition.
func guardedKey(lock string) string { return "guarded/{" + lock + "}" }

// leasedPrefix is the prefix of the keys of Client.Keys.
const leasedPrefix = "kept/"

// OwnsKey reports whether a key is written only by lock clients.
func OwnsKey(key string) bool {
	return strings.HasPrefix(key, "lock/{") || strings.HasPrefix(key, "guarded/{") || strings.HasPrefix(key, leasedPrefix)
}

// maxDrift returns the largest drift of any clock in either direction, in parts per million.
func maxDrift(p *plan.Plan) int64 {
	most := int64(0)
	for i := range p.Faults {
		if f := &p.Faults[i]; f.Kind == plan.ClockDrift {
			most = max(most, f.Param, -f.Param)
		}
	}
	for _, c := range Workload.Of(p) {
		most = max(most, c.Drift, -c.Drift)
	}
	return most
}

// safeTTL returns how long a client may rely on a lease after it sent a renewal, by its own clock.
// That is the TTL minus the amount by which the clocks may differ.
func safeTTL(ttl time.Duration, drift int64) time.Duration {
	const million = 1_000_000
	d := time.Duration(drift)
	return ttl / (million + d) * (million - d)
}

// RecoveryTime implements plan.RecoveryExtender. A client may have to wait for others that are
// gone, until their leases expire or turn out to be missing. A key that an operator has
// overwritten outlasts its lease.
func (w definition) RecoveryTime(p *plan.Plan) time.Duration {
	longest := time.Duration(0)
	for _, c := range w.Of(p) {
		longest = max(longest, c.TTL*time.Duration(1+min(c.EvictEvery, 1)))
	}
	return 4 * longest
}

func (w definition) Draw(p *plan.Plan) {
	if s := netsim.NewStream(p.Seed, "plan/locks"); s.IntN(4) == 0 {
		w.draw(p, s)
	}
}

// Ensure implements plan.Ensurer.
func (w definition) Ensure(p *plan.Plan) {
	if !w.In(p) {
		w.draw(p, netsim.NewStream(p.Seed, "plan/always-locks"))
	}
}

// draw draws lock clients and their faults.
func (w definition) draw(p *plan.Plan, s *rand.Rand) {
	ms := time.Millisecond
	drift := max(maxDrift(p), plan.Pick[int64](s, 0, 0, int64(p.Settings.MaxClockDrift)))
	ttl := plan.Between(s, time.Second, 4*time.Second).Round(ms) // kv/client accepts no shorter TTL
	evictions := netsim.NewStream(p.Seed, "plan/evictions")
	evictEvery := plan.Pick(evictions, 0, 1, 2)
	// Each client needs a session.
	for range min(2+s.IntN(4), max(p.Settings.MaxSessions-p.Clients, 2)) {
		l := Client{
			Name: plan.Pick(s, "a", "a", "a", "b"), TTL: plan.Pick(s, ttl, ttl, 2*ttl), Hold: plan.Between(s, 0, plan.Pick(s, 50*ms, ttl, 3*ttl)),
			Pause: plan.Between(s, 0, plan.Pick(s, 0, 100*ms, time.Second)), WriteEvery: plan.Pick(s, 0, 5*ms, 50*ms), Drift: plan.Pick(s, -drift, 0, drift),
			Keys: plan.Pick(s, 0, 0, 1, 5), StopEvery: plan.Pick(s, 0, 0, 3, 10), GiveUp: plan.Pick(s, 0, 0, plan.Between(s, 10*ms, ttl)),
		}
		if s.IntN(2) == 0 {
			l.At = plan.Between(s, 0, p.HealAt)
		}
		l.Try = l.GiveUp > ttl*2/3 // a third of the clients that give up
		l.EvictEvery = plan.Pick(evictions, 0, evictEvery, evictEvery)
		w.Add(p, l)
	}
	w.drawQueues(p)
	p.ScheduleFaults(s, plan.Pick(s, 300*ms, time.Second, 3*time.Second), p.HealAt/4, p.HealAt, func(f *plan.Fault) bool {
		f.Kind, f.Param = plan.Pick(s, plan.ClientFaults...), int64(p.FirstClient(w)+s.IntN(w.Len(p)))
		f.For = plan.Between(s, 50*ms, 3*ttl)
		if f.Kind != plan.DivertClient {
			return true
		}
		for node := 1; node <= p.Machines(); node++ { // cut the client off from every node
			f.Targets = []int{node}
			p.Faults = append(p.Faults, *f)
		}
		return false
	})
	p.SortFaults()
}

// drawQueues draws how the clients learn their places. In a third of the plans they all contend for
// one lock and hold it briefly, so that its queue is long and moves quickly.
func (w definition) drawQueues(p *plan.Plan) {
	s := netsim.NewStream(p.Seed, "plan/lock-queues")
	busy, oldNodes := s.IntN(3) == 0, plan.Pick(s, 0, 0, 30, 100)
	for busy && w.Len(p) < min(6, p.Settings.MaxSessions-p.Clients) {
		another := w.Of(p)[s.IntN(w.Len(p))]
		another.Keys = 0
		w.Add(p, another)
	}
	for i := range w.Of(p) {
		c := &w.Of(p)[i]
		c.Lookahead, c.OldNodes = plan.Pick(s, 0, 1, 2), oldNodes
		c.ReadsHolder, c.EvictsInTxn = s.IntN(3) == 0, c.EvictEvery > 0 && p.Sharded() && s.IntN(2) == 0
		if busy {
			c.Name, c.Hold, c.Pause = "a", min(c.Hold, plan.Between(s, 0, 100*time.Millisecond)), min(c.Pause, 50*time.Millisecond)
		}
	}
}

func (w definition) Validate(p *plan.Plan) error {
	for i, c := range w.Of(p) {
		switch {
		case c.Name == "" || c.At < 0 || c.Hold < 0 || c.Pause < 0 || c.GiveUp < 0 || c.WriteEvery < 0:
			return w.Errorf(i, "the lock must have a name, and times must not be negative")
		case c.StopEvery < 0 || c.EvictEvery < 0:
			return w.Errorf(i, "stop_every and evict_every must not be negative")
		case c.Lookahead < 0 || c.OldNodes < 0 || c.OldNodes > 100:
			return w.Errorf(i, "lookahead must not be negative, and old_nodes must be between 0 and 100")
		case c.Keys < 0 || c.Keys > maxLeasedKeys:
			return w.Errorf(i, "keys must be between 0 and %d, got %d", maxLeasedKeys, c.Keys)
		case c.TTL < time.Millisecond || c.TTL > maxTTL:
			return w.Errorf(i, "ttl must be between 1ms and %v", maxTTL)
		case c.Drift > netsim.MaxDrift || c.Drift < -netsim.MaxDrift:
			return w.Errorf(i, "its clock drifts by %d parts per million, but at most %d are allowed", c.Drift, netsim.MaxDrift)
		}
	}
	if slices.ContainsFunc(p.Keys(), OwnsKey) {
		return errors.New("plan: an operation uses the key of a lock")
	}
	return nil
}

// Cuts removes lock clients together with their faults.
func (w definition) Cuts() []plan.Edit {
	return []plan.Edit{{Name: "drop lock clients", Items: w.Len, Apply: func(p *plan.Plan, from, to int) {
		before := p.FirstClient(w) - 1
		p.DropClientFaults(before+from, before+to)
		w.Delete(p, from, to)
	}}}
}

// Simplifications implements plan.Simplifier.
func (w definition) Simplifications() []plan.Edit {
	return []plan.Edit{w.EditEach("plain lock clients", func(c *Client) {
		c.At, c.Pause, c.GiveUp, c.WriteEvery, c.StopEvery, c.EvictEvery, c.Keys, c.Drift = 0, 0, 0, 0, 0, 0, 0, 0
		c.Lookahead, c.OldNodes, c.ReadsHolder, c.EvictsInTxn = 0, 0, false, false
	})}
}

// Round implements plan.Rounder.
func (w definition) Round(p *plan.Plan, unit time.Duration) {
	for i := range w.Of(p) {
		c := &w.Of(p)[i]
		c.Hold, c.Pause = c.Hold.Truncate(unit), c.Pause.Truncate(unit)
	}
}
