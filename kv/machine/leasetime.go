package machine

import (
	"time"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

const (
	// MaxAdvance is the most that one CmdAdvanceLeaseTime adds to the lease time, so that the
	// suspension of the leader's process costs leases no more than that.
	MaxAdvance = time.Second
	// LeaseResolution is how far the lease time may lag behind the leader's clock when it proposes
	// a command, from LevelBounds on (REP-20).
	LeaseResolution = 20 * time.Millisecond
)

// expiryMargin returns the time that is added to every TTL at a feature level. The first
// CmdAdvanceLeaseTime after a write may include that much time from before the write.
func expiryMargin(level uint64) time.Duration {
	if level >= feature.LevelBounds {
		return LeaseResolution
	}
	return MaxAdvance
}

// remainingTTL returns the TTL of a key with the given deadline at the lease time clock. It is at
// least a millisecond, because 0 means that the key does not expire.
func remainingTTL(deadline, clock int64, level uint64) time.Duration {
	return max(time.Duration(deadline-clock)-expiryMargin(level), time.Millisecond)
}

// AdvanceCommand returns the command that advances the lease time, and processes at most budget
// expired keys. With a budget of 0 it takes constant time.
func AdvanceCommand(elapsed time.Duration, budget int) *Command {
	return &Command{Kind: CmdAdvanceLeaseTime, Seq: uint64(elapsed), Acked: uint64(budget) + 1}
}

// sweepBudget returns how many attachments a CmdAdvanceLeaseTime may process. Older programs ignore
// the budget in the command, so it counts only from LevelBounds on.
func (t *leaseTable) sweepBudget(c *Command) int {
	if c.Acked == 0 || !t.store.atLeast(feature.LevelBounds) {
		return t.limits.MaxSweep
	}
	return int(min(c.Acked-1, uint64(t.limits.MaxSweep)))
}

// NextExpiry returns the lease time at which the next lease or TTL expires, or the highest duration
// if there is none. After a sweep that used up its budget, it may be earlier.
func (m *Machine) NextExpiry() time.Duration {
	return min(time.Duration(min(m.expiries.nextDeadline, m.leases.queue.first())), m.keyspaces.Due())
}

// MeasureNextExpiry is like NextExpiry, but reads all leases and the engine instead of relying on
// the machine's indexes. It is meant for tests.
func (m *Machine) MeasureNextExpiry() (time.Duration, error) {
	next, err := m.expiries.firstDeadline(0)
	for _, l := range m.leases.byID {
		next = min(next, l.deadline)
	}
	return min(time.Duration(next), m.keyspaces.Due()), err
}

// KeepsLeases reports whether an encoded command only renews a lease or advances the lease time.
// Such commands are small, and their delay does more harm than that of other writes.
func KeepsLeases(command []byte) bool {
	if kind := KindOf(command); kind != CmdApply && kind != CmdKeyspace {
		return kind == CmdAdvanceLeaseTime
	}
	c, err := DecodeCommand(command)
	if err == nil && c.Keyspace != nil {
		return keyspace.IsRenewal(c.Keyspace.Request)
	}
	return err == nil && len(c.Ops) == 1 && c.Ops[0].Kind == kvop.RenewLease && c.Ops[0].Cond == kvop.CondNone
}
