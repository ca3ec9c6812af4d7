package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
)

// ClientLock is one more client, which takes a lock again and again until HealAt, and once more
// after it. Faults of clients hit it, too: such clients are numbered after Clients.
type ClientLock struct {
	Name string        `json:"name"`
	TTL  time.Duration `json:"ttl"`
	At   time.Duration `json:"at"`
	// Hold is how long it holds the lock, and Pause comes before it takes it again.
	Hold  time.Duration `json:"hold"`
	Pause time.Duration `json:"pause"`
	// GiveUp is how long it waits for the lock at most; 0: for as long as it takes.
	GiveUp time.Duration `json:"give_up,omitempty"`
	// Try makes it give up at once if another client is ahead, except in its last attempt.
	Try bool `json:"try,omitempty"`
	// WriteEvery is the time between two guarded writes while it holds the lock; 0: none.
	WriteEvery time.Duration `json:"write_every,omitempty"`
	// StopEvery is after how many renewals of the lock it stops for about a TTL, before it can take
	// the answer; 0: never.
	StopEvery int `json:"stop_every,omitempty"`
	// Keys is the number of keys that it keeps with one more lease.
	Keys int `json:"keys,omitempty"`
	// Drift is how much its clock is too fast, in parts per million.
	Drift int64 `json:"drift,omitempty"`
}

// Limits of the clients of locks.
const (
	maxLocks   = 16
	maxKept    = 100
	maxLockTTL = 10 * time.Second
)

// AllClients is the number of clients with those of locks.
func (p *Plan) AllClients() int { return p.Clients + len(p.ClientLocks) }

// GuardedKey is the key of what a lock guards. Without key tags it may need an ending.
func GuardedKey(lock string) string { return "guarded/{" + lock + "}" }

// KeptKeys begins the keys of ClientLock.Keys.
const KeptKeys = "kept/"

// OfLocks reports whether only clients of locks write a key.
func OfLocks(key string) bool {
	return strings.HasPrefix(key, "lock/{") || strings.HasPrefix(key, "guarded/{") || strings.HasPrefix(key, KeptKeys)
}

// Drift is how much too fast or too slow any clock is at most, in parts per million.
func (p *Plan) Drift() int64 {
	most := int64(0)
	for i := range p.Faults {
		if f := &p.Faults[i]; f.Kind == ClockDrift {
			most = max(most, f.Param, -f.Param)
		}
	}
	for i := range p.ClientLocks {
		most = max(most, p.ClientLocks[i].Drift, -p.ClientLocks[i].Drift)
	}
	return most
}

// Relies is how long a client relies on a lease after it sent a renewal, by its clock: the TTL,
// less what the clocks may differ.
func (p *Plan) Relies(ttl time.Duration) time.Duration {
	const million = 1_000_000
	d := time.Duration(p.Drift())
	return ttl / (million + d) * (million - d)
}

// LocksPass is how long clients of locks may wait for others that are gone: until a lease ends, or
// until one is missed in a restored cluster.
func (p *Plan) LocksPass() time.Duration {
	longest := time.Duration(0)
	for i := range p.ClientLocks {
		longest = max(longest, p.ClientLocks[i].TTL)
	}
	return 4 * longest
}

// addLocks gives some plans clients that take locks.
func (p *Plan) addLocks(s *rand.Rand) {
	if s.IntN(4) == 0 {
		p.drawLocks(s)
	}
}

// drawLocks draws clients of locks and their faults.
func (p *Plan) drawLocks(s *rand.Rand) {
	ms := time.Millisecond
	drift := max(p.Drift(), pick[int64](s, 0, 0, int64(p.Settings.MaxClockDrift)))
	ttl := between(s, time.Second, 4*time.Second).Round(ms) // kv/client takes no shorter one
	// Each one needs a session.
	for range min(2+s.IntN(4), max(p.Settings.MaxSessions-p.Clients, 2)) {
		l := ClientLock{
			Name: pick(s, "a", "a", "a", "b"), TTL: pick(s, ttl, ttl, 2*ttl), Hold: between(s, 0, pick(s, 50*ms, ttl, 3*ttl)),
			Pause: between(s, 0, pick(s, 0, 100*ms, time.Second)), WriteEvery: pick(s, 0, 5*ms, 50*ms), Drift: pick(s, -drift, 0, drift),
			Keys: pick(s, 0, 0, 1, 5), StopEvery: pick(s, 0, 0, 3, 10), GiveUp: pick(s, 0, 0, between(s, 10*ms, ttl)),
		}
		if s.IntN(2) == 0 {
			l.At = between(s, 0, p.HealAt)
		}
		l.Try = l.GiveUp > ttl*2/3 // a third of the clients that give up
		p.ClientLocks = append(p.ClientLocks, l)
	}
	p.schedule(s, pick(s, 300*ms, time.Second, 3*time.Second), p.HealAt/4, p.HealAt, func(f *Fault) bool {
		f.Kind, f.Param = pick(s, clientFaults...), int64(p.Clients+1+s.IntN(len(p.ClientLocks)))
		f.For = between(s, 50*ms, 3*ttl)
		if f.Kind != DivertClient {
			return true
		}
		for node := 1; node <= p.Machines(); node++ { // it reaches none
			f.Targets = []int{node}
			p.Faults = append(p.Faults, *f)
		}
		return false
	})
	p.sortFaults()
}

// DrawWithLocks is Swarm, but all plans have clients of locks.
func DrawWithLocks(seed uint64, sharded bool) *Plan {
	p := Swarm(seed, sharded)
	if len(p.ClientLocks) == 0 {
		p.drawLocks(netsim.NewStream(seed, "plan/always-locks"))
	}
	return p
}

// checkLocks checks the clients of locks, given the keys of the operations.
func (p *Plan) checkLocks(others []string) error {
	if len(p.ClientLocks) > maxLocks {
		return fmt.Errorf("plan: %d clients of locks, allowed are %d", len(p.ClientLocks), maxLocks)
	}
	for i := range p.ClientLocks {
		switch l := &p.ClientLocks[i]; {
		case l.Name == "" || l.At < 0 || l.Hold < 0 || l.Pause < 0 || l.GiveUp < 0 || l.WriteEvery < 0:
			return fmt.Errorf("plan: client %d of locks: the lock needs a name, and no time is negative", i)
		case l.StopEvery < 0:
			return fmt.Errorf("plan: client %d of locks: stop_every is negative", i)
		case l.Keys < 0 || l.Keys > maxKept:
			return fmt.Errorf("plan: client %d of locks: it keeps %d keys, allowed are up to %d", i, l.Keys, maxKept)
		case l.TTL < time.Millisecond || l.TTL > maxLockTTL:
			return fmt.Errorf("plan: client %d of locks: ttl is 1ms to %v", i, maxLockTTL)
		case l.Drift > netsim.MaxDrift || l.Drift < -netsim.MaxDrift:
			return fmt.Errorf("plan: client %d of locks: its clock drifts by %d parts per million, allowed are up to %d", i, l.Drift, netsim.MaxDrift)
		}
	}
	if slices.ContainsFunc(others, OfLocks) {
		return fmt.Errorf("plan: an operation uses the key of a lock")
	}
	return nil
}
