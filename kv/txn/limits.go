package txn

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/txn/reserve"
)

// Limits bound the memory and the time that a node spends on two-phase commit. All must be
// positive.
type Limits struct {
	// Running bounds the transactions that a node coordinates at a time.
	Running int
	// Waiters bounds the retries that wait for the same transaction or write. Package front
	// enforces it.
	Waiters int
	// ReadBytes bounds the values that one transaction reads in its participants. It must not
	// exceed machine.Limits.MaxTxnRead.
	ReadBytes int
	// HeavyBytes is the size of a participant's result that makes a transaction heavy (TPC-8).
	HeavyBytes int
	// HeldBytes bounds the values that transactions hold while they wait for further votes. Above
	// this limit, a heavy transaction that was not admitted retries.
	HeldBytes int
	// Admitted bounds the heavy transactions that are admitted at a time.
	Admitted int
	// Hops is the number of times that nodes forward a request in search of the leader.
	Hops int
	// Forget is the number of acknowledged commits that are removed from their decisions without
	// waiting for more.
	Forget int
	// DeletedKeys bounds the keys of a range delete. It must not exceed kvop.MaxDeletedKeys.
	DeletedKeys int
	// Timeout is how long a coordinator keeps retrying a transaction, unless partitions are slow.
	Timeout time.Duration
	// ScanEvery is how often a leader scans its partition for pending transactions.
	ScanEvery time.Duration
	// QueryAfter is how long a participant holds a prepared part before it queries the decision.
	QueryAfter time.Duration
	// Reservations are the limits of the node's table of reservations.
	Reservations reserve.Limits
	// Observer is notified when a limit is reached. It may be nil.
	Observer limit.Observer
}

// DefaultLimits returns the limits of production.
func DefaultLimits() Limits {
	state := machine.DefaultLimits()
	return Limits{
		Running: 1 << 14, Waiters: 4, ReadBytes: state.MaxTxnRead(), HeavyBytes: 32 << 10, HeldBytes: 4 * state.MaxTxnRead(),
		Admitted: 4, Hops: 3, Forget: 256, Timeout: 10 * time.Second, ScanEvery: 250 * time.Millisecond, QueryAfter: time.Second,
		DeletedKeys: kvop.MaxDeletedKeys, Reservations: reserve.DefaultLimits(),
	}
}

// Usage is what the coordinators of a node hold.
type Usage struct {
	Running, Admitted int
	// MostReadBytes is the maximum over the transactions.
	MostReadBytes int
}

// Usage measures what the manager holds. It is meant for tests. The error reports a running total
// that differs from the measurement.
func (m *Manager) Usage() (u Usage, err error) {
	held := 0
	for _, c := range m.running {
		read := 0
		for i := range c.votes {
			for k := range c.votes[i].results {
				read += len(c.votes[i].results[k].Value)
			}
		}
		held += read
		if c.usage.admitted {
			u.Admitted++
		}
		u.Running++
		u.MostReadBytes = max(u.MostReadBytes, read)
	}
	if held != m.memory.held || u.Admitted != m.memory.admitted {
		err = fmt.Errorf("the coordinators count %d bytes in votes and %d admitted transactions, but hold %d and %d",
			m.memory.held, m.memory.admitted, held, u.Admitted)
	}
	return u, err
}
