package oracle

import (
	"bytes"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Locks requires that one client at a time holds a lock, that tokens grow, that nobody else writes
// what it guards, and that leases last for their TTL.
const Locks = "locks"

// locks judges what clients of locks do.
type locks struct {
	plan *plan.Plan
	// tokens are those of the last holders, by the name of the lock. least is below those of a
	// restored cluster.
	tokens map[string]uint64
	least  uint64
}

// wrongLock is what is wrong with a lock; the zero value is nothing.
type wrongLock struct{ aspect, message string }

// Restored tells the oracle that a cluster is restored from a backup, whose versions are below
// base.
func (o *Oracle) Restored(base uint64) { o.restored, o.locks.least = true, base }

func (o *Oracle) checkLock(client int, w wrongLock) {
	if w.aspect != "" {
		p := o.cluster.Plan()
		o.check(verdict.Violationf(Locks, w.aspect, "client %d, lock %q: %s", p.Clients+1+client, p.ClientLocks[client].Name, w.message))
	}
}

// LockTaken implements workload.LockWatcher.
func (o *Oracle) LockTaken(client int, token uint64, others []int) {
	o.Count("locks taken", 1)
	o.checkLock(client, o.locks.taken(client, token, others))
}

// taken requires that the last holder has lost the lock by its own clock, or given it up.
func (l *locks) taken(client int, token uint64, others []int) wrongLock {
	name := l.plan.ClientLocks[client].Name
	last := max(l.tokens[name], l.least)
	l.tokens[name] = max(last, token)
	switch {
	case len(others) > 0:
		return wrongLock{"two-holders", fmt.Sprintf("it got the lock with token %d, and client %d still holds it", token, l.plan.Clients+1+others[0])}
	case token <= last:
		return wrongLock{"token", fmt.Sprintf("it got the lock with token %d after token %d", token, last)}
	}
	return wrongLock{}
}

// LockKept implements workload.LockWatcher.
func (o *Oracle) LockKept(client int, since time.Duration) {
	o.checkLock(client, o.locks.kept(client, since))
}

// kept requires that a client does not rely on a lease that may have ended, by its own clock.
func (l *locks) kept(client int, since time.Duration) wrongLock {
	if ttl := l.plan.ClientLocks[client].TTL; since >= l.plan.Relies(ttl) {
		return wrongLock{"kept-too-long", fmt.Sprintf("it relies on a lease of %v that it renewed %v ago", ttl, since)}
	}
	return wrongLock{}
}

// LockLost implements workload.LockWatcher.
func (o *Oracle) LockLost(client int, since, truly time.Duration) {
	o.Count("locks lost", 1)
	o.checkLock(client, o.locks.lost(client, since, truly))
}

// lost requires that a lease lasts for its TTL, less what the clocks may differ: by the clock of
// the client, or else in truth.
func (l *locks) lost(client int, since, truly time.Duration) wrongLock {
	ttl := l.plan.ClientLocks[client].TTL
	shortest := time.Duration(float64(ttl) / (1 + float64(l.plan.Drift())/1e6))
	if since < l.plan.Relies(ttl) && truly < shortest {
		return wrongLock{"lost-early", fmt.Sprintf("a lease of %v ended %v after it was renewed", ttl, truly)}
	}
	return wrongLock{}
}

// KeptKeyRead implements workload.LockWatcher.
func (o *Oracle) KeptKeyRead(client int, key string, found bool) {
	if o.Count("keys of held leases read", 1); !found {
		o.checkLock(client, wrongLock{"key-gone", fmt.Sprintf("key %q is gone, though its lease is held", key)})
	}
}

// GuardedWrite implements workload.LockWatcher.
func (o *Oracle) GuardedWrite(refused bool) {
	if refused {
		o.Count("guarded writes refused", 1)
		return
	}
	o.Count("guarded writes", 1)
}

// observeGuarded checks the newest command.
func (o *groupWatch) observeGuarded() {
	if n := len(o.past.states); n > 1 && len(o.cluster.Plan().ClientLocks) > 0 {
		if wrong := o.locks.unguarded(o.past.states[n-2].pairs, o.past.states[n-1].pairs); wrong != "" {
			o.check(verdict.Violationf(Locks, "unguarded-write", "partition %d: %s", o.id, wrong).On(o.id, 0))
		}
	}
}

// unguarded requires that what a lock guards was written for the first client in its queue, whose
// token is the value. It returns what is wrong with a command, "" if nothing is, from the states
// before and after it.
func (l *locks) unguarded(before, after []machine.Pair) string {
	for i := range l.plan.ClientLocks {
		name := l.plan.ClientLocks[i].Name
		was, _ := firstWith(before, []byte(plan.GuardedKey(name)))
		is, _ := firstWith(after, []byte(plan.GuardedKey(name)))
		if is.Version == was.Version || is.Version <= l.least {
			continue
		}
		if holder, there := firstWith(after, core.QueueOf(name)); !there || string(is.Value) != fmt.Sprint(holder.Version) {
			return fmt.Sprintf("lock %q guards %q, which was written with token %s, and the token of the holder is %d", name, is.Key, is.Value, holder.Version)
		}
	}
	return ""
}

// firstWith returns the pair with the lowest version of those whose keys have a prefix.
func firstWith(pairs []machine.Pair, prefix []byte) (first machine.Pair, found bool) {
	for _, p := range pairs {
		if bytes.HasPrefix(p.Key, prefix) && (!found || p.Version < first.Version) {
			first, found = p, true
		}
	}
	return first, found
}
